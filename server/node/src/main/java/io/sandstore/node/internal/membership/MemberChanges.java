package io.sandstore.node.internal.membership;

import io.sandstore.config.NodeConfig;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.Discovery;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.replication.Route;
import io.sandstore.replication.Views;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Join;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Probe;
import java.io.IOException;
import java.util.List;

/** Executes joins and an admin's changes of the members. Thread-safe. */
public record MemberChanges(
    NodeConfig config,
    Discovery discovery,
    Views views,
    Peers peers,
    CommandLog commands,
    Namespace namespace,
    BlockPlane blocks,
    StatusPoll<List<NodeStatus>> allNodes) {

  /** Returns true if the profile allows nodes to come and go. */
  public boolean isResizable() {
    return config.profile().isResizable();
  }

  /**
   * Adds a node to the log's members, forwarding the request to the primary at most once.
   *
   * @throws PosixException EINVAL if the node has no known address, EOPNOTSUPP if the membership is
   *     fixed, MISMATCH if its release is too old for the cluster's feature level
   */
  public void join(Join join, Deadline deadline) throws IOException, InterruptedException {
    boolean listed = discovery.addresses().containsKey(join.getName());
    if ((!listed && join.getDescription().getAddress().isEmpty()) || join.getMemberId() == 0) {
      throw new PosixException(
          Errno.EINVAL, "'" + join.getName() + "' is not a configured node of this cluster");
    }
    int level = namespace.level().number();
    if (join.getKnownLevel() < level) {
      throw new PosixException(
          Errno.MISMATCH, FeatureLevel.tooOld(join.getName(), join.getKnownLevel(), level));
    }
    if (commands.commands() instanceof Route.At(String name) && !join.getForwarded()) {
      Header.Builder forward = Header.newBuilder().setJoin(join.toBuilder().setForwarded(true));
      peers.call(name, forward, deadline);
      return;
    }
    if (isResizable()) {
      commands.readBarrier(deadline); // The census below must be current.
    }
    if (listed && !isResizable() && !join.getUpdate()) {
      commands.join(join.getName(), join.getMemberId(), deadline);
      return;
    }
    JoinRules.check(join);
    if (!join.getUpdate()) {
      checkDiscovery(join, deadline);
    }
    long slotsInUse = namespace.census().slotsInUse();
    control().change(roster -> JoinRules.admit(roster, join, slotsInUse), deadline);
  }

  /** Hands the primary role to the named node, or to any node if the name is empty. */
  public void transferPrimary(String to, Deadline deadline)
      throws IOException, InterruptedException {
    Configuration members = commands.standing().members();
    if (Configurations.byName(members, to).filter(Member::getStorage).isPresent()) {
      throw new PosixException(
          Errno.EINVAL, to + " is a storage node: only a voter can be the primary");
    }
    commands.stepAside(to, deadline);
  }

  /** Rejects a node that asks to join under another name than that of its certificate. */
  public static void requireOwnName(Caller caller, Join join) throws PosixException {
    if (!join.getForwarded() && !join.getName().equals(caller.name())) {
      throw new PosixException(Errno.EINVAL, caller.who() + " can join only under its own name");
    }
  }

  private void checkDiscovery(Join join, Deadline deadline)
      throws PosixException, InterruptedException {
    if (discovery.expected() == 1
        && discovery.addresses().containsKey(config.name())
        && views.lacks().isPresent()) {
      throw new PosixException(
          Errno.EPERM,
          config.name()
              + " lists only itself, and would bootstrap a second cluster if it lost its disk:"
              + " restart it with three nodes in SANDSTORE_MEMBERS or SANDSTORE_NODES");
    }
    String listed = discovery.addresses().get(join.getName());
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
    try {
      return peers.call(join.getName(), probe, deadline).getProbeReply().getMemberId()
          == join.getMemberId();
    } catch (IOException e) {
      return false;
    }
  }

  /** Commits an admin's change, forwarding the request to the primary at most once. */
  public void changeMembers(ChangeMembers request, Deadline deadline)
      throws IOException, InterruptedException {
    try {
      if (commands.commands() instanceof Route.At(String name) && !request.getForwarded()) {
        peers.call(
            name,
            Header.newBuilder().setChangeMembers(request.toBuilder().setForwarded(true)),
            deadline);
        return;
      }
      commands.readBarrier(deadline);
      MemberControl control = control();
      if (request.getAction() == ChangeMembers.Action.CHANGE_PROFILE) {
        ProfileRules rules = new ProfileRules(config.profile(), allNodes.get(deadline));
        control.change(roster -> rules.apply(roster.members(), request), deadline);
        return;
      }
      DrainCheck check = new DrainCheck(allNodes.get(deadline), namespace.census());
      int replicas = blocks.replicas(DrainRules.ACTIVE_MIN);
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
    if (!isResizable()) {
      throw new PosixException(
          Errno.EOPNOTSUPP, "profile " + config.profile().name() + " has a fixed membership");
    }
    return commands.memberControl().orElseThrow();
  }
}
