package io.sandstore.integration.bench;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.MachineCeilings;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Range;
import io.sandstore.experiment.internal.runner.ResidentMemory;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Stream;

/** What {@code bin/bench-targets} runs, from this source. It judges nothing. */
final class TargetsBench {

  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);
  private static final Set<OpenFlag> READ = Set.of(OpenFlag.O_RDONLY);
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration PHASE = Duration.ofSeconds(2);
  private static final int SMALL_BYTES = 100 << 10;
  private static final int SMALL_FILES = 100;
  private static final int MIB = 1 << 20;
  private static final int STREAM_MIB = Runner.isQuick() ? 8 : 256;
  private static final Rounds ROUNDS = new Rounds(0, 3);
  private static final Path TEMP = Path.of(System.getProperty("java.io.tmpdir"));

  /** Each prefers one node, by chance: it takes many to load all alike. */
  private static final int CLIENTS = 48;

  private final String profile;
  private final LocalCluster nodes;
  private final SandstoreClient client;
  private final AtomicLong count = new AtomicLong();

  private TargetsBench(String profile, int port, Map<String, String> more) throws Exception {
    this(profile, port, more, false);
  }

  private TargetsBench(String profile, int port, Map<String, String> more, boolean locked)
      throws Exception {
    this.profile = profile;
    Path directory = Files.createTempDirectory("sandstore-targets");
    Map<String, String> environment = new TreeMap<>(Profile.environment(profile, Map.of()));
    environment.putAll(more);
    nodes =
        new LocalCluster(directory, port, environment)
            .withEtcd(Profile.named(profile).needsViews());
    Runtime.getRuntime().addShutdownHook(new Thread(this::clean));
    if (locked) {
      nodes.secure();
    }
    System.out.printf("three nodes of %s, %s TLS%n", profile, locked ? "with" : "without");
    nodes.startAll();
    nodes.awaitPrimary(3, LIMIT);
    client = nodes.client();
  }

  static void main(String[] words) throws Exception {
    Runner runner = new Runner("targets-" + words[0], TEMP, "raft", "without TLS");
    switch (words[0]) {
      case "growth" -> {
        Map<String, String> heap = Map.of("_JAVA_OPTIONS", "-Xmx" + words[2] + "m");
        TargetsBench bench = new TargetsBench("raft", 9370, heap);
        runner.run(Rounds.ONE, "raft", (_, run) -> bench.grow(Long.parseLong(words[1]), run));
        runner.run(ROUNDS, "raft", (_, run) -> bench.restart(run));
      }
      case "silent" -> new TargetsBench("raft", 9370, Map.of()).silent(runner);
      case "locks" -> locks(runner);
      case "defaults" -> defaults(runner, List.of(words).subList(1, words.length));
      default -> profiles(runner, List.of(words).subList(1, words.length));
    }
    System.out.print(runner.tables());
  }

  private void clean() {
    try {
      nodes.stopAll();
      nodes.wipe();
    } catch (IOException e) {
      System.err.println("not everything was cleaned up: " + e.getMessage());
    }
  }

  private long create() throws IOException {
    client.open("/" + count.incrementAndGet(), CREATE, 0644).close();
    return 0;
  }

  // --- Growth ---

  /** Says for each million how fast it came while a node wrote a snapshot, and while none did. */
  private void grow(long files, Run run) throws Exception {
    ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor();
    while (count.get() < files) {
      long goal = Math.min(files, (count.get() / 1_000_000 + 1) * 1_000_000);
      List<Future<Long>> makers =
          Stream.generate(() -> pool.submit(() -> createUpTo(goal))).limit(64).toList();
      double[] made = new double[2];
      double[] seconds = new double[2];
      while (!makers.stream().allMatch(Future::isDone)) {
        long before = count.get();
        long begin = System.nanoTime();
        int during = someWritesASnapshot() ? 1 : 0;
        Thread.sleep(50);
        made[during] += (double) (count.get() - before);
        seconds[during] += secondsSince(begin);
      }
      for (Future<Long> maker : makers) {
        maker.get();
      }
      for (int during = 0; during < 2; during++) {
        String period =
            "up to %d files, %s snapshots".formatted(goal, during == 1 ? "during" : "between");
        run.record(period, "creates/s", made[during] / seconds[during]);
        run.record(period, "s", seconds[during]);
      }
    }
  }

  private long createUpTo(long files) throws IOException {
    while (count.get() < files) {
      create();
    }
    return files;
  }

  private boolean someWritesASnapshot() throws IOException {
    for (String name : nodes.names()) {
      try (Stream<Path> files = Files.list(nodes.data(name).resolve("raft"))) {
        if (files.anyMatch(file -> file.getFileName().toString().matches("snapshot.*\\.tmp"))) {
          return true;
        }
      }
    }
    return false;
  }

  private void restart(Run run) throws Exception {
    for (String name : nodes.names()) {
      nodes.kill(name);
    }
    long begin = System.nanoTime();
    nodes.startAll();
    create();
    run.record("restart of all nodes until the first write", "s", secondsSince(begin));
    Arrays.stream(processorSeconds()).forEach(used -> run.record("a node's CPU time", "s", used));
    nodes.awaitPrimary(3, LIMIT);
    for (String name : nodes.names()) {
      run.record(
          "a node's peak resident memory",
          "MiB",
          ResidentMemory.peakMebibytes(nodes.process(name).orElseThrow()));
    }
    restartOne(run);
  }

  /** It has the cores nearly to itself, as on a machine of its own. */
  private void restartOne(Run run) throws Exception {
    String other = follower();
    nodes.kill(other);
    long begin = System.nanoTime();
    nodes.start(other);
    nodes.awaitPrimary(3, LIMIT);
    run.record("restart of one node until it is ready", "s", secondsSince(begin));
  }

  private String follower() throws Exception {
    String primary = nodes.awaitPrimary(3, LIMIT);
    return nodes.names().stream().filter(n -> !n.equals(primary)).findFirst().orElseThrow();
  }

  // --- A node that stands still ---

  private void silent(Runner runner) throws Exception {
    String other = follower();
    String pid = Long.toString(nodes.process(other).orElseThrow().pid());
    write("/small0", SMALL_BYTES, 1);
    runner.run(
        new Rounds(1, 3),
        profile,
        (_, run) -> {
          for (String signal : List.of("CONT", "STOP")) {
            new ProcessBuilder("kill", "-" + signal, pid).start().waitFor();
            for (long begin = System.nanoTime(); secondsSince(begin) < 5; ) {
              client.readAll("/small0"); // a client at work notices
            }
            stream("5 s after SIG" + signal, run);
          }
        });
    nodes.kill(other);
  }

  /** A new file of 1 GiB, written and read. */
  private void stream(String when, Run run) throws Exception {
    long begin = System.nanoTime();
    write("/large", MIB, 1024);
    run.record(when + ": write 1 GiB", "MB/s", 1024.0 * MIB / 1e6 / secondsSince(begin));
    ByteBuffer into = ByteBuffer.allocateDirect(MIB);
    try (SandFile file = client.open("/large", READ, 0)) {
      AtomicLong next = new AtomicLong();
      BenchResult read =
          phase(List.of(() -> file.read(into.clear(), next.getAndIncrement() % 1024 * MIB)));
      run.record(when + ": read 1 GiB", "MB/s", read.megabytes());
    }
    client.unlink("/large");
  }

  private void write(String path, int bytes, int times) throws IOException {
    ByteBuffer data = ByteBuffer.allocate(bytes);
    new Random(1).nextBytes(data.array());
    try (SandFile file = client.open(path, CREATE, 0644)) {
      for (int i = 0; i < times; i++) {
        file.write(data.clear());
      }
    }
  }

  // --- Locks ---

  private record Stage(Rounds rounds, Runner.Workload<TargetsBench> workload) {}

  /** Half of the rounds warm up: on two cores, the compilers are busy for two minutes. */
  private static void locks(Runner runner) throws Exception {
    // The default heap holds a million files, which the creates can exceed.
    Map<String, String> heap = Map.of("_JAVA_OPTIONS", "-Xmx1g");
    List<TargetsBench> both =
        List.of(
            new TargetsBench("raft", 9370, heap, false),
            new TargetsBench("raft", 9374, heap, true));
    for (Stage stage :
        List.of(
            new Stage(new Rounds(7, 8), TargetsBench::createsOfMany),
            new Stage(new Rounds(2, 2), TargetsBench::createLatency),
            new Stage(new Rounds(3, 4), TargetsBench::writeRate),
            new Stage(new Rounds(15, 15), TargetsBench::readRate),
            new Stage(new Rounds(2, 3), TargetsBench::failover))) {
      runner.compare(
          stage.rounds(),
          both,
          bench -> bench == both.getFirst() ? "without TLS" : "with TLS",
          stage.workload());
    }
  }

  private void createsOfMany(Run run) throws Exception {
    run.record("create x64", "/s", phase(Collections.nCopies(64, this::create)).rate());
  }

  private void createLatency(Run run) throws Exception {
    run.record("create x1, p50", "ms", phase(List.of(this::create)).p50());
  }

  private void writeRate(Run run) throws IOException {
    long begin = System.nanoTime();
    write("/large", MIB, STREAM_MIB);
    run.record("sequential write", "MB/s", STREAM_MIB * (MIB / 1e6) / secondsSince(begin));
  }

  private void readRate(Run run) throws IOException {
    ByteBuffer into = ByteBuffer.allocateDirect(MIB);
    long begin = System.nanoTime();
    try (SandFile file = client.open("/large", READ, 0)) {
      while (file.read(into.clear()) > 0) {
        // To its end.
      }
    }
    run.record("sequential read", "MB/s", STREAM_MIB * (MIB / 1e6) / secondsSince(begin));
  }

  /** From the kill of the primary to the next write. */
  private void failover(Run run) throws Exception {
    String primary = nodes.awaitPrimary(3, LIMIT);
    long begin = System.nanoTime();
    nodes.process(primary).orElseThrow().destroyForcibly();
    create();
    run.record("failover", "s", secondsSince(begin));
    nodes.kill(primary); // until it is gone
    nodes.start(primary);
    nodes.awaitPrimary(3, LIMIT);
  }

  // --- Profiles ---

  private static void profiles(Runner runner, List<String> names) throws Exception {
    List<TargetsBench> all = new ArrayList<>();
    for (String name : names) {
      TargetsBench bench = new TargetsBench(name, 9370 + 4 * all.size(), Map.of());
      for (int i = 0; i < SMALL_FILES; i++) {
        bench.write("/small" + i, SMALL_BYTES, 1);
      }
      all.add(bench);
    }
    runner.compare(new Rounds(1, 3), all, bench -> bench.profile, TargetsBench::measureProfile);
  }

  /** Compares profiles with TLS. Memory profiles write no data, because they would evict it. */
  private static void defaults(Runner runner, List<String> names) throws Exception {
    List<TargetsBench> all = new ArrayList<>();
    for (String name : names) {
      all.add(new TargetsBench(name, 9370 + 4 * all.size(), Map.of(), true));
    }
    List<TargetsBench> durable =
        all.stream().filter(bench -> Profile.named(bench.profile).survivesRestart()).toList();
    Function<TargetsBench, String> name = bench -> bench.profile;
    runner.compare(new Rounds(4, 7), all, name, TargetsBench::createsOfMany);
    runner.compare(new Rounds(1, 7), all, name, TargetsBench::createLatency);
    runner.compare(new Rounds(2, 3), durable, name, TargetsBench::smallWrites);
    runner.compare(new Rounds(1, 7), durable, name, TargetsBench::writeThenRead);
    runner.compare(new Rounds(0, 5), all, name, TargetsBench::failover);
  }

  private void smallWrites(Run run) throws Exception {
    Bench.Operation newFile =
        () -> {
          write("/" + count.incrementAndGet(), 16 << 10, 1);
          return 0;
        };
    run.record("write 16 KiB x16", "files/s", phase(Collections.nCopies(16, newFile)).rate());
  }

  private void writeThenRead(Run run) throws IOException {
    writeRate(run);
    readRate(run);
    client.unlink("/large");
  }

  private void measureProfile(Run run) throws Exception {
    run.record(MachineCeilings.measure(TEMP));
    createsOfMany(run);
    createLatency(run);
    if (Profile.named(profile).readsEverywhere()) {
      shares(run);
      latencies(run);
    }
    if (Profile.named(profile).survivesRestart()) {
      stream("one client", run);
    }
  }

  private void shares(Run run) throws Exception {
    List<SandstoreClient> clients = Stream.generate(nodes::client).limit(CLIENTS).toList();
    shares(run, "stats", clients.stream().map(this::stat).toList());
    shares(run, "open+read+close", clients.stream().map(this::openReadClose).toList());
    shares(
        run,
        "readAll",
        clients.stream().<Bench.Operation>map(by -> () -> by.readAll(smallFile()).length).toList());
    for (SandstoreClient each : clients) {
      each.close();
    }
  }

  private void shares(Run run, String what, List<Bench.Operation> workers) throws Exception {
    double[] before = processorSeconds();
    phase(workers);
    double[] used = processorSeconds();
    Arrays.setAll(used, i -> used[i] - before[i]);
    double all = Arrays.stream(used).sum();
    Arrays.stream(used)
        .forEach(own -> run.record(what + ": a node's share of CPU time", "%", 100 * own / all));
  }

  /** One after the other again and again, so that all meet the same machine. */
  private void latencies(Run run) throws Exception {
    String primary = nodes.awaitPrimary(3, LIMIT);
    for (String name : nodes.names()) {
      ClientConfig config = ClientConfig.of(nodes.address(name)).withSeedsOnly();
      try (SandstoreClient there = new SandstoreClient(nodes.host(16), config);
          SandFile open = there.open("/small0", Set.of(OpenFlag.O_RDWR), 0)) {
        Bench.Operation ping =
            () -> {
              there.ping();
              return 0;
            };
        ByteBuffer into = ByteBuffer.allocate(SMALL_BYTES);
        List<Bench.Operation> all =
            List.of(ping, stat(there), () -> open.read(into.clear(), 0), openReadClose(there));
        long[][] nanos = new long[all.size()][3000];
        for (int i = 0; i < nanos[0].length; i++) {
          for (int kind = 0; kind < all.size(); kind++) {
            long begin = System.nanoTime();
            all.get(kind).run();
            nanos[kind][i] = System.nanoTime() - begin;
          }
        }
        List<String> kinds = List.of("ping", "stat", "100 KiB of an open file", "open+read+close");
        String place = name.equals(primary) ? " at the primary, p50" : " at another node, p50";
        for (int kind = 0; kind < all.size(); kind++) {
          Range micros = Range.of(Arrays.stream(nanos[kind]).mapToObj(each -> each / 1e3).toList());
          run.record(kinds.get(kind) + place, "us", micros.median());
        }
      }
    }
  }

  private String smallFile() {
    return "/small" + count.incrementAndGet() % SMALL_FILES;
  }

  private Bench.Operation stat(SandstoreClient by) {
    return () -> by.stat(smallFile()).size();
  }

  private Bench.Operation openReadClose(SandstoreClient by) {
    ByteBuffer into = ByteBuffer.allocate(SMALL_BYTES);
    return () -> {
      try (SandFile file = by.open(smallFile(), READ, 0)) {
        return file.read(into.clear());
      }
    };
  }

  private static BenchResult phase(List<Bench.Operation> workers) throws Exception {
    BenchResult result =
        Bench.run(Bench.Phase.MIXED, new Bench.Shape(workers.size(), PHASE, 0), workers, 0);
    if (result.errors() > 0) {
      throw new IOException(result.toString());
    }
    return result;
  }

  private double[] processorSeconds() throws IOException {
    double[] seconds = new double[nodes.names().size()];
    for (int i = 0; i < seconds.length; i++) {
      ProcessHandle process = nodes.process(nodes.names().get(i)).orElseThrow();
      seconds[i] = process.info().totalCpuDuration().orElseThrow().toMillis() / 1e3;
    }
    return seconds;
  }

  private static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }
}
