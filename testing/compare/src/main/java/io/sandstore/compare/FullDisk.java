package io.sandstore.compare;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.ResidentMemory;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.trees.check.CheckReport;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * The suite {@code full-disk}: fills one file system under three nodes until ENOSPC, kills them,
 * reads every acknowledged byte cold, and deletes everything.
 */
public final class FullDisk {

  private static final int NODES = 3;
  private static final int DIRECTORIES = 64;
  private static final long FSYNC_BYTES = 32 << 20;
  private static final long SEGMENT_BYTES = 256 << 20;

  /** For the logs and the metadata of all nodes. */
  private static final long METADATA_BYTES = 512 << 20;

  /** Also for the reserve, spare segments and ext4's own structures. */
  private static final long OVERHEAD_BYTES = 2L << 30;

  private static final Duration LIMIT = Duration.ofMinutes(3);

  private final Rig rig;
  private final Volume volume;
  private final LocalCluster nodes;
  private final long dataBytes;
  private final int memoryMb;
  private final Map<String, MemoryGroup> groups = new HashMap<>();

  /** The acknowledged length of each file. */
  private final NavigableMap<Integer, Long> acknowledged = new ConcurrentSkipListMap<>();

  private FullDisk(Rig rig, long dataBytes, String profile, int memoryMb) throws IOException {
    this.rig = rig;
    this.dataBytes = dataBytes;
    this.memoryMb = memoryMb;
    long free = Files.getFileStore(rig.path("")).getUsableSpace();
    require(
        free > volumeBytes(),
        "%s has %d MiB free and needs %d MiB: lower GB or set TMPDIR",
        rig.path(""),
        free >> 20,
        volumeBytes() >> 20);
    volume = new Volume(rig, rig.ext4("disk", volumeBytes(), 128 << 10));
    nodes =
        new LocalCluster(volume.root, 9070, Profile.environment(profile, Map.of()))
            .withOptions("-XX:MaxRAM=" + memoryMb + "m", "-XX:ActiveProcessorCount=2");
  }

  /** Takes a new directory, the GB of file data, the profile and a node's memory limit in MiB. */
  public static void main(String[] args) throws IOException, InterruptedException {
    double gigabytes = Double.parseDouble(args[1]);
    require(gigabytes >= 0.1, "GB must be at least 0.1, not %s", args[1]);
    try (Rig rig = new Rig(Path.of(args[0]).toAbsolutePath())) {
      new FullDisk(rig, (long) (gigabytes * 1e9), args[2], Integer.parseInt(args[3])).run();
    }
  }

  private long volumeBytes() {
    return (NODES * dataBytes + OVERHEAD_BYTES) >> 20 << 20;
  }

  private void run() throws IOException, InterruptedException {
    nodes.secure();
    for (String name : nodes.names()) {
      MemoryGroup.create(rig, name, memoryMb).ifPresent(group -> groups.put(name, group));
    }
    report("page cache: %s", groups.isEmpty() ? "not limited" : "within each node's memory limit");
    rig.setUp(this::startAll, this::killAll);
    try (SandstoreClient client = connect()) {
      nodes.awaitPrimary(NODES, LIMIT);
      long emptyBytes = volume.usedBytes();
      fill(client);
      checkMemory();
      killAll();
      volume.remount();
      long readBefore = volume.bytesRead();
      restart();
      readBack(readBefore);
      check(client);
      empty(client, emptyBytes);
      nodes.awaitPrimary(NODES, LIMIT);
      write(client, 0, Math.min(dataBytes, SEGMENT_BYTES));
      check(client);
      checkMemory();
    } catch (IOException | RuntimeException e) {
      for (String name : nodes.names()) {
        report("%s:%n%s", name, Rig.end(nodes.log(name)));
      }
      throw e;
    }
  }

  private void startAll() throws IOException {
    for (String name : nodes.names()) {
      nodes.start(name);
      MemoryGroup group = groups.get(name);
      if (group != null) {
        group.add(nodes.process(name).orElseThrow());
      }
    }
  }

  private void killAll() throws IOException {
    for (String name : nodes.names()) {
      nodes.kill(name);
    }
  }

  private static String path(int file) {
    return "/" + file % DIRECTORIES + "/" + file;
  }

  /**
   * Of 1,000 files, 700 fit into the log, 280 have about 110 kB, 19 a few MiB, and one is large.
   */
  private static long size(int file) {
    SplittableRandom random = new SplittableRandom(file);
    if (file % 50 == 0) {
      return file % 1000 == 0
          ? random.nextLong(192 << 20, 448 << 20)
          : random.nextLong(1 << 20, 8 << 20);
    }
    return file % 10 < 3 ? random.nextLong(40_000, 180_000) : random.nextLong(1, 32 << 10);
  }

  private void write(SandstoreClient client, int file, long size) throws IOException {
    try (SandFile out =
        client.open(path(file), Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      for (long offset = 0; offset < size; ) {
        offset += out.write(NumberedFiles.chunk(file, offset, size));
        if (offset % FSYNC_BYTES == 0) {
          out.fsync();
          acknowledged.put(file, offset);
        }
      }
    }
    acknowledged.put(file, size);
  }

  private long acknowledgedBytes() {
    return acknowledged.values().stream().mapToLong(Long::longValue).sum();
  }

  /** Each writer continues until its first ENOSPC. Any other error fails the suite. */
  private void fill(SandstoreClient client) throws IOException, InterruptedException {
    for (int i = 0; i < DIRECTORIES; i++) {
      client.mkdir("/" + i, 0755);
    }
    long before = volume.bytesWritten();
    double seconds =
        NumberedFiles.forEach(
            Integer.MAX_VALUE,
            file -> {
              try {
                write(client, file, size(file));
                return true;
              } catch (PosixException e) {
                if (e.errno() != Errno.ENOSPC) {
                  throw e;
                }
                return false;
              }
            });
    double bytes = acknowledgedBytes();
    report(
        "fill: %d files, %.2f GB until ENOSPC in %.0f s (%.0f MB/s), %.2f device bytes per byte",
        acknowledged.size(),
        bytes / 1e9,
        seconds,
        bytes / 1e6 / seconds,
        (volume.bytesWritten() - before) / bytes);
    require(bytes >= 0.9 * dataBytes, "ENOSPC came before 90%% of %d bytes", dataBytes);
  }

  private void restart() throws IOException, InterruptedException {
    long started = System.nanoTime();
    startAll();
    try (SandstoreClient client = connect()) {
      rig.await(() -> client.stat("/"));
    }
    report("restart after SIGKILL: %.1f s", secondsSince(started));
  }

  /** Uses a new client. What the nodes read when they started counts as cold too. */
  private void readBack(long readBefore) throws IOException, InterruptedException {
    List<Map.Entry<Integer, Long>> files = List.copyOf(acknowledged.entrySet());
    try (SandstoreClient client = connect()) {
      double seconds =
          NumberedFiles.forEach(
              files.size(),
              i -> {
                int file = files.get(i).getKey();
                try (SandFile in = client.open(path(file), Set.of(OpenFlag.O_RDONLY), 0)) {
                  NumberedFiles.verify(file, files.get(i).getValue(), in::read);
                  require(in.stat().size() <= size(file), "%s has grown", path(file));
                }
                return true;
              });
      long fromDevice = volume.bytesRead() - readBefore;
      report(
          "cold read: every byte intact in %.0f s (%.0f MB/s), %.2f GB from the device",
          seconds, acknowledgedBytes() / 1e6 / seconds, fromDevice / 1e9);
      Volume.requireCold(fromDevice, acknowledgedBytes());
    }
  }

  private SandstoreClient connect() {
    return new SandstoreClient(nodes.host(32), ClientConfig.of(nodes.seeds()).withTimeout(LIMIT));
  }

  /** Reads all replicas. Only damage fails: on a full disk, the last blocks may lack a replica. */
  private static void check(SandstoreClient client) throws IOException {
    long started = System.nanoTime();
    CheckReport found =
        new Diagnostics(client).check(Diagnostics.Options.EVERYTHING, (_, _, _) -> {});
    report("fsck --read: %d findings in %.0f s", found.findings().size(), secondsSince(started));
    found.findings().stream().limit(5).forEach(finding -> report("  %s", finding));
    require(!found.has(Severity.DAMAGE), "fsck found damage");
    for (ClusterStatus.Entry node : client.status().getNodesList()) {
      require(
          node.hasStatus() && node.getStatus().getCorruptFound() == 0,
          "%s is unresponsive or has found corrupt blocks",
          node.getName());
    }
  }

  private void empty(SandstoreClient client, long emptyBytes)
      throws IOException, InterruptedException {
    long started = System.nanoTime();
    NumberedFiles.forEach(
        DIRECTORIES,
        directory -> {
          for (DirectoryPage.Entry entry : client.readdir("/" + directory)) {
            client.unlink("/" + directory + "/" + entry.name());
          }
          return true;
        });
    // Each node keeps two open segments.
    long allowed =
        emptyBytes + METADATA_BYTES + 2 * NODES * Math.min(SEGMENT_BYTES, volumeBytes() / 16);
    rig.await(
        () ->
            require(
                volume.usedBytes() <= allowed,
                "%d MiB are still used; at most %d MiB may be",
                volume.usedBytes() >> 20,
                allowed >> 20));
    report(
        "empty: %d of %d MiB used after %.0f s",
        volume.usedBytes() >> 20, volumeBytes() >> 20, secondsSince(started));
  }

  /** Fails if a node has exited, or has exceeded the limit at any time since its start. */
  private void checkMemory() throws IOException {
    for (String name : nodes.names()) {
      double peak =
          ResidentMemory.peakMebibytes(
              nodes.process(name).orElseThrow(() -> new IOException(name + " has exited")));
      report("%s: peak resident memory %.0f of %d MiB", name, peak, memoryMb);
      require(peak <= memoryMb, "%s has exceeded its memory limit", name);
    }
  }

  private static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }

  @SuppressWarnings("AnnotateFormatMethod") // The annotation is not on the class path.
  private static void report(String format, Object... values) {
    System.out.println(String.format(Locale.ROOT, format, values));
  }

  @SuppressWarnings("AnnotateFormatMethod")
  private static void require(boolean holds, String format, Object... values) throws IOException {
    if (!holds) {
      throw new IOException(format.formatted(values));
    }
  }
}
