package io.sandstore.compare;

import java.io.IOException;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The step {@code device} of {@code make benchmarks}. */
@Command(
    name = "device",
    description =
        "Compare cold reads, and device bytes per byte written, with SeaweedFS. Needs root. "
            + "See docs/internals/benchmarking.md.",
    mixinStandardHelpOptions = true)
final class CompareDevice implements Callable<Integer> {

  private static final int MAX_SCALE = 2;

  /** Lets the third replica, and writes that a peer defers, reach the file system. */
  private static final Duration SETTLE = Duration.ofSeconds(1);

  private record Figure(String name, String unit) implements Comparison.Metric {
    @Override
    public String toString() {
      return name;
    }
  }

  private record FileSet(String name, int count, long fileBytes) {
    long bytes() {
      return count * fileBytes;
    }
  }

  /** The reader is a second mount, so that it has cached nothing of what the first one wrote. */
  private record Peer(Volume volume, Path writer, Path reader) {}

  @Option(
      names = "--scale",
      description = "factor for file counts and the size of the large file (default: 1)")
  private double scale = 1;

  @Mixin private final Comparison comparison = new Comparison();

  @Option(names = "--csv", description = "file for each measured value (default: ${DEFAULT-VALUE})")
  private Path csv = Path.of("target/compare-device.csv");

  @Override
  public Integer call() throws Exception {
    comparison.checkOptions(scale, MAX_SCALE);
    SeaweedContender seaweed = new SeaweedContender(false);
    seaweed.requireMachine();
    try (Writer rows = Files.newBufferedWriter(csv);
        Rig rig = new Rig(comparison.directory.resolve("device").toAbsolutePath())) {
      Volume volume = new Volume(rig, rig.ext4(DefaultCluster.STORAGE));
      DefaultCluster cluster = new DefaultCluster(rig, comparison.profile);
      Peer ours = new Peer(volume, cluster.mount("writer", false), cluster.mount("reader", false));
      Path caches = Files.createDirectory(rig.path("caches"));
      Peer theirs =
          new Peer(
              new Volume(rig, rig.ext4(SeaweedContender.STORAGE)),
              seaweed.mount(rig, caches),
              SeaweedContender.addMount(rig, "second", caches));
      Map<String, Comparison.Rates> peers = new LinkedHashMap<>();
      peers.put("sandstore", index -> round(ours, index));
      peers.put("seaweedfs", index -> round(theirs, index));
      comparison.run("compare-device", peers, rows, "seaweedfs");
    }
    return 0;
  }

  private Map<Figure, Double> round(Peer peer, int index) throws IOException, InterruptedException {
    int count = (int) Math.ceil(2000 * scale);
    FileSet tiny = new FileSet("4k", count, 4000);
    FileSet small = new FileSet("110k", count, 110_000);
    FileSet large = new FileSet("large", 1, (long) Math.ceil(512 * scale) << 20);
    Map<Figure, Double> figures = new LinkedHashMap<>();
    for (FileSet files : List.of(tiny, small, large)) {
      long before = peer.volume.bytesWritten();
      write(Files.createDirectory(peer.writer.resolve(files.name + index)), files);
      Thread.sleep(SETTLE);
      double written = peer.volume.bytesWritten() - before;
      figures.put(new Figure("device_write_" + files.name, "bytes/byte"), written / files.bytes());
    }
    figures.put(new Figure("cold_read_110k", "files/s"), count / coldRead(peer, small, index));
    figures.put(
        new Figure("cold_read_large", "MiB/s"),
        (large.bytes() >> 20) / coldRead(peer, large, index));
    return figures;
  }

  private static void write(Path directory, FileSet files)
      throws IOException, InterruptedException {
    NumberedFiles.forEach(
        files.count,
        file -> {
          try (FileChannel channel =
              FileChannel.open(
                  directory.resolve("f" + file),
                  StandardOpenOption.CREATE_NEW,
                  StandardOpenOption.WRITE)) {
            for (long offset = 0; offset < files.fileBytes; offset += NumberedFiles.CHUNK_BYTES) {
              ByteBuffer chunk = NumberedFiles.chunk(file, offset, files.fileBytes);
              while (chunk.hasRemaining()) {
                channel.write(chunk);
              }
            }
          }
          return true;
        });
  }

  /** Reads and verifies the files in random order, and returns the seconds taken. */
  private static double coldRead(Peer peer, FileSet files, int index)
      throws IOException, InterruptedException {
    Path directory = peer.reader.resolve(files.name + index);
    List<Integer> order = new ArrayList<>(IntStream.range(0, files.count).boxed().toList());
    Collections.shuffle(order, new Random(index));
    peer.volume.evict();
    long before = peer.volume.bytesRead();
    double seconds =
        NumberedFiles.forEach(
            files.count,
            i -> {
              try (FileChannel channel = FileChannel.open(directory.resolve("f" + order.get(i)))) {
                NumberedFiles.verify(order.get(i), files.fileBytes, channel::read);
              }
              return true;
            });
    Volume.requireCold(peer.volume.bytesRead() - before, files.bytes());
    return seconds;
  }
}
