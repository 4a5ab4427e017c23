package io.sandstore.client;

import io.sandstore.client.internal.transport.AdminClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChangeDisk;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;

/**
 * Lists and changes the members of a cluster. A node is added by starting it. Thread-safe.
 *
 * <p>A change returns once it is committed. The cluster then carries it out in the background,
 * across failovers and restarts; {@link #list} shows the progress. Every change is idempotent, and
 * a rejected one has no effect. The errors are:
 *
 * <ul>
 *   <li>EPERM: it would lose the quorum or a last replica, or leave fewer than three active nodes;
 *   <li>ENOSPC: the remaining nodes are too small;
 *   <li>ENOENT: there is no such member;
 *   <li>EOPNOTSUPP: the profile or the feature level has a fixed membership;
 *   <li>EACCES: the caller is not an admin.
 * </ul>
 */
public final class ClusterMembers {

  private final AdminClient admin;

  ClusterMembers(AdminClient admin) {
    this.admin = admin;
  }

  /**
   * Returns the members as the primary knows them, or else the most current node that responds.
   *
   * @throws PosixException ETIMEDOUT if no member responds
   */
  public List<MemberStatus> list() throws IOException {
    return admin.status().getNodesList().stream()
        .map(ClusterStatus.Entry::getStatus)
        .filter(node -> node.getMemberStatusesCount() > 0)
        .max(
            Comparator.comparingLong(NodeStatus::getTerm)
                .thenComparing(node -> node.getName().equals(node.getPrimary()))
                .thenComparingLong(NodeStatus::getAppliedIndex))
        .orElseThrow(
            () ->
                new PosixException(Errno.ETIMEDOUT, "no member of release 0.3.0 or later responds"))
        .getMemberStatusesList();
  }

  /**
   * Returns the status of each node with the settings that it was started with. Nodes of releases
   * before 0.4.0 report none, and do not request those of the others. Operators may call this too.
   */
  public ClusterStatus settings() throws IOException {
    return admin.status(StatusRequest.newBuilder().setSettings(true));
  }

  /**
   * Returns the status of each node with its metrics in the Prometheus text format. Nodes up to
   * release 0.5.0 report none. Operators may call this too.
   */
  public ClusterStatus metrics() throws IOException {
    return admin.status(StatusRequest.newBuilder().setMetrics(true));
  }

  /** Starts to move the blocks and votes of these members to the others. They remain members. */
  public void drain(List<String> names) throws IOException {
    admin.changeMembers(request(ChangeMembers.Action.DRAIN, names).build());
  }

  /** Makes draining members active again, and cancels their removal. */
  public void undrain(List<String> names) throws IOException {
    admin.changeMembers(request(ChangeMembers.Action.UNDRAIN, names).build());
  }

  /** Drains these members and then removes them. Stop a node only after {@link #list} omits it. */
  public void remove(List<String> names) throws IOException {
    admin.changeMembers(request(ChangeMembers.Action.REMOVE, names).build());
  }

  /** Like {@link #remove}, but another active member takes over the vote, if there is one. */
  public void replace(String name, String replacement) throws IOException {
    admin.changeMembers(
        request(ChangeMembers.Action.REPLACE, List.of(name)).setReplacement(replacement).build());
  }

  /** Sets the number of voters to 3 or 5. */
  public void setVoters(int voters) throws IOException {
    admin.changeMembers(
        request(ChangeMembers.Action.SET_VOTERS, List.of()).setVoters(voters).build());
  }

  /**
   * Allows the members to convert their data to another profile. Each does so when it restarts with
   * that profile, which it may once {@code NodeStatus.conversion} names it. This cannot be undone.
   * Fails with EINVAL if there is no such conversion, and with ENOSPC if a node lacks memory or
   * disk space for it.
   *
   * @param parts the profile's components, as in {@code SANDSTORE_PROFILE_PARTS}
   * @param memoryAdded skips the check of memory, for nodes whose limit rises with the restart
   */
  public void changeProfile(String name, String parts, boolean memoryAdded) throws IOException {
    admin.changeMembers(
        request(ChangeMembers.Action.CHANGE_PROFILE, List.of())
            .setProfile(name)
            .setProfileParts(parts)
            .setMemoryAdded(memoryAdded)
            .build());
  }

  /**
   * Makes a node use a directory for blocks, or use a failed or drained one again.
   *
   * @param disk {@code [CLASS=]DIR[:SIZE]}, with a path on the node's machine
   * @param replace true to accept an empty directory at the path of a missing or failed disk
   */
  public void addDisk(String node, String disk, boolean replace) throws IOException {
    changeDisk(ChangeDisk.Action.ADD, node, disk, replace);
  }

  /**
   * Starts to move a disk's blocks to the node's other disks, or gives up a missing or failed one.
   *
   * @param disk its path or id
   * @param force true to give it up although the node still lacks blocks
   */
  public void drainDisk(String node, String disk, boolean force) throws IOException {
    changeDisk(ChangeDisk.Action.DRAIN, node, disk, force);
  }

  private void changeDisk(ChangeDisk.Action action, String node, String disk, boolean force)
      throws IOException {
    admin.changeDisk(
        ChangeDisk.newBuilder()
            .setAction(action)
            .setNode(node)
            .setDisk(disk)
            .setForce(force)
            .build());
  }

  private static ChangeMembers.Builder request(ChangeMembers.Action action, List<String> names) {
    return ChangeMembers.newBuilder().setAction(action).addAllNames(names);
  }
}
