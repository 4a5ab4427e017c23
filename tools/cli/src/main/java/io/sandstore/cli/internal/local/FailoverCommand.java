package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.HdrHistogram.Histogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** What the loss of a node costs those who write, by what it did for the others. */
@Command(
    description =
        "Start a temporary three-node cluster without TLS, then repeatedly kill (SIGKILL) "
            + "and restart a node of each role. Report the time until the next write succeeds "
            + "and until the node has caught up and is ready.")
public final class FailoverCommand implements Callable<Integer> {

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int FILE_BYTES = 4 << 20;
  private static final int LOAD_FILES = 100;

  @Option(names = "--times", description = "kills per role (default: ${DEFAULT-VALUE})")
  int times = 5;

  @Option(
      names = "--fill",
      converter = Quantity.Mebibytes.class,
      paramLabel = "MB",
      description =
          "MiB of files to write first; above 0, also run a background write load "
              + "(default: ${DEFAULT-VALUE})")
  int fill;

  @Option(
      names = "--port",
      description = "base port; the nodes use the next three (default: ${DEFAULT-VALUE})")
  int port = 9270;

  @Option(names = LocalNodes.OPTION, description = LocalNodes.DESCRIPTION, defaultValue = "raft")
  String profile = "raft";

  /** In milliseconds. */
  private record Costs(Histogram nextWrite, Histogram ready) {}

  private volatile boolean running = true;

  @Override
  public Integer call() throws Exception {
    Map<String, String> environment = LocalNodes.environment(profile, 0);
    Path work = Files.createTempDirectory("sandstore-failover");
    LocalCluster cluster = LocalNodes.complete(new LocalCluster(work, port, environment), profile);
    try (var _ = OnSignal.run(() -> clean(cluster));
        SandstoreClient client = cluster.client()) {
      cluster.startAll();
      cluster.awaitPrimary(cluster.names().size(), LIMIT);
      Thread load = Thread.ofVirtual().unstarted(() -> write(client));
      if (fill > 0) {
        fill(client);
        load.start();
      }
      try {
        print(killAll(cluster, client));
      } finally {
        running = false;
        load.join();
      }
    } finally {
      clean(cluster);
    }
    return ExitCode.DONE.number();
  }

  private static void clean(LocalCluster cluster) {
    try {
      cluster.stopAll();
      cluster.wipe();
    } catch (IOException e) {
      System.err.println("cannot clean up the temporary cluster: " + ErrorText.of(e));
    }
  }

  private static void write(SandstoreClient client, String path, byte[] bytes) throws IOException {
    try (SandFile file = ClusterFiles.openOrCreate(client, path)) {
      file.write(ByteBuffer.wrap(bytes));
    }
  }

  private void fill(SandstoreClient client) throws IOException {
    byte[] bytes = new byte[FILE_BYTES];
    new Random(1).nextBytes(bytes);
    for (int i = 0; i < ((long) fill << 20) / FILE_BYTES; i++) {
      write(client, "/fill-" + i, bytes);
    }
  }

  private void write(SandstoreClient client) {
    byte[] bytes = new byte[FILE_BYTES / 64];
    for (int i = 0; running; i++) {
      try {
        write(client, "/load-" + i % LOAD_FILES, bytes);
      } catch (IOException e) {
        // What is measured is another client's, which does not give up either.
      }
    }
  }

  /** Who has which role now. */
  private static Map<String, String> roles(SandstoreClient client) throws IOException {
    Map<String, String> roles = new TreeMap<>();
    for (ClusterStatus.Entry node : client.status().getNodesList()) {
      roles.put(node.getStatus().getRole(), node.getStatus().getName());
    }
    return roles;
  }

  private Map<String, Costs> killAll(LocalCluster cluster, SandstoreClient client)
      throws IOException, InterruptedException {
    Map<String, Costs> costs = new TreeMap<>();
    List<String> roles = new ArrayList<>(roles(client).keySet());
    for (int i = 0; i < times * roles.size(); i++) {
      String role = roles.get(i % roles.size());
      String name = roles(client).get(role);
      if (name == null) {
        throw new IOException("cannot continue: no node has role " + role);
      }
      Costs of = costs.computeIfAbsent(role, r -> new Costs(new Histogram(3), new Histogram(3)));
      long killed = System.nanoTime();
      cluster.kill(name);
      ClusterFiles.openOrCreate(client, "/next-" + i).close();
      of.nextWrite.recordValue(millisSince(killed));
      long started = System.nanoTime();
      cluster.start(name);
      cluster.awaitPrimary(cluster.names().size(), LIMIT);
      of.ready.recordValue(millisSince(started));
    }
    return costs;
  }

  private static long millisSince(long nanos) {
    return (System.nanoTime() - nanos) / 1_000_000;
  }

  private static void print(Map<String, Costs> costs) {
    Table table =
        new Table()
            .left("KILLED", 10)
            .right("TIMES", 6)
            .gap(2)
            .left("NEXT WRITE: P50, P99, MAX", 32)
            .gap(2)
            .left("READY AGAIN");
    costs.forEach(
        (role, of) ->
            table.row(
                role,
                of.nextWrite.getTotalCount(),
                percentiles(of.nextWrite),
                percentiles(of.ready)));
    table.print();
  }

  private static String percentiles(Histogram millis) {
    return String.format(
        Locale.ROOT,
        "%.2f, %.2f, %.2f s",
        millis.getValueAtPercentile(50) / 1e3,
        millis.getValueAtPercentile(99) / 1e3,
        millis.getMaxValue() / 1e3);
  }
}
