package io.sandstore.block;

import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Chooses the members that hold a block where blocks never move; see {@link Topology} otherwise. It
 * uses rendezvous hashing (Thaler and Ravishankar 1998), so a change of members moves only what it
 * must. Fewer than three replicas in memory are striped: a cache evicts when its fullest member is
 * full, and hashing fills members unevenly.
 *
 * @param replicas the number of members that should hold each block, as the profile sets it
 * @param placer ranks the members where blocks can move
 */
record Placement(int replicas, boolean inMemory, Placer placer) {

  /** The default, which is also the maximum. */
  static final int REPLICAS_MAX = 3;

  static final Placement DEFAULT = new Placement(REPLICAS_MAX, false);

  Placement {
    if (replicas < 1 || replicas > REPLICAS_MAX) {
      throw new IllegalArgumentException("replicas must be 1, 2 or 3, not " + replicas);
    }
  }

  Placement(int replicas, boolean inMemory) {
    this(replicas, inMemory, Placer.DEFAULT);
  }

  /** Returns true if losing blocks is expected, so that nothing may wait for their repair. */
  boolean isLossy() {
    return inMemory && replicas < REPLICAS_MAX;
  }

  List<Member> of(long block, Configuration members) {
    return ranked(block, members).limit(replicas).toList();
  }

  /** The members that should come to hold a block that has too few holders. */
  List<Member> candidates(long block, long where, Configuration members) {
    if (where == 0 && isLossy()) {
      return List.of();
    }
    int missing = Math.min(replicas, members.getMembersCount()) - Long.bitCount(where);
    return ranked(block, members)
        .filter(m -> !HolderMask.has(where, m))
        .limit(Math.max(0, missing))
        .toList();
  }

  private Stream<Member> ranked(long block, Configuration members) {
    return isLossy()
        ? striped(block, members)
        : members.getMembersList().stream()
            .sorted(Comparator.comparingLong((Member m) -> hash(block, m.getId())).reversed());
  }

  /**
   * Each stripe starts at a pseudorandom member, so a repeating pattern of block sizes spreads
   * evenly too. Learners come last, because a write does not wait for them.
   */
  private static Stream<Member> striped(long block, Configuration members) {
    List<Member> order = new ArrayList<>(members.getMembersList());
    order.sort(Comparator.comparing(Member::getName));
    int width = Math.max(1, order.size());
    Collections.rotate(order, Math.floorMod(block + hash(block / width, 0), width));
    return order.stream().sorted(Comparator.comparing(Member::getLearner));
  }

  /** splitmix64's finaliser over both ids. */
  static long hash(long block, long member) {
    long z = block * 0x9E3779B97F4A7C15L + member;
    z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
    z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
    return z ^ (z >>> 31);
  }
}
