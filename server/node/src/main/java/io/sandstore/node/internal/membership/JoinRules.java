package io.sandstore.node.internal.membership;

import io.sandstore.config.MemberSettings;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Join;
import io.sandstore.wire.Member;
import java.util.Optional;
import java.util.stream.Stream;

/** Computes the configurations that admit a node and record its description. Pure. */
final class JoinRules {

  /** Leaves slots for successors while the bits of former members are being cleared. */
  static final int MEMBERS_MAX = Configurations.SLOTS_MAX - 4;

  private JoinRules() {}

  /** Rejects a request whose fields must not enter the configuration. */
  static void check(Join join) throws PosixException {
    Member node = join.getDescription();
    if (join.getMemberId() == 0
        || join.getName().isEmpty()
        || !Stream.of(join.getName(), node.getZone(), node.getHost())
            .allMatch(MemberSettings::isLabel)
        || !(node.getAddress().isEmpty() || Addresses.isValid(node.getAddress()))
        || node.getWeight() < 0
        || node.getWeight() > MemberSettings.WEIGHT_MAX) {
      throw new PosixException(
          Errno.EINVAL, "the node's id, name, address, zone, host or weight is invalid");
    }
  }

  /**
   * Adds a node as a learner, in place of its name's former member if there is one.
   *
   * @param slotsInUse the bits that are set in any block's holder mask
   */
  static Configuration admit(MemberControl.Roster roster, Join join, long slotsInUse)
      throws PosixException {
    Configuration members = VoterRules.pinned(roster.members());
    Optional<Member> former = Configurations.byName(members, join.getName());
    if (former.isPresent() && former.get().getId() == join.getMemberId()) {
      return Configurations.with(members, described(former.get(), join.getDescription()));
    }
    if (join.getUpdate()
        || DrainRules.wasRemoved(members, join.getMemberId())
        || Configurations.byId(members, join.getMemberId()).isPresent()) {
      throw new PosixException(
          Errno.MISMATCH, join.getName() + " can join only under a new identity");
    }
    int slot = freeSlot(members, slotsInUse);
    Member.Builder added =
        described(Member.getDefaultInstance(), join.getDescription())
            .setId(join.getMemberId())
            .setName(join.getName())
            .setSlot(slot)
            .setLearner(true);
    if (former.isPresent()) {
      if (roster.contact(former.get()).alive()) {
        throw new PosixException(
            Errno.EAGAIN, join.getName() + " is still running under another identity");
      }
      added.setDraining(former.get().getDraining()).setLeaving(former.get().getLeaving());
      members = DrainRules.removed(members, former.get());
    } else if (members.getMembersCount() >= MEMBERS_MAX) {
      throw new PosixException(Errno.ENOSPC, "a cluster has at most " + MEMBERS_MAX + " members");
    }
    Configuration asStorage = members.toBuilder().addMembers(added.setStorage(true)).build();
    added.setStorage(added.getDraining() || !VoterRules.hasVacancy(asStorage));
    return members.toBuilder().addMembers(added).setNextSlot(slot + 1).build();
  }

  private static int freeSlot(Configuration members, long slotsInUse) throws PosixException {
    long taken = slotsInUse | Configurations.slots(members.getMembersList());
    for (int i = 0; i < Configurations.SLOTS_MAX; i++) {
      int slot = (members.getNextSlot() + i) % Configurations.SLOTS_MAX;
      if ((taken & (1L << slot)) == 0) {
        return slot;
      }
    }
    throw new PosixException(Errno.EAGAIN, "blocks still refer to the slots of all former members");
  }

  /**
   * Returns a member with a new description. A weight within a tenth of the old one is ignored,
   * because the size of some file systems fluctuates and every change moves blocks.
   */
  static Member.Builder described(Member member, Member description) {
    boolean similar =
        Math.abs(description.getWeight() - member.getWeight()) <= member.getWeight() / 10;
    return member.toBuilder()
        .setAddress(description.getAddress())
        .setZone(description.getZone())
        .setHost(description.getHost())
        .setWeight(similar ? member.getWeight() : description.getWeight());
  }
}
