package io.sandstore.trees.check;

import io.sandstore.client.internal.io.RangeReader;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.CheckNode;
import io.sandstore.wire.CheckNodeReply;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Header;
import io.sandstore.wire.Inspect;
import io.sandstore.wire.Inspected;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Sends the requests of one check, and gives up on nodes that keep failing. Not thread-safe. */
final class Nodes {
  private static final Duration RETRY_TIME = Duration.ofSeconds(10);
  private static final Duration PAUSE = Duration.ofMillis(50);

  /** Why each node that gets no further request could not be checked. */
  final SortedMap<String, String> failed = new TreeMap<>();

  final Host host;
  private final ClusterClient cluster;
  private final MetadataClient metadata;

  Nodes(Host host, ClusterClient cluster, MetadataClient metadata) {
    this.host = host;
    this.cluster = cluster;
    this.metadata = metadata;
  }

  /** Returns the time until which to wait for a node that is behind the others. */
  Deadline patience() {
    return cluster.deadline();
  }

  void pause() throws IOException {
    Waits.sleep(host.clock(), PAUSE);
  }

  /** Reads the cluster's current metadata. */
  Inspected inspect(Inspect.Builder op) throws IOException {
    return metadata.query(Query.newBuilder().setInspect(op)).getInspected();
  }

  /** Reads an extent as a program would, and throws if that fails. */
  void read(Extent extent) throws IOException {
    ReadBlock range =
        RangeReader.range(extent, extent.getOffset(), extent.getOffset() + extent.getLength());
    Waits.interruptibly(
            () -> cluster.fetchFromCluster(range, extent.getHoldersList(), cluster.deadline()))
        .close();
  }

  CheckNodeReply callAny(CheckNode.Builder request) throws IOException {
    return cluster.call(Header.newBuilder().setCheckNode(request)).getCheckNodeReply();
  }

  /** Calls nodes concurrently, and returns the replies of those that have not failed. */
  SortedMap<String, CheckNodeReply> call(
      Collection<String> names, Function<String, CheckNode.Builder> requests) throws IOException {
    Map<String, CompletableFuture<CheckNodeReply>> calls = new TreeMap<>();
    for (String name : names) {
      if (!failed.containsKey(name)) {
        CheckNode.Builder request = requests.apply(name).setNode(name);
        calls.put(name, Waits.start(host, "check " + name, () -> callWithRetries(request)));
      }
    }
    SortedMap<String, CheckNodeReply> replies = new TreeMap<>();
    Duration limit = cluster.timeout().multipliedBy(3);
    for (var call : calls.entrySet()) {
      CheckNodeReply reply =
          Waits.interruptibly(() -> Waits.result(host.clock(), call.getValue(), limit))
              .orElse(failure("timed out"));
      if (reply.getFailure().isEmpty()) {
        replies.put(call.getKey(), reply);
      } else {
        failed.put(call.getKey(), reply.getFailure());
      }
    }
    return replies;
  }

  private CheckNodeReply callWithRetries(CheckNode.Builder request) throws InterruptedException {
    Deadline retries = host.clock().deadline(patience().leftAtMost(RETRY_TIME));
    while (true) {
      CheckNodeReply reply;
      try {
        reply = callAny(request);
      } catch (IOException e) {
        reply = failure(Failures.describe(e));
      }
      if (reply.getFailure().isEmpty() || retries.passed()) {
        return reply;
      }
      host.clock().sleep(PAUSE.multipliedBy(10));
    }
  }

  private static CheckNodeReply failure(String reason) {
    return CheckNodeReply.newBuilder().setFailure(reason).build();
  }
}
