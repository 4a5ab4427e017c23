package io.sandstore.compare;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.testkit.LocalCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.NullMarked;

/**
 * Fills a cluster of the profile {@code large} with packed files and restarts it. Then compares it,
 * in alternating rounds, with nearly empty clusters of {@code large} and of {@code flash}, which
 * differs only in its heap engine. All use TLS.
 */
@NullMarked
final class ClusterScale implements AutoCloseable {
  private static final int FILES_PER_DIRECTORY = 1000;
  private static final int FEW_FILES = 10_000;
  private static final int FILLERS = 3;
  private static final int CREATORS = 64;
  private static final int ROUNDS = 5;
  private static final int STATS = 4000;
  private static final Duration WARM_UP = Duration.ofSeconds(25);
  private static final Duration ROUND = Duration.ofSeconds(8);
  private static final Duration START_LIMIT = Duration.ofMinutes(3);

  private interface Step {
    boolean run(RandomGenerator random) throws IOException;
  }

  private final String label;
  private final int directories;
  private final LocalCluster nodes;
  private final SandstoreClient client;

  private ClusterScale(Path root, int port, String profile, int files) throws IOException {
    this.label = profile + "-" + files;
    this.directories = files / FILES_PER_DIRECTORY;
    this.nodes = new LocalCluster(root.resolve(label), port, Map.of("SANDSTORE_PROFILE", profile));
    nodes.secure();
    this.client = nodes.client();
  }

  /** Takes a directory, the number of files, and {@code fill} or, afterwards, {@code compare}. */
  public static void main(String[] args) throws Exception {
    Path root = Path.of(args[0]);
    try (ClusterScale full = new ClusterScale(root, 9171, "large", Integer.parseInt(args[1]))) {
      if (args[2].equals("fill")) {
        full.fill();
      } else {
        full.restart();
        compare(root, full);
        full.restart();
      }
    }
  }

  private static void compare(Path root, ClusterScale full) throws Exception {
    try (ClusterScale few = new ClusterScale(root, 9271, "large", FEW_FILES);
        ClusterScale heap = new ClusterScale(root, 9371, "flash", FEW_FILES)) {
      few.fill();
      heap.fill();
      List<ClusterScale> all = List.of(full, few, heap);
      for (ClusterScale cluster : all) {
        var _ = cluster.creates(WARM_UP, true);
      }
      for (int round = 0; round < ROUNDS; round++) {
        for (ClusterScale cluster : all) {
          System.out.printf(
              "%s: %.0f creates/s, stat %d us   ",
              cluster.label, cluster.creates(ROUND, false), cluster.medianStatMicros());
        }
        System.out.println();
      }
      for (ClusterScale cluster : all) {
        cluster.report();
      }
    }
  }

  private static String path(int directory, long file) {
    return "/" + directory + "/" + Long.toHexString(file * 0x9E3779B97F4A7C15L) + ".jpg";
  }

  private void fill() throws Exception {
    nodes.startAll();
    nodes.awaitPrimary(3, START_LIMIT);
    report();
    AtomicInteger next = new AtomicInteger();
    double rate =
        repeat(
            FILLERS,
            _ -> {
              int directory = next.getAndIncrement();
              if (directory < directories) {
                addDirectory(directory);
              }
              return directory < directories;
            });
    System.out.printf("%s: filled at %.0f files/s%n", label, rate * FILES_PER_DIRECTORY);
    report();
  }

  private void addDirectory(int directory) throws IOException {
    client.mkdir("/" + directory, 0755);
    BatchWriter batch = new BatchWriter(client);
    for (int i = 0; i < FILES_PER_DIRECTORY; i++) {
      batch.add(
          NewFile.of(path(directory, (long) directory * FILES_PER_DIRECTORY + i), new byte[16]));
    }
    batch.commit();
  }

  private void restart() throws Exception {
    kill();
    long start = System.nanoTime();
    nodes.startAll();
    try (SandFile file =
        client.open("/first", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(1));
    }
    System.out.printf(
        "%s: first write after %.1f s%n", label, (double) (System.nanoTime() - start) / 1e9);
    nodes.awaitPrimary(3, START_LIMIT);
    report();
  }

  /** Creates empty files with random names in random directories, and returns their rate. */
  private double creates(Duration time, boolean deleted) throws Exception {
    long end = System.nanoTime() + time.toNanos();
    return repeat(
        CREATORS,
        random -> {
          String path = path(random.nextInt(directories), random.nextLong());
          client.open(path, EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644).close();
          if (deleted) {
            client.stat(path);
            client.unlink(path);
          }
          return System.nanoTime() < end;
        });
  }

  /** Times the second of two passes over random files. */
  private long medianStatMicros() throws IOException {
    int[] files = new Random().ints(STATS, 0, directories * FILES_PER_DIRECTORY).toArray();
    long[] nanos = new long[STATS];
    for (int i = 0; i < 2 * STATS; i++) {
      int file = files[i % STATS];
      long start = System.nanoTime();
      client.stat(path(file / FILES_PER_DIRECTORY, file));
      nanos[i % STATS] = System.nanoTime() - start;
    }
    Arrays.sort(nanos);
    return nanos[STATS / 2] / 1000;
  }

  /** Repeats a step on each thread until it returns false. Returns the steps per second. */
  private static double repeat(int threads, Step step) throws Exception {
    Callable<Long> worker =
        () -> {
          long steps = 0;
          while (step.run(ThreadLocalRandom.current())) {
            steps++;
          }
          return steps;
        };
    long start = System.nanoTime();
    long steps = 0;
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Long> done : executor.invokeAll(Collections.nCopies(threads, worker))) {
        steps += done.get();
      }
    }
    return 1e9 * (double) steps / (double) (System.nanoTime() - start);
  }

  /** A term that has risen between two reports means an election. */
  private void report() throws IOException {
    long resident = 0;
    for (String name : nodes.names()) {
      resident =
          Math.max(resident, ResidentMemory.peakMebibytes(nodes.process(name).orElseThrow()));
    }
    long term =
        client.status().getNodesList().stream()
            .mapToLong(node -> node.getStatus().getTerm())
            .max()
            .orElseThrow();
    System.out.printf(
        "%s: %d files, term %d, largest node %d MiB resident at its peak%n",
        label, client.statfs().getFiles(), term, resident);
  }

  private void kill() throws IOException {
    for (String name : nodes.names()) {
      nodes.kill(name);
    }
  }

  @Override
  public void close() throws IOException {
    try {
      client.close();
    } finally {
      kill();
    }
  }
}
