package io.sandstore.block;

import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses a block's holders from a {@link Ranking} in a cluster that can be resized: in distinct
 * zones first and on distinct hosts second. Sets of members are holder masks. Thread-safe.
 */
final class Topology {
  private static final int SLOTS = Configurations.SLOTS_MAX;

  /** Each member's draws are stratified over this many consecutive block ids. */
  private static final int RUN = 64;

  private static final int SAMPLES_PER_MEMBER = 512;

  /** With fewer zones, the loss of one may stop the log, so writes need not outlast it. */
  private static final int ZONES_FOR_QUORUM = 3;

  final Configuration configuration;

  /** The number of members that should hold each block. */
  final int replicas;

  final long all;

  /** Members whose replicas count: all that are not out. */
  final long counted;

  /** Members that take new replicas. */
  final long active;

  final long voters;

  /** Members that are both draining and out. Their replicas are dropped once repair is done. */
  final long abandoned;

  private final Member[] members = new Member[SLOTS];
  private final long[] seeds = new long[SLOTS];
  private final double[] weights = new double[SLOTS];
  private final long[] zones = new long[SLOTS];
  private final long[] hosts = new long[SLOTS];
  private final int zonesWanted;
  private final int hostsWanted;
  private final boolean onePerDomain;
  private final boolean survivesZone;
  private double @Nullable [] shares;

  Topology(Configuration configuration, int replicas) {
    this.configuration = configuration;
    this.replicas = replicas;
    this.all = mask(configuration, _ -> true);
    this.counted = mask(configuration, member -> !member.getOut());
    this.active = mask(configuration, Configurations::isActive);
    this.voters = mask(configuration, member -> !member.getStorage());
    this.abandoned = mask(configuration, member -> member.getOut() && member.getDraining());
    List<Member> list = configuration.getMembersList();
    double mean =
        list.stream()
            .mapToDouble(m -> (double) m.getWeight())
            .filter(weight -> weight > 0)
            .average()
            .orElse(1);
    for (Member member : list) {
      int slot = member.getSlot();
      members[slot] = member;
      // By name, so that a replaced disk gets its predecessor's blocks and nothing else moves.
      seeds[slot] = member.getName().chars().asLongStream().reduce(0, Placement::hash);
      weights[slot] = member.getWeight() > 0 ? (double) member.getWeight() : mean;
      zones[slot] = mask(configuration, other -> other.getZone().equals(member.getZone()));
      hosts[slot] =
          member.getHost().isEmpty()
              ? HolderMask.bit(member)
              : zones[slot]
                  & mask(configuration, other -> other.getHost().equals(member.getHost()));
    }
    this.zonesWanted = Math.min(replicas, distinct(zones, active));
    this.hostsWanted = Math.min(replicas, distinct(hosts, active));
    this.onePerDomain =
        replicas == 1 || distinct(zones, active) == replicas || distinct(hosts, active) == replicas;
    this.survivesZone = distinct(zones, active) >= ZONES_FOR_QUORUM;
  }

  private static long mask(Configuration configuration, Predicate<Member> which) {
    return HolderMask.of(configuration.getMembersList().stream().filter(which).toList());
  }

  private static int distinct(long[] domains, long mask) {
    int count = 0;
    for (long left = mask; left != 0; left &= ~domains[Long.numberOfTrailingZeros(left)]) {
      count++;
    }
    return count;
  }

  private static long union(long[] domains, long mask) {
    long union = 0;
    for (long left = mask; left != 0; left &= left - 1) {
      union |= domains[Long.numberOfTrailingZeros(left)];
    }
    return union;
  }

  /** Returns the members of a mask in the order of their slots. */
  List<Member> members(long mask) {
    List<Member> found = new ArrayList<>();
    for (long left = mask & all; left != 0; left &= left - 1) {
      found.add(members[Long.numberOfTrailingZeros(left)]);
    }
    return found;
  }

  /** Returns a member's bit, or 0 if there is no member with this id. */
  long bit(long id) {
    for (Member member : configuration.getMembersList()) {
      if (member.getId() == id) {
        return HolderMask.bit(member);
      }
    }
    return 0;
  }

  long inZonesOf(long mask) {
    return union(zones, mask);
  }

  long onHostsOf(long mask) {
    return union(hosts, mask);
  }

  /** Like {@link #onHostsOf}, and includes members whose address differs only in the port. */
  long onMachineOf(long mask) {
    List<String> names =
        members(mask).stream().map(Topology::hostName).filter(name -> !name.isEmpty()).toList();
    return onHostsOf(mask) | mask(configuration, other -> names.contains(hostName(other)));
  }

  private static String hostName(Member member) {
    return member.getAddress().substring(0, Math.max(0, member.getAddress().lastIndexOf(':')));
  }

  /** Returns true if these members span as many zones and hosts as a block's replicas can. */
  boolean isSpread(long mask) {
    return distinct(zones, mask) >= zonesWanted && distinct(hosts, mask) >= hostsWanted;
  }

  /**
   * Returns true if a write to these members may be acknowledged. Unless blocks have one replica, a
   * copy must survive the loss of any member, and of one of three or more zones.
   */
  boolean isEnough(long mask) {
    return (survivesZone ? distinct(zones, mask) : Long.bitCount(mask)) >= Math.min(2, replicas);
  }

  /** Returns the active members that should add the replicas which a block lacks. */
  long additions(Ranking ranking, long where, long excluded) {
    int missing = replicas - Long.bitCount(where & counted);
    return choose(ranking, missing, where & active, active & ~excluded, 0);
  }

  /**
   * Chooses up to {@code count} of the eligible members, in addition to those that are kept.
   *
   * @param preferred win against others unless those add a zone or a host
   */
  long choose(Ranking ranking, int count, long kept, long eligible, long preferred) {
    long taken = kept;
    for (int i = 0; i < count; i++) {
      long apart = narrow(narrow(eligible & ~taken, ~inZonesOf(taken)), ~onHostsOf(taken));
      taken |= ranking.first(narrow(apart, preferred));
    }
    return taken & ~kept;
  }

  /** Returns the intersection, or all of {@code mask} if that is empty. */
  static long narrow(long mask, long to) {
    return (mask & to) == 0 ? mask : mask & to;
  }

  /**
   * Returns all slots in the order of weighted rendezvous hashing. Exponential keys are
   * proportional to the weights when one member of a domain is chosen; uniform keys are much closer
   * when several are.
   */
  int[] drawn(long block) {
    int[] order = new int[Long.bitCount(all)];
    double[] keys = new double[order.length];
    int count = 0;
    for (long left = all; left != 0; left &= left - 1) {
      int slot = Long.numberOfTrailingZeros(left);
      double draw = draw(block, seeds[slot]);
      double key = (onePerDomain ? -StrictMath.log(1 - draw) : draw) / weights[slot];
      int at = count++;
      for (; at > 0 && keys[at - 1] > key; at--) {
        keys[at] = keys[at - 1];
        order[at] = order[at - 1];
      }
      keys[at] = key;
      order[at] = slot;
    }
    return order;
  }

  /** Returns the ranking of the default policy. */
  Ranking byWeight(long block) {
    return new Ranking(drawn(block), true);
  }

  double weight(Member member) {
    return weights[member.getSlot()];
  }

  /**
   * Returns a number in [0, 1). Within a run of ids, a member draws once from each of {@link #RUN}
   * equal intervals, in an order of its own (Latin hypercube sampling). With a few hundred blocks,
   * independent draws would fill the members far less evenly.
   */
  static double draw(long block, long seed) {
    long key = Placement.hash(block / RUN, ~seed);
    long interval = block;
    for (int round = 0; round < 4; round++) { // each step permutes the lowest six bits
      interval = ((interval + key) * ((key >>> 6) | 1)) & (RUN - 1);
      interval ^= interval >>> 3;
      key >>>= 12;
    }
    return (interval + (Placement.hash(block, seed) >>> 24) * 0x1p-40) / RUN;
  }

  /**
   * Returns the fraction of all replicas that belongs on a member by its weight, estimated by
   * sampling.
   */
  synchronized double share(Member member) {
    double[] known = shares;
    if (known == null) {
      known = new double[SLOTS];
      int samples = SAMPLES_PER_MEMBER * Long.bitCount(active);
      for (int block = 0; block < samples; block++) {
        List<Member> holders = members(additions(byWeight(block), 0, 0));
        for (Member holder : holders) {
          known[holder.getSlot()] += 1.0 / samples / holders.size();
        }
      }
      shares = known;
    }
    return known[member.getSlot()];
  }
}
