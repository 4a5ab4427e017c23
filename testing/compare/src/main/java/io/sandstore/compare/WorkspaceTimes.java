package io.sandstore.compare;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.NullMarked;

/**
 * Times the operations on a tree of small files, and the longest wait of another client during
 * each.
 */
@NullMarked
final class WorkspaceTimes {
  private static final int FILES_PER_DIRECTORY = 20;
  private static final int FILES_PER_BATCH = 1000;
  private static final int TURNS = 10;
  private static final int REWRITES = 50;

  private interface Operation {
    void run() throws IOException;
  }

  private final Random random = new Random(1);
  private final String profile;
  private final SandstoreClient client;
  private final SandstoreClient bystander;
  private final long firstTerm;

  /** Starts a cluster that ends with this process, and writes the tree. */
  private WorkspaceTimes(String profile, int port, int files) throws Exception {
    this.profile = profile;
    Path directory = Files.createTempDirectory("sandstore-workspaces");
    LocalCluster nodes = new LocalCluster(directory, port, Profile.environment(profile, Map.of()));
    Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(nodes)));
    nodes.secure();
    nodes.startAll();
    nodes.awaitPrimary(3, Duration.ofMinutes(2));
    client = nodes.client();
    bystander = nodes.client();
    client.mkdir("/tree", 0755);
    bystander.mkdir("/other", 0755);
    for (int i = 0; i < files; i += FILES_PER_DIRECTORY) {
      client.mkdir("/tree/" + i / FILES_PER_DIRECTORY, 0755);
    }
    write("/tree", files, 1, 1000);
    client.mkdirs("/ten/0");
    write("/ten", 10, 1, 1000);
    firstTerm = term();
  }

  /** Takes the numbers of files and of rounds, and the profiles, which take turns. */
  public static void main(String[] args) throws Exception {
    int files = Integer.parseInt(args[0]);
    Rounds rounds = new Rounds(0, Integer.parseInt(args[1]));
    List<WorkspaceTimes> all = new ArrayList<>();
    for (String profile : List.of(args).subList(2, args.length)) {
      all.add(new WorkspaceTimes(profile, 9370 + 4 * all.size(), files));
    }
    Path disk = Path.of(System.getProperty("java.io.tmpdir"));
    Runner runner = new Runner("workspace-speed-" + files, disk, "raft");
    runner.compare(rounds, all, each -> each.profile, (each, run) -> each.measure(files, run));
    for (WorkspaceTimes each : all) {
      if (each.term() != each.firstTerm) {
        throw new IOException("an operation caused an election in profile " + each.profile);
      }
    }
    System.out.print(runner.tables());
  }

  private static void remove(LocalCluster nodes) {
    try {
      nodes.stopAll();
      nodes.wipe();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void measure(int files, Run run) throws Exception {
    Workspaces workspaces = new Workspaces(client);
    Snapshots snapshots = new Snapshots(client);
    measureSnapshots(files, run);
    time(run, "clone", () -> workspaces.clone("/tree", "/clone"));
    snapshots.create("/tree", "before");
    write("/clone", files, 100, 1001);
    time(
        run,
        "diff",
        () -> {
          if (workspaces.diff("/tree", "/clone").size() != Math.ceilDiv(files, 100)) {
            throw new IOException("the diff is wrong");
          }
        });
    time(run, "promote", () -> workspaces.promote("/clone"));
    time(
        run,
        "diff against a snapshot",
        () -> workspaces.diff(Snapshots.path("/tree", "before"), "/tree"));
    time(run, "restore", () -> snapshots.restore("/tree", "before"));
    // Also the undo snapshots, which would slow the writes of the next round.
    for (var snapshot : snapshots.list("/tree")) {
      snapshots.delete("/tree", snapshot.name());
    }
  }

  /** Alternates the two sides of each comparison, since the times are short. */
  private void measureSnapshots(int files, Run run) throws IOException {
    Snapshots snapshots = new Snapshots(client);
    double[] nanos = new double[4];
    for (int turn = 0; turn < TURNS; turn++) {
      nanos[0] += nanos(() -> snapshots.create("/ten", "timed"));
      snapshots.delete("/ten", "timed");
      nanos[1] += nanos(() -> rewrite(files));
      nanos[2] += nanos(() -> snapshots.create("/tree", "timed"));
      nanos[3] += nanos(() -> rewrite(files));
      snapshots.delete("/tree", "timed");
    }
    run.record("snapshot of ten files", "ms", nanos[0] / TURNS / 1e6);
    run.record("snapshot", "ms", nanos[2] / TURNS / 1e6);
    run.record("rewrite", "files/s", TURNS * REWRITES * 1e9 / nanos[1]);
    run.record("rewrite under a snapshot", "files/s", TURNS * REWRITES * 1e9 / nanos[3]);
  }

  /** Overwrites files all over the tree, each of which a snapshot must then save. */
  private void rewrite(int files) throws IOException {
    for (int i = 0; i < REWRITES; i++) {
      try (SandFile file =
          client.open(path("/tree", random.nextInt(files)), Set.of(OpenFlag.O_WRONLY), 0)) {
        file.write(ByteBuffer.allocate(1000));
      }
    }
  }

  private static String path(String top, int file) {
    return "%s/%d/module-%d.js".formatted(top, file / FILES_PER_DIRECTORY, file);
  }

  private long term() throws IOException {
    return client.status().getNodesList().stream()
        .mapToLong(node -> node.getStatus().getTerm())
        .max()
        .orElseThrow();
  }

  private void write(String top, int files, int step, int bytes) throws IOException {
    for (int next = 0; next < files; ) {
      BatchWriter batch = new BatchWriter(client);
      for (int i = 0; i < FILES_PER_BATCH && next < files; i++, next += step) {
        batch.add(NewFile.of(path(top, next), new byte[bytes]));
      }
      batch.commit();
    }
  }

  private void time(Run run, String name, Operation operation) throws Exception {
    Thread.sleep(Duration.ofSeconds(2)); // Followers apply the previous command later.
    FutureTask<Long> task = new FutureTask<>(() -> millis(operation));
    Thread.ofPlatform().start(task);
    long longest = 0;
    while (!task.isDone()) {
      longest = Math.max(longest, millis(() -> bystander.setattr("/other", AttributeChange.NONE)));
      Thread.sleep(Duration.ofMillis(10));
    }
    run.record(name, "ms", task.get().doubleValue());
    run.record(name + ": longest wait of another client", "ms", (double) longest);
  }

  private static long millis(Operation operation) throws IOException {
    return Duration.ofNanos(nanos(operation)).toMillis();
  }

  private static long nanos(Operation operation) throws IOException {
    long start = System.nanoTime();
    operation.run();
    return System.nanoTime() - start;
  }
}
