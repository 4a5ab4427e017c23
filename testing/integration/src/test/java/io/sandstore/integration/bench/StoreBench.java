package io.sandstore.integration.bench;

import io.sandstore.block.BlockStore;
import io.sandstore.block.FileBlockStore;
import io.sandstore.block.SegmentBlockStore;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongUnaryOperator;
import java.util.stream.Stream;

/**
 * One store of blocks against another, without nodes and network, in turns: {@code bin/bench-stores
 * DIRECTORY DEVICE}. What the device wrote is read from /sys/class/block/DEVICE/stat and has in it
 * what others wrote meanwhile.
 */
final class StoreBench {

  private static final int KIB = 1 << 10;
  private static final int MIB = 1 << 20;
  private static final Rounds ROUNDS = new Rounds(0, 3);
  private static final Host HOST = JvmHost.create(8);

  private StoreBench() {}

  /** Counts forces, and may pass for a small disk. */
  private record Counting(Disk disk, long capacity, AtomicLong forces, AtomicLong taken)
      implements Disk {
    @Override
    public DiskFile open(String path, boolean create) throws IOException {
      return new File(disk.open(path, create), forces);
    }

    @Override
    public DiskFile openDirect(String path, boolean create) throws IOException {
      return new File(disk.openDirect(path, create), forces);
    }

    @Override
    public void allocate(String path, int bytes) throws IOException {
      disk.allocate(path, bytes);
      taken.addAndGet(bytes);
    }

    @Override
    public List<String> list(String directory) throws IOException {
      return disk.list(directory);
    }

    @Override
    public boolean exists(String path) {
      return disk.exists(path);
    }

    @Override
    public void delete(String path) throws IOException {
      try (DiskFile file = disk.open(path, false)) {
        taken.addAndGet(-file.size());
      }
      disk.delete(path);
    }

    @Override
    public void rename(String from, String to) throws IOException {
      disk.rename(from, to);
    }

    @Override
    public void forceDirectory(String directory) throws IOException {
      forces.incrementAndGet();
      disk.forceDirectory(directory);
    }

    @Override
    public void forceAll() throws IOException {
      forces.incrementAndGet();
      disk.forceAll();
    }

    @Override
    public long freeBytes() throws IOException {
      return Math.min(disk.freeBytes(), capacity - taken.get());
    }

    @Override
    public long totalBytes() throws IOException {
      return Math.min(disk.totalBytes(), capacity);
    }
  }

  private record File(DiskFile file, AtomicLong forces) implements DiskFile {
    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return file.read(into, position);
    }

    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      file.write(from, position);
    }

    @Override
    public void force() throws IOException {
      forces.incrementAndGet();
      file.force();
    }

    @Override
    public long size() throws IOException {
      return file.size();
    }

    @Override
    public void truncate(long size) throws IOException {
      file.truncate(size);
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return file.transferTo(position, count, target);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  private static BlockStore open(String kind, Disk disk) throws IOException {
    return kind.equals("files")
        ? new FileBlockStore(HOST, disk, 0)
        : new SegmentBlockStore(HOST, disk, 0, 256L * MIB);
  }

  private static long written(String device) throws IOException {
    Path stat = Path.of("/sys/class/block", device, "stat");
    return 512 * Long.parseLong(Files.readString(stat).strip().split("\\s+")[6]);
  }

  /** Puts so many blocks by so many threads; the id of each by its number. */
  private static void put(BlockStore store, int threads, long count, int size, LongUnaryOperator id)
      throws InterruptedException {
    AtomicLong next = new AtomicLong();
    List<Thread> all = new ArrayList<>();
    for (int i = 0; i < threads; i++) {
      ByteBuffer data = ByteBuffer.allocateDirect(size);
      byte[] bytes = new byte[size];
      new Random(i).nextBytes(bytes);
      data.put(bytes).flip();
      ChunkSums sums = ChunkSums.of(data, Telemetry.NONE);
      all.add(
          Thread.ofPlatform()
              .start(
                  () -> {
                    try {
                      for (long n; (n = next.getAndIncrement()) < count; ) {
                        store.put(id.applyAsLong(n), data, sums);
                      }
                    } catch (IOException e) {
                      throw new UncheckedIOException(e);
                    }
                  }));
    }
    for (Thread thread : all) {
      thread.join();
    }
  }

  private static void remove(Path directory) throws IOException {
    if (Files.exists(directory)) {
      try (Stream<Path> all = Files.walk(directory)) {
        for (Path path : all.sorted(java.util.Comparator.reverseOrder()).toList()) {
          Files.delete(path);
        }
      }
    }
  }

  private static void phase(
      Run run, String kind, Path directory, String device, int threads, long count, int size)
      throws IOException, InterruptedException {
    remove(directory);
    AtomicLong forces = new AtomicLong();
    Disk disk = new Counting(new FileDisk(directory), Long.MAX_VALUE, forces, new AtomicLong());
    BlockStore store = open(kind, disk);
    put(store, threads, 64, size, n -> 1_000_000_000 + n); // the first use of everything
    forces.set(0);
    long before = written(device);
    long begin = System.nanoTime();
    put(store, threads, count, size, n -> 1 + n);
    double seconds = (System.nanoTime() - begin) / 1e9;
    disk.forceAll();
    String load = "%d x %d KiB".formatted(threads, size / KIB);
    run.record(load, "blocks/s", count / seconds);
    run.record(load, "MB/s", count * size / seconds / 1e6);
    run.record(load, "fsyncs per block", (double) forces.get() / count);
    run.record(load, "write amplification", (written(device) - before) / ((double) count * size));
  }

  /** Many small blocks as they come with the log, and a start with them. */
  private static void million(Runner runner, Path directory) throws Exception {
    remove(directory);
    Disk disk = new FileDisk(directory);
    BlockStore store = open("segments", disk);
    byte[] data = new byte[KIB];
    for (long id = 1; id <= 1_000_000; id++) {
      store.stage(id, data);
      store.writeStaged();
    }
    store.force();
    runner.run(
        ROUNDS,
        "segments",
        (_, run) -> {
          long begin = System.nanoTime();
          String metric = "startup with %d blocks".formatted(open("segments", disk).count());
          run.record(metric, "s", (System.nanoTime() - begin) / 1e9);
          run.record(metric, "files", disk.list("blocks").size());
        });
  }

  /** A disk of 2 GiB, 70 % full of 16 KiB, each of them overwritten three times in any order. */
  private static void overwrites(Run run, Path directory, String device)
      throws IOException, InterruptedException {
    remove(directory);
    long capacity = 2L << 30;
    Disk disk = new Counting(new FileDisk(directory), capacity, new AtomicLong(), new AtomicLong());
    BlockStore store = open("segments", disk);
    long blocks = capacity / 10 * 7 / (16 * KIB);
    Random random = new Random(1);
    long[] place = new long[(int) blocks];
    long before = written(device);
    put(store, 64, blocks, 16 * KIB, n -> 1 + n);
    for (int i = 0; i < blocks; i++) {
      place[i] = 1 + i;
    }
    AtomicLong next = new AtomicLong(blocks + 1);
    for (long done = 0; done < 3 * blocks; done += 256) {
      long first = next.getAndAdd(256);
      put(store, 64, 256, 16 * KIB, n -> first + n);
      for (int i = 0; i < 256; i++) {
        int at = random.nextInt((int) blocks);
        store.delete(place[at]);
        place[at] = first + i;
      }
    }
    run.record(
        "70% full, overwritten three times",
        "write amplification", (written(device) - before) / (4.0 * blocks * 16 * KIB));
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0], "stores");
    String device = arguments[1];
    Runner runner = new Runner("stores", Files.createDirectories(directory), "files");
    runner.compare(
        ROUNDS,
        List.of("files", "segments"),
        kind -> kind,
        (kind, run) -> {
          phase(run, kind, directory, device, 64, kind.equals("files") ? 10_000 : 60_000, 16 * KIB);
          phase(run, kind, directory, device, 4, 256, 4 * MIB);
        });
    million(runner, directory);
    runner.run(Rounds.ONE, "segments", (_, run) -> overwrites(run, directory, device));
    System.out.print(runner.tables());
    remove(directory);
    System.exit(0);
  }
}
