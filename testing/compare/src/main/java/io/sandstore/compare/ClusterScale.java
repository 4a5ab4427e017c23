package io.sandstore.compare;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Range;
import io.sandstore.experiment.internal.runner.ResidentMemory;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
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
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.NullMarked;

/**
 * Fills a cluster of the profile {@code large} with packed files and restarts it. Then compares it,
 * in alternating rounds, with nearly empty clusters of {@code large} and of {@code flash}, which
 * differs only in its heap engine. Another phase writes files one by one. All use TLS.
 */
@NullMarked
final class ClusterScale implements AutoCloseable {
  private static final int FILES_PER_DIRECTORY = 1000;
  private static final int FEW_FILES = 10_000;
  private static final int FILLERS = 3;
  private static final int CREATORS = 64;
  private static final Rounds ROUNDS = new Rounds(1, 5);
  private static final int PROGRESS_FILES = 25_000;
  private static final int STATS = 4000;
  private static final Duration WARM_UP = Duration.ofSeconds(25);
  private static final Duration ROUND = Duration.ofSeconds(8);
  private static final Duration START_LIMIT = Duration.ofMinutes(3);

  /** The memory limit of a pod with the default settings. */
  private static final int POD_MIB = 832;

  private interface Step {
    boolean run(RandomGenerator random) throws IOException;
  }

  private final String label;
  private final int directories;
  private final LocalCluster nodes;
  private final SandstoreClient client;

  private ClusterScale(Path root, int port, String profile, int files) throws IOException {
    this(root, port, profile, files, Map.of("SANDSTORE_PROFILE", profile));
  }

  private ClusterScale(Path root, int port, String profile, int files, Map<String, String> settings)
      throws IOException {
    this.label = profile + "-" + files;
    this.directories = files / FILES_PER_DIRECTORY;
    this.nodes = new LocalCluster(root.resolve(label), port, settings);
    nodes.secure();
    this.client = nodes.client();
  }

  /**
   * Takes a directory, the number of files, and {@code single}, {@code fill} or, after that, {@code
   * compare}.
   */
  public static void main(String[] args) throws Exception {
    Path root = Path.of(args[0]);
    if (args[2].equals("single")) {
      single(root, Integer.parseInt(args[1]));
      return;
    }
    Runner runner =
        new Runner("cluster-scale-" + args[2], root, "large-" + FEW_FILES, "flash-" + FEW_FILES);
    try (ClusterScale full = new ClusterScale(root, 9171, "large", Integer.parseInt(args[1]))) {
      if (args[2].equals("fill")) {
        runner.run(Rounds.ONE, full.label, (_, run) -> full.fill(run));
      } else {
        runner.run(Rounds.ONE, full.label, (_, run) -> full.restart("first restart", run));
        compare(runner, root, full);
        runner.run(Rounds.ONE, full.label, (_, run) -> full.restart("last restart", run));
      }
    }
    System.out.print(runner.tables());
  }

  /**
   * Within the grace period no block is packed, so each file keeps its own, as one of 110 kB does.
   */
  private static void single(Path root, int files) throws Exception {
    Runner runner = new Runner("cluster-scale-single", root);
    Map<String, String> settings =
        Map.of("SANDSTORE_PROFILE", "large", "SANDSTORE_BLOCK_GRACE_S", "86400");
    try (ClusterScale full =
        new ClusterScale(root.resolve("single"), 9171, "large", files, settings)) {
      runner.run(
          Rounds.ONE,
          full.label,
          (_, run) -> {
            double resident = full.fillOneByOne(run);
            // A client's timeout would not cover a slow start.
            full.kill();
            long start = System.nanoTime();
            full.nodes.startAll();
            full.nodes.awaitPrimary(3, START_LIMIT);
            run.record("restart: all nodes ready", "s", (double) (System.nanoTime() - start) / 1e9);
            full.verifySample();
            full.client.mkdir("/after-restart", 0755);
            resident = Math.max(resident, full.report("verified", run));
            if (resident > POD_MIB) {
              throw new IOException(
                  "a node took %.0f MiB, but its pod has %d".formatted(resident, POD_MIB));
            }
          });
    }
    System.out.print(runner.tables());
  }

  /** Returns the peak memory of a node in MiB. */
  private double fillOneByOne(Run run) throws Exception {
    nodes.startAll();
    nodes.awaitPrimary(3, START_LIMIT);
    for (int directory = 0; directory < directories; directory++) {
      client.mkdir("/" + directory, 0755);
    }
    // The snapshots have the directories, so each new name saves a row.
    new Schedules(client).set("/", Duration.ofSeconds(10), Duration.ofMinutes(5));
    report("empty", run);
    AtomicInteger next = new AtomicInteger();
    long start = System.nanoTime();
    Step add =
        _ -> {
          int number = next.getAndIncrement();
          if (number > 0 && number % PROGRESS_FILES == 0) {
            printProgress(number, Duration.ofNanos(System.nanoTime() - start));
          }
          return addFile(number);
        };
    run.record("fill", "files/s", repeat(CREATORS, add));
    double resident = report("filled", run);
    var status = client.status().getNodesList().getFirst().getStatus();
    run.record(
        "filled: metadata and block index on the heap",
        "kB",
        (double) status.getHeapUsedBytes() / 1e3);
    run.record("filled: limit of those", "kB", (double) status.getHeapLimitBytes() / 1e3);
    return resident;
  }

  private void printProgress(int files, Duration elapsed) throws IOException {
    System.out.printf(
        "%,d files after %d s: %d snapshots, term %d, peak memory %.0f MiB%n",
        files,
        elapsed.toSeconds(),
        new Snapshots(client).listWithoutSizes("/").size(),
        term(),
        peakMemory());
  }

  private boolean addFile(int number) throws IOException {
    int directory = number / FILES_PER_DIRECTORY;
    if (directory >= directories) {
      return false;
    }
    try (SandFile file =
        client.open(
            path(directory, number), EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(content(number)));
    }
    return true;
  }

  /** Most files are tiny, so that the test needs little disk space. */
  private static byte[] content(int file) {
    return ByteBuffer.allocate(file % 2000 == 0 ? 110_000 : 16).putInt(file).array();
  }

  private void verifySample() throws IOException {
    for (int file = 0; file < directories * FILES_PER_DIRECTORY; file += 125) {
      String path = path(file / FILES_PER_DIRECTORY, file);
      if (!Arrays.equals(client.readAll(path), content(file))) {
        throw new IOException(path + " has the wrong contents");
      }
    }
  }

  private static void compare(Runner runner, Path root, ClusterScale full) throws Exception {
    try (ClusterScale few = new ClusterScale(root, 9271, "large", FEW_FILES);
        ClusterScale heap = new ClusterScale(root, 9371, "flash", FEW_FILES)) {
      runner.compare(Rounds.ONE, List.of(few, heap), each -> each.label, ClusterScale::fill);
      runner.compare(ROUNDS, List.of(full, few, heap), each -> each.label, ClusterScale::measure);
    }
  }

  private void measure(Run run) throws Exception {
    run.record("create", "/s", creates(run.isWarmUp() ? WARM_UP : ROUND, run.isWarmUp()));
    run.record("warm stat", "us", medianStatMicros());
    report("under load", run);
  }

  private static String path(int directory, long file) {
    return "/" + directory + "/" + Long.toHexString(file * 0x9E3779B97F4A7C15L) + ".jpg";
  }

  private void fill(Run run) throws Exception {
    nodes.startAll();
    nodes.awaitPrimary(3, START_LIMIT);
    report("empty", run);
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
    run.record("fill", "files/s", rate * FILES_PER_DIRECTORY);
    report("filled", run);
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

  private void restart(String stage, Run run) throws Exception {
    kill();
    long start = System.nanoTime();
    nodes.startAll();
    // On a busy machine, replaying the log outlasts the default timeout.
    ClientConfig config = ClientConfig.of(nodes.seeds()).withTimeout(START_LIMIT);
    try (SandstoreClient patient = new SandstoreClient(nodes.host(32), config);
        SandFile file =
            patient.open("/first", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(1));
    }
    run.record(stage + ": first write", "s", (double) (System.nanoTime() - start) / 1e9);
    nodes.awaitPrimary(3, START_LIMIT);
    report(stage, run);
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
  private double medianStatMicros() throws IOException {
    int[] files = new Random().ints(STATS, 0, directories * FILES_PER_DIRECTORY).toArray();
    List<Double> micros = new ArrayList<>();
    for (int i = 0; i < 2 * STATS; i++) {
      int file = files[i % STATS];
      long start = System.nanoTime();
      client.stat(path(file / FILES_PER_DIRECTORY, file));
      micros.add((double) (System.nanoTime() - start) / 1e3);
    }
    return Range.of(micros.subList(STATS, 2 * STATS)).median();
  }

  /**
   * Repeats a step on each thread until it returns false or any fails. Returns steps per second.
   */
  private static double repeat(int threads, Step step) throws Exception {
    AtomicBoolean failed = new AtomicBoolean();
    Callable<Long> worker =
        () -> {
          long steps = 0;
          try {
            while (!failed.get() && step.run(ThreadLocalRandom.current())) {
              steps++;
            }
          } catch (IOException | RuntimeException e) {
            failed.set(true);
            throw e;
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

  /**
   * A term that has risen between two reports means an election. Returns the peak memory in MiB.
   */
  private double report(String stage, Run run) throws IOException {
    double resident = peakMemory();
    run.record(stage + ": size", "files", (double) client.statfs().getFiles());
    run.record(stage + ": term", "number", (double) term());
    run.record(stage + ": peak resident memory of a node", "MiB", resident);
    return resident;
  }

  private double peakMemory() throws IOException {
    double resident = 0;
    for (String name : nodes.names()) {
      var process = nodes.process(name).orElseThrow(() -> new IOException(name + " has exited"));
      resident = Math.max(resident, ResidentMemory.peakMebibytes(process));
    }
    return resident;
  }

  private long term() throws IOException {
    return client.status().getNodesList().stream()
        .mapToLong(node -> node.getStatus().getTerm())
        .max()
        .orElseThrow();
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
