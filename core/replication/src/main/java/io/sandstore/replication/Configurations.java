package io.sandstore.replication;

import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Changes of members, one at a time. */
public final class Configurations {

  /** Bits in a block's holder mask. */
  public static final int SLOTS_MAX = 64;

  private Configurations() {}

  public static Optional<Member> byName(Configuration configuration, String name) {
    return find(configuration, member -> member.getName().equals(name));
  }

  public static Optional<Member> byId(Configuration configuration, long id) {
    return find(configuration, member -> member.getId() == id);
  }

  private static Optional<Member> find(Configuration configuration, Predicate<Member> wanted) {
    for (Member member : configuration.getMembersList()) {
      if (wanted.test(member)) {
        return Optional.of(member);
      }
    }
    return Optional.empty();
  }

  /** Returns true if a member may receive new blocks: it is neither draining nor out. */
  public static boolean isActive(Member member) {
    return !member.getDraining() && !member.getOut();
  }

  /** Returns true for a learner that becomes a voter as soon as it has caught up. */
  public static boolean isCatchingUp(Member member) {
    return member.getLearner() && !member.getStorage();
  }

  /** Returns {@code voter}, {@code storage}, or {@code learner} for a future voter. */
  public static String role(Member member) {
    if (member.getStorage()) {
      return "storage";
    }
    return member.getLearner() ? "learner" : "voter";
  }

  /** Returns {@code active}, {@code draining} or {@code out}. The last takes precedence. */
  public static String state(Member member) {
    if (member.getOut()) {
      return "out";
    }
    return member.getDraining() ? "draining" : "active";
  }

  /** Returns the members with the one of this id replaced. */
  public static Configuration with(Configuration configuration, Member.Builder changed) {
    Configuration.Builder next = configuration.toBuilder().clearMembers();
    for (Member member : configuration.getMembersList()) {
      next.addMembers(member.getId() == changed.getId() ? changed.build() : member);
    }
    return next.build();
  }

  /** Returns the mask of these members' slots. */
  public static long slots(List<Member> members) {
    return members.stream().mapToLong(member -> 1L << member.getSlot()).reduce(0, (a, b) -> a | b);
  }

  /** The members but one. */
  public static Configuration without(Configuration configuration, long id) {
    List<Member> rest =
        configuration.getMembersList().stream().filter(member -> member.getId() != id).toList();
    return configuration.toBuilder().clearMembers().addAllMembers(rest).build();
  }

  /** The members of a new cluster. */
  public static Configuration founders(List<Member> members) {
    Configuration.Builder founders = Configuration.newBuilder();
    for (Member member : members) {
      founders.addMembers(member.toBuilder().setSlot(founders.getMembersCount()));
    }
    return founders.setNextSlot(members.size()).build();
  }

  /** Adds a learner in the slot that has been free the longest. */
  public static Configuration withLearner(Configuration configuration, long id, String name) {
    if (configuration.getMembersCount() >= SLOTS_MAX) {
      throw new IllegalArgumentException("a cluster has at most " + SLOTS_MAX + " members");
    }
    int slot = configuration.getNextSlot() % SLOTS_MAX;
    while (taken(configuration, slot)) {
      slot = (slot + 1) % SLOTS_MAX;
    }
    return configuration.toBuilder()
        .setNextSlot(slot + 1)
        .addMembers(
            Member.newBuilder().setId(id).setName(name).setLearner(true).setSlot(slot).build())
        .build();
  }

  private static boolean taken(Configuration configuration, int slot) {
    return find(configuration, member -> member.getSlot() == slot).isPresent();
  }

  /** Makes a learner a voter. */
  public static Configuration promoted(Configuration configuration, long id) {
    return byId(configuration, id)
        .map(member -> with(configuration, member.toBuilder().setLearner(false)))
        .orElse(configuration);
  }
}
