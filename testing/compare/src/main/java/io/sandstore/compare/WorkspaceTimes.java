package io.sandstore.compare;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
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
  private static final Rounds ROUNDS = new Rounds(0, 3);

  private interface Operation {
    void run() throws IOException;
  }

  private final SandstoreClient client;
  private final SandstoreClient bystander;

  private WorkspaceTimes(SandstoreClient client, SandstoreClient bystander) {
    this.client = client;
    this.bystander = bystander;
  }

  /** Takes the addresses of an empty cluster, the number of files and the cluster's directory. */
  public static void main(String[] args) throws Exception {
    try (SandstoreClient client = SandstoreClient.connect(args[0]);
        SandstoreClient bystander = SandstoreClient.connect(args[0])) {
      new WorkspaceTimes(client, bystander).run(Integer.parseInt(args[1]), Path.of(args[2]));
    }
  }

  private void run(int files, Path directory) throws Exception {
    client.mkdir("/tree", 0755);
    bystander.mkdir("/other", 0755);
    for (int i = 0; i < files; i += FILES_PER_DIRECTORY) {
      client.mkdir("/tree/" + i / FILES_PER_DIRECTORY, 0755);
    }
    write("/tree", files, 1, 1000);
    long term = term();
    Runner runner = new Runner("workspace-speed-" + files, directory);
    runner.run(ROUNDS, files + " files", (_, run) -> measure(files, run));
    if (term() != term) {
      throw new IOException("an operation caused an election");
    }
    System.out.print(runner.tables());
  }

  private void measure(int files, Run run) throws Exception {
    Workspaces workspaces = new Workspaces(client);
    Snapshots snapshots = new Snapshots(client);
    time(run, "clone", () -> workspaces.clone("/tree", "/clone"));
    time(run, "snapshot", () -> snapshots.create("/tree", "before"));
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
    time(run, "restore", () -> snapshots.restore("/tree", "before"));
    snapshots.delete("/tree", "before");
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
        batch.add(
            NewFile.of(
                "%s/%d/module-%d.js".formatted(top, next / FILES_PER_DIRECTORY, next),
                new byte[bytes]));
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
    long start = System.nanoTime();
    operation.run();
    return Duration.ofNanos(System.nanoTime() - start).toMillis();
  }
}
