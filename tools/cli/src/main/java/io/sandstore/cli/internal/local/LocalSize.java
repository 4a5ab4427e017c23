package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.admin.MembershipProgress;
import io.sandstore.cli.internal.admin.ScalePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The size options of {@code cluster up}, and the steps that apply them. */
final class LocalSize {

  private static final int FOUNDERS = 3;
  private static final Duration RESPONSE = Duration.ofSeconds(60);

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description =
          "grow the cluster, or drain nodes and shrink it, to 3 to 9 nodes (default: unchanged, at first 3)")
  @Nullable Integer nodes;

  @Option(
      names = "--voters",
      paramLabel = "N",
      description = "number of nodes that vote, 3 or 5 (default: unchanged, at first 3)")
  @Nullable Integer voters;

  @Option(
      names = "--disks",
      paramLabel = "LIST",
      description =
          "disks of each node: a number, or a list of CLASS, [CLASS=]/DIR (for /DIR/NODE) and CLASS=data, such as ssd=data,hdd (default: unchanged, at first none)")
  String disks = "";

  /** Rejects a list of disks before any node is started. */
  void validateDisks(LocalCluster cluster, Profile profile) {
    var _ = cluster.withDisks(disks);
    if (!disks.isEmpty() && !profile.survivesRestart()) {
      throw new IllegalArgumentException(
          "profile '%s' stores nothing on disks: omit --disks".formatted(profile.name()));
    }
  }

  /** Returns the cluster with the requested disks, or else its last ones, and records them. */
  LocalCluster withDisks(LocalCluster cluster) throws IOException {
    StartSettings last = new StartSettings(cluster.directory());
    if (!disks.isEmpty() && !disks.equals(last.disks())) {
      if (cluster.isRunning()) {
        throw new IllegalArgumentException(
            "cannot apply --disks to running nodes: stop them first (sandstore cluster down), or use 'sandstore disk add'");
      }
      last.recordDisks(disks);
    }
    return cluster.withDisks(last.disks());
  }

  private int wanted(LocalCluster cluster) {
    return nodes == null ? cluster.names().size() : nodes;
  }

  /** Rejects a size before any node is started. */
  void validate(LocalCluster cluster, Profile profile) {
    ScalePlan.validate(wanted(cluster), LocalCluster.NODES_MAX, voters);
    if (nodes != null && nodes > FOUNDERS && !profile.isResizable()) {
      throw new IllegalArgumentException(
          "profile '%s' has three fixed members: --nodes needs a Raft profile"
              .formatted(profile.name()));
    }
  }

  /** Starts the nodes that the cluster has, and returns the primary. */
  String start(LocalCluster cluster) throws IOException, InterruptedException {
    if (cluster.names().size() > FOUNDERS) {
      for (String name : cluster.names().stream().limit(wanted(cluster)).toList()) {
        if (!cluster.isAddressInUse(name)) {
          cluster.stop(name); // A removed node closes its port, and joins again after a restart.
        }
      }
    }
    cluster.startAll();
    return cluster.awaitPrimary(FOUNDERS, RESPONSE);
  }

  /** Brings a running cluster to the requested size, and returns the primary. */
  String apply(LocalCluster cluster, String primary) throws IOException, InterruptedException {
    int size = wanted(cluster);
    if (size == FOUNDERS && cluster.names().size() == FOUNDERS) {
      return primary;
    }
    try (SandstoreClient client = cluster.client()) {
      MembershipProgress progress =
          new MembershipProgress(client, Duration.ofSeconds(MembershipProgress.STALL_SECONDS));
      if (nodes == null && voters == null) {
        progress.awaitReady();
        return primary;
      }
      ScalePlan plan = ScalePlan.of(progress.current(RESPONSE), size, voters);
      cluster.grow(size);
      plan.apply(client, progress);
      List<String> surplus =
          cluster.names().stream().filter(name -> !plan.kept().contains(name)).toList();
      for (String name : surplus) {
        cluster.stop(name);
      }
      // A node of an interrupted run may have joined after the plan was made.
      ScalePlan.of(progress.current(RESPONSE), size, null).shrink(client, progress);
      Optional<String> loss = MembershipProgress.lossWarning(progress.current(RESPONSE), surplus);
      if (loss.isPresent()) {
        throw new PosixException(
            Errno.EIO, "the directories of the removed nodes were not deleted: " + loss.get());
      }
      for (String name : surplus.reversed()) {
        cluster.discard(name);
      }
    }
    return cluster.awaitPrimary(size, RESPONSE);
  }
}
