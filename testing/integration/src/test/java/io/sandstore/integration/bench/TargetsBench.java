package io.sandstore.integration.bench;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.MachineCeilings;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.replication.Profile;
import io.sandstore.testkit.LocalCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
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
  private static final int STREAM_MIB = 256;
  private static final int TURNS = 3;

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
    switch (words[0]) {
      case "growth" -> {
        Map<String, String> heap = Map.of("_JAVA_OPTIONS", "-Xmx" + words[2] + "m");
        TargetsBench bench = new TargetsBench("raft", 9370, heap);
        bench.grow(Long.parseLong(words[1]));
        bench.restart();
      }
      case "silent" -> new TargetsBench("raft", 9370, Map.of()).silent();
      case "locks" -> locks();
      default -> profiles(List.of(words).subList(1, words.length));
    }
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
  private void grow(long files) throws Exception {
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
      System.out.printf(
          "up to %,d files: %,.0f/s for %.0f s, during snapshots %,.0f/s for %.0f s%n",
          goal, made[0] / seconds[0], seconds[0], made[1] / seconds[1], seconds[1]);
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

  private void restart() throws Exception {
    for (int turn = 0; turn < TURNS; turn++) {
      for (String name : nodes.names()) {
        nodes.kill(name);
      }
      long begin = System.nanoTime();
      nodes.startAll();
      create();
      System.out.printf(
          "all killed and started: first write after %.1f s; processor seconds %s%n",
          secondsSince(begin), Arrays.toString(processorSeconds()));
      nodes.awaitPrimary(3, LIMIT);
      for (String name : nodes.names()) {
        System.out.printf("  %s: %s%n", name, mostResident(name));
      }
      restartOne();
    }
  }

  /** It has the cores nearly to itself, as on a machine of its own. */
  private void restartOne() throws Exception {
    String other = follower();
    nodes.kill(other);
    long begin = System.nanoTime();
    nodes.start(other);
    nodes.awaitPrimary(3, LIMIT);
    System.out.printf("one killed and started: ready after %.1f s%n", secondsSince(begin));
  }

  private String follower() throws Exception {
    String primary = nodes.awaitPrimary(3, LIMIT);
    return nodes.names().stream().filter(n -> !n.equals(primary)).findFirst().orElseThrow();
  }

  private String mostResident(String name) throws IOException {
    Path status = Path.of("/proc/" + nodes.process(name).orElseThrow().pid() + "/status");
    if (!Files.exists(status)) {
      return "resident memory is not known here";
    }
    String line =
        Files.readAllLines(status).stream()
            .filter(l -> l.startsWith("VmHWM"))
            .findAny()
            .orElseThrow();
    return Long.parseLong(line.replaceAll("\\D", "")) / 1024 + " MiB resident at most";
  }

  // --- A node that stands still ---

  private void silent() throws Exception {
    String other = follower();
    String pid = Long.toString(nodes.process(other).orElseThrow().pid());
    stream("warming up");
    for (int turn = 0; turn < TURNS; turn++) {
      for (String signal : List.of("CONT", "STOP")) {
        new ProcessBuilder("kill", "-" + signal, pid).start().waitFor();
        for (long begin = System.nanoTime(); secondsSince(begin) < 5; ) {
          client.readAll("/small0"); // a client at work notices
        }
        stream("5 s after SIG" + signal);
      }
    }
    nodes.kill(other);
  }

  /** A new file of 1 GiB, written and read. */
  private void stream(String when) throws Exception {
    write("/small0", SMALL_BYTES, 1);
    long begin = System.nanoTime();
    write("/large", MIB, 1024);
    double written = 1024.0 * MIB / 1e6 / secondsSince(begin);
    ByteBuffer into = ByteBuffer.allocateDirect(MIB);
    try (SandFile file = client.open("/large", READ, 0)) {
      AtomicLong next = new AtomicLong();
      BenchResult read =
          run(List.of(() -> file.read(into.clear(), next.getAndIncrement() % 1024 * MIB)));
      System.out.printf(
          "%-6s %s: 1 GiB written at %,.0f MB/s, read at %,.0f MB/s%n",
          profile, when, written, read.bytes() / 1e6 / read.seconds());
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

  private interface Figure {
    double of(TargetsBench bench) throws Exception;
  }

  /** For five minutes: on two cores the compilers take a third of them for the first two. */
  private static void locks() throws Exception {
    // The default heap holds a million files, which the creates can exceed.
    Map<String, String> heap = Map.of("_JAVA_OPTIONS", "-Xmx1g");
    List<TargetsBench> both =
        List.of(
            new TargetsBench("raft", 9370, heap, false),
            new TargetsBench("raft", 9374, heap, true));
    inTurns(both, "creates by 64, a second", 90, TargetsBench::createsOfMany);
    inTurns(both, "create p50, us", 20, bench -> 1e3 * run(List.of(bench::create)).p50());
    inTurns(both, "sequential write, MB/s", 30, TargetsBench::writeRate);
    inTurns(both, "sequential read, MB/s", 15, TargetsBench::readRate);
    inTurns(both, "failover, ms", 25, TargetsBench::failoverMillis);
  }

  /** The first half of the turns warms up; of the others the median counts. */
  private static void inTurns(List<TargetsBench> both, String what, int seconds, Figure figure)
      throws Exception {
    List<Long> open = new ArrayList<>();
    List<Long> locked = new ArrayList<>();
    for (long begin = System.nanoTime(); secondsSince(begin) < seconds; ) {
      open.add(Math.round(figure.of(both.getFirst())));
      locked.add(Math.round(figure.of(both.getLast())));
    }
    System.out.printf(
        "%s: %,.0f without, %,.0f with TLS: %.2f times%n  without %s%n  with    %s%n",
        what, warm(open), warm(locked), warm(locked) / warm(open), open, locked);
  }

  private static double warm(List<Long> turns) {
    List<Long> late = turns.stream().skip(turns.size() / 2).sorted().toList();
    return (late.get((late.size() - 1) / 2) + late.get(late.size() / 2)) / 2.0;
  }

  private double createsOfMany() throws Exception {
    BenchResult many = run(Stream.<Bench.Operation>generate(() -> this::create).limit(64).toList());
    return many.operations() / many.seconds();
  }

  private double writeRate() throws IOException {
    long begin = System.nanoTime();
    write("/large", MIB, STREAM_MIB);
    return STREAM_MIB * (MIB / 1e6) / secondsSince(begin);
  }

  private double readRate() throws IOException {
    ByteBuffer into = ByteBuffer.allocateDirect(MIB);
    long begin = System.nanoTime();
    try (SandFile file = client.open("/large", READ, 0)) {
      while (file.read(into.clear()) > 0) {
        // To its end.
      }
    }
    return STREAM_MIB * (MIB / 1e6) / secondsSince(begin);
  }

  /** From the kill of the primary to the next write. */
  private double failoverMillis() throws Exception {
    String primary = nodes.awaitPrimary(3, LIMIT);
    long begin = System.nanoTime();
    nodes.process(primary).orElseThrow().destroyForcibly();
    create();
    double millis = 1e3 * secondsSince(begin);
    nodes.kill(primary); // until it is gone
    nodes.start(primary);
    nodes.awaitPrimary(3, LIMIT);
    return millis;
  }

  // --- Profiles ---

  private static void profiles(List<String> names) throws Exception {
    List<TargetsBench> all = new ArrayList<>();
    for (String name : names) {
      TargetsBench bench = new TargetsBench(name, 9370 + 4 * all.size(), Map.of());
      for (int i = 0; i < SMALL_FILES; i++) {
        bench.write("/small" + i, SMALL_BYTES, 1);
      }
      all.add(bench);
    }
    for (int turn = 0; turn <= TURNS; turn++) {
      MachineCeilings machine =
          MachineCeilings.measure(Path.of(System.getProperty("java.io.tmpdir")));
      System.out.printf(
          "%s: disk %,.0f MB/s, loopback %,.0f MB/s%n",
          turn == 0 ? "warming up" : "turn " + turn,
          machine.diskMegabytes(),
          machine.loopbackMegabytes());
      for (TargetsBench bench : all) {
        bench.turn();
      }
    }
  }

  private void turn() throws Exception {
    System.out.printf(
        "%-6s creates by 64: %,.0f/s; by one: p50 %.3f ms%n",
        profile, createsOfMany(), run(List.of(this::create)).p50());
    if (Profile.named(profile).readsEverywhere()) {
      shares();
      latencies();
    }
    if (Profile.named(profile).survivesRestart()) {
      stream("one client");
    }
  }

  private void shares() throws Exception {
    List<SandstoreClient> clients = Stream.generate(nodes::client).limit(CLIENTS).toList();
    shares("stats", clients.stream().map(this::stat).toList());
    shares("open+read+close", clients.stream().map(this::openReadClose).toList());
    shares(
        "readAll",
        clients.stream().<Bench.Operation>map(by -> () -> by.readAll(smallFile()).length).toList());
    for (SandstoreClient each : clients) {
      each.close();
    }
  }

  private void shares(String what, List<Bench.Operation> workers) throws Exception {
    double[] before = processorSeconds();
    run(workers);
    double[] used = processorSeconds();
    Arrays.setAll(used, i -> used[i] - before[i]);
    double all = Arrays.stream(used).sum();
    System.out.printf(
        "%-6s %s: the nodes' shares of processor time %s %%%n",
        profile, what, Arrays.stream(used).mapToObj(own -> Math.round(100 * own / all)).toList());
  }

  /** One after the other again and again, so that all meet the same machine. */
  private void latencies() throws Exception {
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
        Arrays.stream(nanos).forEach(Arrays::sort);
        System.out.printf(
            "%-6s at %s, p50 of ping, stat, 100 KiB of an open file, open+read+close: %s us%n",
            profile,
            name.equals(primary) ? "the primary" : "another one",
            Arrays.stream(nanos).map(sorted -> sorted[sorted.length / 2] / 1000).toList());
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

  private static BenchResult run(List<Bench.Operation> workers) throws Exception {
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
