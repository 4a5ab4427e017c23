package io.sandstore.node;

import io.sandstore.host.Deadline;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Adopt;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Join;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;

/** Executes requests about the cluster itself: status, bootstrap and membership. Thread-safe. */
final class AdminRequests {

  private final Node node;

  AdminRequests(Node node) {
    this.node = node;
  }

  /** Returns the status of this node, or of all nodes. */
  Reply status(StatusRequest request, Deadline deadline) throws IOException, InterruptedException {
    return Reply.of(
        request.getAll()
            ? Header.newBuilder().setClusterStatus(node.status().ofAll(deadline))
            : Header.newBuilder().setNodeStatus(node.status().ofThis()));
  }

  /** Reports this node's bootstrap state to another node. */
  Reply probe() {
    return Reply.of(Header.newBuilder().setProbeReply(node.founding().probe()));
  }

  /** Makes this node an initial member of a new cluster, durably. */
  void adopt(Adopt request) throws IOException {
    node.founding().adopt(request);
  }

  /** Abandons the unresponsive nodes and bootstraps a new cluster with the remaining ones. */
  void bootstrapAgain() throws PosixException {
    node.founding().beginAnew();
  }

  /** Raises the feature level now and returns it. */
  Reply finalizeUpgrade(Deadline deadline) throws IOException, InterruptedException {
    int level = node.serving().level().raiseNow(deadline);
    return Reply.of(Header.newBuilder().setOutcome(Outcome.newBuilder().setValue(level)));
  }

  /** Hands the primary role to the named node, or to any node if the name is empty. */
  void transferPrimary(String to, Deadline deadline) throws IOException, InterruptedException {
    node.serving().log().stepAside(to, deadline);
  }

  /**
   * Adds a node to the log's members, forwarding the request to the primary at most once.
   *
   * @throws PosixException EINVAL if discovery does not list the node, MISMATCH if its release is
   *     too old for the cluster's feature level
   */
  void join(Join join, Deadline deadline) throws IOException, InterruptedException {
    CommandLog commands = node.serving().log();
    if (!node.discovery().addresses().containsKey(join.getName()) || join.getMemberId() == 0) {
      throw new PosixException(
          Errno.EINVAL, "'" + join.getName() + "' is not a configured node of this cluster");
    }
    int level = node.serving().namespace().level().number();
    if (join.getKnownLevel() < level) {
      throw new PosixException(
          Errno.MISMATCH, FeatureLevel.tooOld(join.getName(), join.getKnownLevel(), level));
    }
    if (commands.commands() instanceof Route.At(String name) && !join.getForwarded()) {
      Header.Builder forward = Header.newBuilder().setJoin(join.toBuilder().setForwarded(true));
      node.serving().router().peer(name).call(forward, deadline).close();
      return;
    }
    commands.join(join.getName(), join.getMemberId(), deadline);
  }
}
