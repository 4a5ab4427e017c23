package io.sandstore.chain;

import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.NodeStatus;
import java.util.ArrayList;
import java.util.List;

/**
 * An immutable snapshot of a member, from which other threads route requests and report status.
 *
 * @param abreast the state has all that was in the log when this epoch began
 */
record ChainStatus(
    ChainCore.Role role,
    ChainView view,
    boolean inStep,
    boolean leads,
    boolean clean,
    boolean abreast,
    long readableUntil,
    long commit,
    long last,
    long applied,
    Configuration members,
    List<String> suspected) {

  /** Returns the status of a member whose thread has ended. */
  static ChainStatus stopped(ChainCore core, long applied, Configuration members) {
    return new ChainStatus(
        ChainCore.Role.OUT,
        core.view(),
        false,
        false,
        false,
        false,
        Long.MIN_VALUE,
        core.commit(),
        core.last(),
        applied,
        members,
        List.of());
  }

  /** Returns the role's name, with the term that all logs use for the head. */
  String roleName() {
    return role == ChainCore.Role.HEAD ? CommandLog.PRIMARY : role.name();
  }

  /** Returns the head's name, or an empty string if it is not known. */
  private String head() {
    return view.chain().isEmpty() || role == ChainCore.Role.OUT
        ? ""
        : view.chain().getFirst().name();
  }

  /**
   * @param self the name of this member
   */
  Route commands(String self) {
    if (leads) {
      return new Route.Here();
    }
    String head = head();
    return head.isEmpty() || head.equals(self)
        ? new Route.Nobody("the chain has no head that is in sync")
        : new Route.At(head);
  }

  /** Routes queries in a chain where every member answers them while it holds its leases. */
  Route queries(long nowNanos) {
    if (readableUntil > nowNanos) {
      return new Route.Here();
    }
    String head = head();
    return head.isEmpty() || role != ChainCore.Role.JOINING
        ? new Route.Nobody("this member does not hold leases from the other members")
        : new Route.At(head);
  }

  /**
   * @param trouble the last failure to access the membership record, or an empty string
   */
  CommandLog.Standing standing(long nowNanos, String trouble) {
    return new CommandLog.Standing(
        roleName(),
        view.epoch(),
        last,
        applied,
        members,
        leads && abreast,
        notReady(nowNanos, trouble));
  }

  private List<String> notReady(long nowNanos, String trouble) {
    List<String> reasons = new ArrayList<>();
    if (role == ChainCore.Role.JOINING) {
      reasons.add("joining: not in the chain yet");
    } else if (!inStep) {
      reasons.add("not in sync with the chain yet");
    } else if (readableUntil <= nowNanos) {
      reasons.add(
          "missing leases from other members"
              + (suspected.isEmpty() ? "" : "; unresponsive: ")
              + String.join(", ", suspected));
    }
    if (!trouble.isEmpty() && !reasons.isEmpty()) {
      reasons.add(trouble);
    }
    return reasons;
  }

  void describe(NodeStatus.Builder status) {
    status
        .setRole(roleName())
        .setTerm(view.epoch())
        .setPrimary(head())
        .setGeneration(view.generation())
        .setCommitIndex(commit)
        .setAppliedIndex(applied)
        .setLastIndex(last)
        .addAllMembers(members.getMembersList());
  }
}
