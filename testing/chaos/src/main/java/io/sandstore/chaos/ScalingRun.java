package io.sandstore.chaos;

import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.text.Units;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Takes a local cluster with TLS to 5, 9 and 3 nodes under load, then loses one of five nodes.
 * Prints each measurement with its target, and exits with 1 if one is missed.
 *
 * <p>Arguments: the cluster's directory, the MiB to store, and the profile.
 */
public final class ScalingRun {

  private static final Duration LIMIT = Duration.ofMinutes(15);
  private static final Duration BASELINE = Duration.ofSeconds(20);
  private static final String MOVED = "sandstore_blocks_moved_bytes_total";

  /** With fewer 1 MiB files, chance and start-up costs decide the ratios. */
  private static final int SIGNIFICANT_MB = 1024;

  private final Path directory;
  private final int mebibytes;
  private final String profile;
  private final LocalCluster cluster;
  private boolean missed;

  private ScalingRun(Path directory, int mebibytes, String profile) {
    this.directory = directory;
    this.mebibytes = mebibytes;
    this.profile = profile;
    this.cluster = LocalCluster.standard(directory, Map.of());
  }

  public static void main(String[] args) throws Exception {
    ScalingRun run =
        new ScalingRun(
            Path.of(args[0]),
            (int) Units.MEBIBYTES.parse("SIZE_MB", args[1], 16, 1 << 18),
            args[2]);
    run.run();
    System.exit(run.missed ? 1 : 0);
  }

  private void run() throws Exception {
    up(3);
    try (SandstoreClient client = cluster.client()) {
      VerifyingLoad load = new VerifyingLoad(client, mebibytes);
      load.start();
      try (load) {
        Thread.sleep(BASELINE); // warm-up
        for (int nodes : List.of(5, 9, 3)) {
          resize(client, load, nodes);
        }
        up(5);
        loseNode(client);
      }
      System.out.printf(
          "result: %d operations, %d failed, %d lost (target 0 and 0)%n",
          load.operations.get(), load.failed.get(), load.lost.get());
      missed |= load.failed.get() + load.lost.get() > 0;
    }
  }

  private void resize(SandstoreClient client, VerifyingLoad load, int nodes) throws Exception {
    long operations = load.operations.get();
    Thread.sleep(BASELINE);
    double baseline = (load.operations.get() - operations) / (double) BASELINE.toSeconds();
    Map<String, Long> before = held(client);
    double movedBefore = moved(nodes);
    operations = load.operations.get();
    long start = System.nanoTime();
    List<Sample> samples = new ArrayList<>();
    up(
        nodes,
        () ->
            samples.add(
                new Sample(
                    System.nanoTime(),
                    load.operations.get(),
                    new MemberView(client.status()).bytesToMove())));
    double seconds = (System.nanoTime() - start) / 1e9;
    double rate = (load.operations.get() - operations) / seconds;
    double moved = moved(nodes) - movedBefore;

    Map<String, Long> after = held(client);
    double share = after.values().stream().mapToLong(Long::longValue).average().orElseThrow();
    double deviation =
        after.values().stream()
            .mapToDouble(bytes -> Math.abs(bytes / share - 1))
            .max()
            .orElseThrow();
    double minimum =
        after.keySet().stream()
            .mapToDouble(name -> Math.max(0, share - before.getOrDefault(name, 0L)))
            .sum();
    System.out.printf(
        "result: %d to %d nodes in %.0f s, %.0f MiB moved, %.0f operations/s before and %.0f meanwhile%n",
        before.size(), after.size(), seconds, moved / (1 << 20), baseline, rate);
    missed |= after.size() != nodes || moved == 0;
    report(
        "largest deviation from a node's share, %",
        100 * deviation, "at most 15", deviation <= 0.15);
    report("bytes moved over the minimum", moved / minimum, "at most 1.2", moved <= 1.2 * minimum);
    report(
        "throughput ratio, whole command", rate / baseline, "at least 0.5", rate >= 0.5 * baseline);
    double moving = rateWhileMoving(samples) / baseline;
    report("throughput ratio while blocks move", moving, "at least 0.5", moving >= 0.5);
  }

  private record Sample(long nanos, long operations, long pendingBytes) {}

  /**
   * Returns the operations per second while the pending bytes fall from 95 % to 5 % of their peak.
   */
  private static double rateWhileMoving(List<Sample> samples) {
    long peak = samples.stream().mapToLong(Sample::pendingBytes).max().orElseThrow();
    Sample first = samples.getFirst();
    Sample last = samples.getLast();
    for (int i = 0; i < samples.size() - 1; i++) {
      if (samples.get(i).pendingBytes >= 0.95 * peak) {
        first = samples.get(i);
      }
      if (samples.get(i).pendingBytes > 0.05 * peak) {
        last = samples.get(i + 1);
      }
    }
    return (last.operations - first.operations) * 1e9 / (last.nanos - first.nanos);
  }

  private void loseNode(SandstoreClient client) throws Exception {
    String victim = cluster.names().getLast();
    long bytes = held(client).getOrDefault(victim, 0L);
    cluster.kill(victim);
    await(client, view -> view.names(Member::getOut).contains(victim));
    long start = System.nanoTime();
    Thread.sleep(500); // The primary lists a member as out before it has applied that.
    await(client, view -> view.source().getUnderReplicatedBlocks() == 0);
    double seconds = (System.nanoTime() - start) / 1e9;
    System.out.printf("result: lost one of five nodes, with %d MiB%n", bytes >> 20);
    report("seconds from marking it out to three copies", seconds, "at most 60", seconds <= 60);
  }

  private void report(String name, double value, String target, boolean met) {
    boolean enforced = mebibytes >= SIGNIFICANT_MB;
    String miss = enforced ? ": MISSED" : ": missed, but not enforced at this size";
    System.out.printf("result:   %s: %.2f (target %s)%s%n", name, value, target, met ? "" : miss);
    missed |= enforced && !met;
  }

  private static Map<String, Long> held(SandstoreClient client) throws Exception {
    return await(client, view -> true).members().stream()
        .collect(Collectors.toMap(status -> status.getMember().getName(), MemberStatus::getBytes));
  }

  /** Returns the bytes that the first {@code nodes} nodes have received in moves. */
  private double moved(int nodes) throws IOException, InterruptedException {
    double bytes = 0;
    try (HttpClient http = HttpClient.newHttpClient()) {
      for (String name : cluster.names().stream().limit(nodes).toList()) {
        HttpRequest request =
            HttpRequest.newBuilder(URI.create(cluster.dashboard(name)).resolve("/metrics"))
                .timeout(Duration.ofSeconds(30))
                .build();
        bytes +=
            http.send(request, HttpResponse.BodyHandlers.ofString())
                .body()
                .lines()
                .filter(line -> line.startsWith(MOVED))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
      }
    }
    return bytes;
  }

  private static MemberView await(SandstoreClient client, Predicate<MemberView> done)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    while (true) {
      MemberView view = new MemberView(client.status());
      if (view.hasPrimary() && done.test(view)) {
        return view;
      }
      if (System.nanoTime() - start > LIMIT.toNanos()) {
        throw new IOException("the cluster did not settle: " + view.source());
      }
      Thread.sleep(500);
    }
  }

  private void up(int nodes) throws Exception {
    up(nodes, () -> true);
  }

  private void up(int nodes, Callable<Boolean> sample) throws Exception {
    ProcessBuilder command =
        new ProcessBuilder(
                "bin/sandstore",
                "cluster",
                "up",
                "--dir=" + directory,
                "--profile=" + profile,
                "--nodes=" + nodes)
            .inheritIO();
    command.environment().put("SANDSTORE_OUT_AFTER_S", "30");
    Process process = command.start();
    try {
      long start = System.nanoTime();
      while (!process.waitFor(Duration.ofSeconds(2))
          && System.nanoTime() - start < LIMIT.toNanos()) {
        sample.call();
      }
      if (process.isAlive() || process.exitValue() != 0) {
        throw new IOException(
            "scaling to %d nodes failed; see %s/*/log".formatted(nodes, directory));
      }
    } finally {
      process.destroyForcibly();
    }
  }
}
