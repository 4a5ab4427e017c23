package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.bench.SmokeCommand;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.cli.internal.transfer.CopyProgress;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.internal.Text;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyEntry;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.EntryFailures;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import org.HdrHistogram.Histogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Shows the whole thing on real files, on this machine, and leaves nothing behind. */
@Command(
    description =
        "Start three nodes, copy a directory tree in and out, and verify every byte. Then "
            + "kill the primary during a second copy, verify again, and delete everything.")
public final class DemoCommand implements Callable<Integer> {

  /** What a node of a profile in memory is given unasked. */
  private static final long MEMORY_MB_MAX = 1024;

  @Option(
      names = "--tree",
      description = "directory to copy (default: the JDK that runs this command)")
  Path tree = Path.of(System.getProperty("java.home"));

  @Option(
      names = "--port",
      description =
          "port of the S3 gateway; the nodes use the next three (default: ${DEFAULT-VALUE})")
  int port = 9170;

  @Option(names = LocalNodes.OPTION, description = LocalNodes.DESCRIPTION, defaultValue = "raft")
  String profile = "raft";

  @Option(names = "--keep", description = "keep data and logs afterwards")
  boolean keep;

  private final Table table = new Table().gap(2).left("", 48).left("");

  @Override
  public Integer call() throws Exception {
    Profile chosen = Profile.named(profile);
    if (!chosen.parts().isEmpty() && chosen.mayLose(3) == 0) {
      throw new IllegalArgumentException(
          "the demo kills a node, which loses data in profile %s: use another profile"
              .formatted(chosen.name()));
    }
    // Two copies, and the blocks that the kill leaves without a file.
    long megabytes = Math.min(MEMORY_MB_MAX, 3 * (DemoTree.of(tree).bytes() >> 20));
    Map<String, String> environment = LocalNodes.environment(profile, megabytes);
    Path work = Files.createTempDirectory("sandstore-demo");
    LocalCluster cluster =
        LocalNodes.complete(new LocalCluster(work.resolve("cluster"), port, environment), profile);
    DemoDoors doors = new DemoDoors(cluster);
    boolean same;
    try (var _ = OnSignal.run(() -> clean(cluster, doors, work))) {
      same = run(cluster, doors, work);
    } finally {
      clean(cluster, doors, work);
    }
    System.out.println(
        Files.exists(work) ? "data and logs: " + work : "nothing is left running or on disk");
    return same ? 0 : ExitCode.DATA.number();
  }

  private void clean(LocalCluster cluster, DemoDoors doors, Path work) {
    try {
      try {
        doors.close();
      } finally {
        cluster.stopAll();
      }
      if (!keep) {
        LocalCluster.wipe(work);
      }
    } catch (IOException e) {
      System.err.println("cannot clean up " + work + ": " + ErrorText.of(e));
    }
  }

  private boolean run(LocalCluster cluster, DemoDoors doors, Path work) throws Exception {
    say("Start three nodes with mutual TLS");
    long begin = System.nanoTime();
    cluster.secure();
    cluster.startAll();
    String primary = cluster.awaitPrimary(3, Duration.ofSeconds(60));
    double upSeconds = (System.nanoTime() - begin) / 1e9;
    System.out.printf("%s is the primary after %.1f s%n", primary, upSeconds);
    row("three nodes up and ready", "%.1f s", upSeconds);

    try (SandstoreClient client = cluster.client()) {
      say("Smoke test");
      if (!SmokeCommand.run(client, false, Optional.empty())) {
        return false;
      }
      DemoTree plan = DemoTree.of(tree);
      say("Copy %s: %d files, %s".formatted(tree, plan.files().size(), Text.bytes(plan.bytes())));
      try (ProgressBar bar = bar("put", plan)) {
        copy(client, Copier.Direction.UPLOAD, tree.toString(), "/first", bar);
        rate("into the cluster, durable on three nodes", plan, bar);
      }
      Path out = work.resolve("out");
      try (ProgressBar bar = bar("get", plan)) {
        copy(client, Copier.Direction.DOWNLOAD, "/first", out.toString(), bar);
        rate("out of the cluster", plan, bar);
      }
      if (!matches("", item -> difference(item, out))) {
        return false;
      }
      say("Metadata: create, stat and remove 500 files");
      measureMetadata(client);

      say("Copy a file through a mount and through the S3 gateway");
      doors.copyByMount(client);
      doors.copyByS3(client, "127.0.0.1:" + port);

      say("Copy again, and kill the primary halfway through");
      boolean survived = copyAndKill(cluster, client, plan);
      if (!survived) {
        return false;
      }
    }
    System.out.println();
    table.print();
    return true;
  }

  private static void copy(
      SandstoreClient client, Copier.Direction direction, String from, String to, ProgressBar bar)
      throws IOException {
    CopyProgress progress =
        new CopyProgress() {
          @Override
          public void notice(String message) {
            // The demo compares links as links, wherever they point.
          }
        };
    progress.showOn(bar);
    CopyOptions options = new CopyOptions(CopyOptions.Way.REPLACE);
    try (CopyPlan plan = new CopyPlan();
        EntryFailures failures = new EntryFailures(error -> Output.error(ErrorText.of(error)))) {
      Copier copier = new Copier(client, direction, options, progress, failures);
      copier.plan(plan, from, to, true);
      copier.run(plan);
      failures.requireNone();
    }
  }

  private static ProgressBar bar(String title, DemoTree plan) {
    return new ProgressBar(System.out, title).of(plan.bytes(), plan.files().size());
  }

  private void rate(String what, DemoTree plan, ProgressBar bar) {
    row(what, "%.0f MB/s", plan.bytes() / 1e6 / bar.seconds());
  }

  private void measureMetadata(SandstoreClient client) throws IOException {
    client.mkdir("/many", 0755);
    Histogram creates = new Histogram(3);
    Histogram stats = new Histogram(3);
    long begin = System.nanoTime();
    for (int i = 0; i < 500; i++) {
      long at = System.nanoTime();
      ClusterFiles.openOrCreate(client, "/many/" + i).close();
      creates.recordValue((System.nanoTime() - at) / 1000);
    }
    double rate = 500 / ((System.nanoTime() - begin) / 1e9);
    for (int i = 0; i < 500; i++) {
      long at = System.nanoTime();
      client.stat("/many/" + i);
      stats.recordValue((System.nanoTime() - at) / 1000);
    }
    for (int i = 0; i < 500; i++) {
      client.unlink("/many/" + i);
    }
    client.rmdir("/many");
    row("durable creates, one client", "%.0f ops/s", rate);
    percentiles("durable create", creates);
    percentiles("linearizable stat", stats);
    System.out.println("done");
  }

  private void percentiles(String what, Histogram histogram) {
    row(
        what + " p50 / p99",
        "%.2f / %.2f ms",
        histogram.getValueAtPercentile(50) / 1e3,
        histogram.getValueAtPercentile(99) / 1e3);
  }

  private boolean copyAndKill(LocalCluster cluster, SandstoreClient client, DemoTree plan)
      throws Exception {
    AtomicReference<Exception> failure = new AtomicReference<>();
    ProgressBar bar = bar("put", plan);
    Thread copier =
        Thread.ofVirtual()
            .start(
                () -> {
                  try (bar) {
                    copy(client, Copier.Direction.UPLOAD, tree.toString(), "/second", bar);
                  } catch (IOException e) {
                    failure.set(e);
                  }
                });
    while (bar.share() < 0.5 && copier.isAlive()) {
      Thread.sleep(5);
    }
    // On an overloaded machine, a chain may have dropped its other members.
    String primary = cluster.awaitPrimary(3, Duration.ofSeconds(60));
    cluster.kill(primary);
    long killed = System.nanoTime();
    System.out.printf("%nkilled %s (kill -9), the primary%n", primary);
    ClusterFiles.openOrCreate(client, "/after-the-kill").close();
    double gapMillis = (System.nanoTime() - killed) / 1e6;
    row("first write after the primary was killed", "%.0f ms", gapMillis);
    System.out.printf("the next write succeeded %.0f ms later%n", gapMillis);
    copier.join();
    if (failure.get() != null) {
      System.out.println("the copy failed: " + ErrorText.of(failure.get()));
      return false;
    }
    System.out.println("the copy completed on two nodes; reading it back");
    boolean whole =
        matches("/first: ", item -> difference(client, item, "/first"))
            && matches("/second: ", item -> difference(client, item, "/second"));
    cluster.start(primary);
    cluster.awaitPrimary(3, Duration.ofSeconds(60));
    System.out.printf("%s is back, caught up and ready%n", primary);
    return whole;
  }

  interface Comparison {
    /** Describes how a file differs from its copy, or returns "". */
    String difference(CopyEntry item) throws IOException;
  }

  /** Compares every file of the tree with its copy, and prints the result after a label. */
  private boolean matches(String label, Comparison comparison) throws IOException {
    List<CopyEntry> files = DemoTree.of(tree).files();
    for (CopyEntry item : files) {
      String problem;
      try {
        problem = comparison.difference(item);
      } catch (PosixException | NoSuchFileException e) {
        problem = ErrorText.of(e);
      }
      if (!problem.isEmpty()) {
        System.out.printf("DIFFERENT: %s%s: %s%n", label, item.path(), problem);
        return false;
      }
    }
    System.out.printf("%s%d files compared, every byte is the same%n", label, files.size());
    return true;
  }

  private String difference(SandstoreClient client, CopyEntry item, String root)
      throws IOException {
    String path = ClusterPaths.join(root, item.path());
    if (client.lstat(path).isSymlink()) {
      return linkDifference(item, client.readlink(path));
    }
    try (FileChannel original = FileChannel.open(tree.resolve(item.path()));
        SandFile copy = ClusterFiles.openToRead(client, path)) {
      return differenceAt(FileBytes.mismatch(original::read, copy::read));
    }
  }

  String difference(CopyEntry item, Path root) throws IOException {
    Path copy = root.resolve(item.path());
    return item.linkTarget().isEmpty()
        ? differenceAt(Files.mismatch(tree.resolve(item.path()), copy))
        : linkDifference(item, Files.readSymbolicLink(copy).toString());
  }

  private static String differenceAt(long mismatch) {
    return mismatch < 0 ? "" : "differs at byte " + mismatch;
  }

  private static String linkDifference(CopyEntry item, String target) {
    return target.equals(item.linkTarget()) ? "" : "link target differs";
  }

  private static void say(String what) {
    System.out.printf("%n== %s%n", what);
  }

  private void row(String what, String format, Object... values) {
    table.row(what, String.format(Locale.ROOT, format, values));
  }
}
