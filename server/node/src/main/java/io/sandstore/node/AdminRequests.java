package io.sandstore.node;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.MemberControl;
import io.sandstore.replication.Route;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Adopt;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Join;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Probe;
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
  Reply probe(Probe request) {
    boolean removed =
        request.getMemberId() != 0
            && node.parts()
                .filter(
                    parts ->
                        DrainRules.wasRemoved(
                            parts.namespace().configuration(), request.getMemberId()))
                .isPresent();
    return Reply.of(
        Header.newBuilder().setProbeReply(node.founding().probe().toBuilder().setRemoved(removed)));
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
    if (node.book().isStorage(to)) {
      throw new PosixException(
          Errno.EINVAL, to + " is a storage node: only a voter can be the primary");
    }
    node.serving().log().stepAside(to, deadline);
  }

  /**
   * Adds a node to the log's members, forwarding the request to the primary at most once.
   *
   * @throws PosixException EINVAL if the node has no known address, EOPNOTSUPP if the membership is
   *     fixed, MISMATCH if its release is too old for the cluster's feature level
   */
  void join(Join join, Deadline deadline) throws IOException, InterruptedException {
    CommandLog commands = node.serving().log();
    boolean listed = node.discovery().addresses().containsKey(join.getName());
    if ((!listed && join.getDescription().getAddress().isEmpty()) || join.getMemberId() == 0) {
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
    if (node.profile().isResizable()) {
      commands.readBarrier(deadline); // The level may have risen in entries not applied yet.
    }
    if (listed && !node.isResizable() && !join.getUpdate()) {
      commands.join(join.getName(), join.getMemberId(), deadline);
      return;
    }
    JoinRules.check(join);
    if (!join.getUpdate()) {
      checkDiscovery(join, deadline);
    }
    long slotsInUse = node.serving().namespace().census().slotsInUse();
    control().change(roster -> JoinRules.admit(roster, join, slotsInUse), deadline);
  }

  /** Rejects a node that asks to join under another name than that of its certificate. */
  static void requireOwnName(Caller caller, Join join) throws PosixException {
    if (!join.getForwarded() && !join.getName().equals(caller.name())) {
      throw new PosixException(Errno.EINVAL, caller.who() + " can join only under its own name");
    }
  }

  private void checkDiscovery(Join join, Deadline deadline)
      throws PosixException, InterruptedException {
    if (node.bootstrapsAlone()) {
      throw new PosixException(
          Errno.EPERM,
          node.config().name()
              + " lists only itself, and would bootstrap a second cluster if it lost its disk:"
              + " restart it with three nodes in SANDSTORE_MEMBERS or SANDSTORE_NODES");
    }
    String listed = node.discovery().addresses().get(join.getName());
    if (listed != null
        && !listed.equals(join.getDescription().getAddress())
        && !isReachable(join, deadline)) {
      throw new PosixException(
          Errno.EAGAIN,
          "%s does not respond at its listed address %s: update the list, or use a new name"
              .formatted(join.getName(), listed));
    }
  }

  private boolean isReachable(Join join, Deadline deadline) throws InterruptedException {
    Header.Builder probe = Header.newBuilder().setProbe(Probe.getDefaultInstance());
    try (Frame response = node.peers().get(join.getName()).call(probe, deadline)) {
      return response.header().getProbeReply().getMemberId() == join.getMemberId();
    } catch (IOException e) {
      return false;
    }
  }

  /** Commits an admin's change, forwarding the request to the primary at most once. */
  void changeMembers(ChangeMembers request, Deadline deadline)
      throws IOException, InterruptedException {
    Node.Parts parts = node.serving();
    try {
      if (parts.log().commands() instanceof Route.At(String name) && !request.getForwarded()) {
        node.peers()
            .get(name)
            .call(
                Header.newBuilder().setChangeMembers(request.toBuilder().setForwarded(true)),
                deadline)
            .close();
        return;
      }
      parts.log().readBarrier(deadline);
      MemberControl control = control();
      DrainCheck check =
          new DrainCheck(
              StatusReport.responses(node.status().ofAll(deadline)), parts.namespace().census());
      int replicas = parts.blocks().replicas(DrainRules.ACTIVE_MIN);
      control.change(
          roster -> {
            Configuration next = DrainRules.apply(roster.members(), request);
            check.verify(roster.members(), next, replicas);
            return next;
          },
          deadline);
    } catch (PosixException e) {
      throw e;
    } catch (IOException e) {
      throw new PosixException(
          Errno.EAGAIN, "the primary did not confirm the change: " + e.getMessage());
    }
  }

  private MemberControl control() throws PosixException {
    if (!node.profile().isResizable()) {
      throw new PosixException(
          Errno.EOPNOTSUPP, "profile " + node.profile().name() + " has a fixed membership");
    }
    if (!node.isResizable()) {
      throw new PosixException(
          Errno.EOPNOTSUPP,
          "changing the members needs feature level %d, but the cluster is at %d: finish the upgrade first"
              .formatted(
                  FeatureLevel.RELEASE_0_3.number(), node.serving().namespace().level().number()));
    }
    return node.serving().log().memberControl().orElseThrow();
  }
}
