package io.sandstore.devcluster;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Header;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Runs the smoke test on one node in each of its roles. A first run through another primary shows
 * which failures are not this node's: an update may bring the fix for a fault of the others.
 */
public final class NodeSmoke {

  /** Small, because the workstation may be on a slow link. */
  private static final int BLOCK_BYTES = 256 << 10;

  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final Duration PROBE_LIMIT = Duration.ofSeconds(2);

  /** For a Service to stop sending new connections to the previous primary. */
  private static final Duration ENTRY_LAG = Duration.ofSeconds(1);

  private static final int ATTEMPTS = 3;

  private final SandstoreClient client;
  private final Host host;
  private final Clock clock;
  private final Duration timeout;
  private final List<String> seeds;
  private final String name;
  private final Consumer<String> lines;
  private final String directory = "/smoke-" + Long.toHexString(System.nanoTime());
  private final List<String> directories = new ArrayList<>();
  private boolean passed = true;

  /**
   * @param lines receives each result, which starts with PASS, FAIL, SKIP or NOTE
   */
  public NodeSmoke(SandstoreClient client, String seeds, String name, Consumer<String> lines) {
    this.client = client;
    this.host = client.parts().host();
    this.clock = host.clock();
    this.timeout = client.parts().cluster().timeout();
    this.seeds = ClientConfig.of(seeds).seeds();
    this.name = name;
    this.lines = lines;
  }

  /** Reports a line for each role, and returns false if the node failed in one. */
  public boolean run() throws IOException, InterruptedException {
    NodeStatus before = status(name);
    if (before.getMembersCount() < 2) {
      throw new IllegalArgumentException(name + " is the only node: omit --node");
    }
    try {
      check(before);
    } finally {
      directories.forEach(this::remove);
    }
    return passed;
  }

  private void check(NodeStatus before) throws IOException, InterruptedException {
    boolean canLead =
        before.getMembersList().stream()
            .anyMatch(member -> member.getName().equals(name) && !member.getLearner());
    String other = movePrimary("", primary -> !primary.equals(name));
    Smoke baseline;
    Optional<String> faultOfOthers;
    try (SandstoreClient direct = connect(other)) {
      baseline = smoke(direct);
      faultOfOthers = failure(baseline);
    }
    String shortage =
        faultOfOthers
            .filter(text -> text.contains("ENOSPC") || text.contains("EDQUOT"))
            .orElse(before.getDiskShortage());
    if (!shortage.isEmpty()) {
      lines.accept("SKIP  %s: no space for the test: %s".formatted(name, shortage));
      return;
    }
    faultOfOthers.ifPresent(text -> lines.accept("NOTE  %s fails: %s".formatted(other, text)));
    if (canLead) {
      checkAsPrimaryAndEntry(other, faultOfOthers.isEmpty());
    } else {
      lines.accept("SKIP  %s as the primary: it does not vote".formatted(name));
    }
    if (passed && faultOfOthers.isEmpty()) {
      report("as a replica", replicaFailure(before, baseline.largeFile()));
    }
  }

  /** One client serves both runs: a Service leads new connections only to the primary. */
  private void checkAsPrimaryAndEntry(String other, boolean othersWork)
      throws IOException, InterruptedException {
    movePrimary(name, name::equals);
    try (SandstoreClient direct = connect(name)) {
      try {
        report("as the primary", failureAsPrimary(direct));
      } finally {
        movePrimary(other, primary -> !primary.equals(name));
      }
      if (passed && othersWork) {
        report("as a follower", failure(smoke(direct)));
      }
    }
  }

  private Optional<String> failureAsPrimary(SandstoreClient direct)
      throws IOException, InterruptedException {
    for (int i = 0; i < ATTEMPTS; i++) {
      movePrimary(name, name::equals);
      long term = status(name).getTerm();
      Optional<String> failure = failure(smoke(direct));
      NodeStatus after = status(name);
      if (failure.isPresent() || (after.getTerm() == term && after.getPrimary().equals(name))) {
        return failure;
      }
    }
    return Optional.of("it lost that role in each of " + ATTEMPTS + " runs");
  }

  /** Other replicas hide a node that cannot store blocks, or stores wrong bytes. */
  private Optional<String> replicaFailure(NodeStatus before, String file)
      throws IOException, InterruptedException {
    Deadline deadline = clock.deadline(timeout);
    while (before.getReplicas() >= before.getMembersCount() && !holdsAllOf(file)) {
      if (deadline.passed()) {
        return Optional.of(
            "it does not store the blocks of a new file. " + status(name).getDegraded());
      }
      clock.sleep(PAUSE);
    }
    long corrupt = status(name).getCorruptFound() - before.getCorruptFound();
    return corrupt > 0 ? Optional.of("it found corrupt blocks: " + corrupt) : Optional.empty();
  }

  private boolean holdsAllOf(String file) throws IOException {
    List<Extent> extents = new ArrayList<>();
    new Diagnostics(client).extents(file, extents::add);
    return extents.stream()
        .map(Extent::getHoldersList)
        .allMatch(holders -> holders.isEmpty() || holders.contains(name));
  }

  private Smoke smoke(SandstoreClient direct) {
    directories.add(directory + "-" + directories.size());
    return new Smoke(direct, directories.getLast(), BLOCK_BYTES, _ -> {});
  }

  private static Optional<String> failure(Smoke smoke) {
    return smoke.firstFailure().map(step -> step.name() + ": " + step.failure());
  }

  private void report(String role, Optional<String> failure) {
    passed &= failure.isEmpty();
    lines.accept(
        failure
            .map(text -> "FAIL  %s %s: %s".formatted(name, role, text.strip()))
            .orElse("PASS  %s %s".formatted(name, role)));
  }

  private void remove(String path) {
    try {
      var _ = TreeRemoval.remove(client, path, Undo.Mode.NO_SNAPSHOT);
    } catch (IOException e) {
      if (!(e instanceof PosixException posix && posix.errno() == Errno.ENOENT)) {
        lines.accept("NOTE  cannot remove %s: %s".formatted(path, ErrorText.of(e)));
      }
    }
  }

  /**
   * Returns the primary once it is acceptable.
   *
   * @param successor a name, or "" for any node
   */
  private String movePrimary(String successor, Predicate<String> acceptable)
      throws IOException, InterruptedException {
    Deadline deadline = clock.deadline(timeout);
    String cause = "the cluster has no primary";
    for (int turn = 0; !deadline.passed(); turn++) {
      ClusterStatus cluster = client.status();
      Optional<String> primary = primary(cluster);
      if (primary.filter(acceptable).isPresent()) {
        return primary.get();
      }
      if (primary.isPresent()) {
        cause = "it is still " + primary.get();
        try {
          client.askToStepAside(address(cluster, primary.get(), turn), successor);
        } catch (IOException e) {
          cause = ErrorText.of(e);
        }
      }
      clock.sleep(PAUSE);
    }
    throw new IOException(
        "cannot move the primary %s %s: %s"
            .formatted(successor.equals(name) ? "to" : "away from", name, cause));
  }

  private static Optional<String> primary(ClusterStatus cluster) {
    return cluster.getNodesList().stream()
        .map(ClusterStatus.Entry::getStatus)
        .filter(node -> node.getReady() && node.getName().equals(node.getPrimary()))
        .map(NodeStatus::getName)
        .findFirst();
  }

  /** Returns a client that sends all its requests to one node. */
  private SandstoreClient connect(String node) throws IOException, InterruptedException {
    ClusterStatus cluster = client.status();
    Deadline deadline = clock.deadline(timeout);
    for (int turn = 0; !deadline.passed(); turn++) {
      ClientConfig config = ClientConfig.of(address(cluster, node, turn)).withSeedsOnly();
      SandstoreClient direct =
          new SandstoreClient(host, config.withTimeout(timeout).withBlockBytes(BLOCK_BYTES));
      if (isAt(direct, node)) {
        clock.sleep(turn == 0 ? Duration.ZERO : ENTRY_LAG);
        return direct;
      }
      direct.close();
      clock.sleep(PAUSE);
    }
    throw new IOException("cannot reach %s through %s".formatted(node, String.join(",", seeds)));
  }

  private boolean isAt(SandstoreClient direct, String node) throws InterruptedException {
    Header.Builder request = Header.newBuilder().setStatusRequest(StatusRequest.newBuilder());
    try {
      Header response = direct.parts().cluster().call(request, clock.deadline(PROBE_LIMIT));
      return response.getNodeStatus().getName().equals(node);
    } catch (IOException _) {
      return false;
    }
  }

  /** Returns in turn the seeds and the node's own address, which may be internal to a cluster. */
  private String address(ClusterStatus cluster, String node, int turn) {
    Stream<String> own =
        cluster.getNodesList().stream()
            .filter(entry -> entry.getName().equals(node))
            .map(ClusterStatus.Entry::getAddress);
    List<String> all = Stream.concat(seeds.stream(), own).distinct().toList();
    return all.get(turn % all.size());
  }

  private NodeStatus status(String node) throws IOException {
    List<ClusterStatus.Entry> nodes = client.status().getNodesList();
    for (ClusterStatus.Entry entry : nodes) {
      if (entry.getName().equals(node) && entry.hasStatus()) {
        return entry.getStatus();
      }
    }
    List<String> responding =
        nodes.stream()
            .filter(ClusterStatus.Entry::hasStatus)
            .map(ClusterStatus.Entry::getName)
            .toList();
    throw new IOException("no node %s responds; those that do: %s".formatted(node, responding));
  }
}
