package io.sandstore.node.internal.membership;

import io.sandstore.config.MemberSettings;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.time.Duration;

/** Computes the configurations that take members out of service and back into it. Pure. */
public final class DrainRules {

  /** Active members needed for three replicas and three voters. */
  static final int ACTIVE_MIN = 3;

  static final int REMOVED_MAX = 64;

  private DrainRules() {}

  /** Returns the members with an admin's intent recorded. See {@link DrainCheck} for its safety. */
  static Configuration apply(Configuration before, ChangeMembers request) throws PosixException {
    Configuration members = VoterRules.pinned(before);
    if (request.getAction() == ChangeMembers.Action.SET_VOTERS) {
      return withVoters(members, request.getVoters());
    }
    int namesMax =
        request.getAction() == ChangeMembers.Action.REPLACE ? 1 : Configurations.SLOTS_MAX;
    if (request.getNamesCount() < 1 || request.getNamesCount() > namesMax) {
      throw new PosixException(
          Errno.EINVAL,
          "expected 1 to %d node names, not %d".formatted(namesMax, request.getNamesCount()));
    }
    for (String name : request.getNamesList()) {
      members =
          switch (request.getAction()) {
            case DRAIN -> Configurations.with(members, require(members, name).setDraining(true));
            case UNDRAIN ->
                Configurations.with(members, require(members, name).clearDraining().clearLeaving());
            case REMOVE -> isGone(members, name) ? members : leaving(members, name);
            case REPLACE ->
                isGone(members, name) ? members : replaced(members, name, request.getReplacement());
            case SET_VOTERS, CHANGE_PROFILE, ACTION_UNKNOWN, UNRECOGNIZED ->
                throw new PosixException(
                    Errno.EINVAL, "unknown membership action " + request.getActionValue());
          };
    }
    return members;
  }

  private static Configuration withVoters(Configuration members, int voters) throws PosixException {
    if (voters != VoterRules.FEW && voters != VoterRules.MANY) {
      throw new PosixException(Errno.EINVAL, "the number of voters must be 3 or 5, not " + voters);
    }
    if (voters > members.getVoters() && voters > activeCount(members)) {
      throw new PosixException(
          Errno.EPERM,
          "cannot have %d voters with %d active nodes: add nodes first"
              .formatted(voters, activeCount(members)));
    }
    return members.toBuilder().setVoters(voters).build();
  }

  private static Configuration leaving(Configuration members, String name) throws PosixException {
    return Configurations.with(members, require(members, name).setDraining(true).setLeaving(true));
  }

  private static Configuration replaced(Configuration members, String name, String replacement)
      throws PosixException {
    Member.Builder old = require(members, name);
    Member.Builder successor = require(members, replacement);
    if (name.equals(replacement) || !Configurations.isActive(successor.build())) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot replace %s with %s: choose another active node".formatted(name, replacement));
    }
    if (!old.getStorage() && !old.getLeaving()) {
      successor.setStorage(false); // The log promotes it once it has caught up.
    }
    return leaving(Configurations.with(members, successor), name);
  }

  private static Member.Builder require(Configuration members, String name) throws PosixException {
    if (!MemberSettings.isLabel(name)) {
      throw new PosixException(
          Errno.EINVAL,
          "a node name has at most %d characters and no control characters"
              .formatted(MemberSettings.LABEL_CHARS_MAX));
    }
    return Configurations.byName(members, name)
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.ENOENT,
                    "'%s' is not a member; the members are %s"
                        .formatted(
                            name, members.getMembersList().stream().map(Member::getName).toList())))
        .toBuilder();
  }

  /**
   * Marks members out after a silence, and in again when they have caught up. A member stays in if
   * too few others could take its replicas or form a majority.
   */
  static Configuration marked(MemberControl.Roster roster, Duration outAfter, int replicas) {
    int activeMin = Math.max(replicas, VoterRules.FEW / 2 + 1);
    Configuration members = roster.members();
    for (Member member : roster.members().getMembersList()) {
      MemberControl.Contact contact = roster.contact(member);
      boolean overdue =
          outAfter.isPositive() && !contact.alive() && contact.silence().compareTo(outAfter) >= 0;
      if (member.getOut() && contact.current()) {
        members = Configurations.with(members, member.toBuilder().setOut(false));
      } else if (overdue && (member.getDraining() || activeCount(members) > activeMin)) {
        members = Configurations.with(members, member.toBuilder().setOut(true));
      }
    }
    return members;
  }

  /** Drops a member and records that its identity must not return. */
  static Configuration removed(Configuration members, Member member) {
    Configuration.Builder next = Configurations.without(members, member.getId()).toBuilder();
    next.addRemovedBuilder().setId(member.getId()).setName(member.getName());
    return (next.getRemovedCount() > REMOVED_MAX ? next.removeRemoved(0) : next).build();
  }

  public static boolean wasRemoved(Configuration members, long id) {
    return members.getRemovedList().stream().anyMatch(member -> member.getId() == id);
  }

  private static boolean isGone(Configuration members, String name) {
    return Configurations.byName(members, name).isEmpty()
        && members.getRemovedList().stream().anyMatch(member -> member.getName().equals(name));
  }

  private static long activeCount(Configuration members) {
    return members.getMembersList().stream().filter(Configurations::isActive).count();
  }
}
