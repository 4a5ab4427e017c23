package io.sandstore.block;

import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Catalog;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * Decides which replicas of a block move where. Every member computes the plan and carries out the
 * moves of which it is the target. The moves of one block may commit in any order, even if they
 * come from different rankings.
 */
final class MovePlan {
  /** One target replaces one source, or is a holder already and trims any number of them. */
  record Move(long sources, long target) {}

  private MovePlan() {}

  /** Returns true if a fully replicated block must move for another reason than balance. */
  static boolean isMisplaced(Topology topology, long where, boolean small) {
    long held = where & topology.counted;
    if (Long.bitCount(held) < topology.replicas) {
      return false;
    }
    if ((where & topology.abandoned) != 0) {
      return true;
    }
    if (held == inline(topology, held, small)) {
      return false;
    }
    return Long.bitCount(held) > topology.replicas
        || (held & ~topology.active) != 0
        || !topology.isSpread(held);
  }

  /** Returns true if a mask has the bit of a removed member, and no repair will clear it. */
  static boolean listsRemovedMember(Topology topology, long where) {
    return (where & ~topology.all) != 0
        && Long.bitCount(where & topology.counted) >= topology.replicas;
  }

  /** Returns the voters on which an inline block may stay as the log left it, or else 0. */
  private static long inline(Topology topology, long where, boolean small) {
    if (topology.replicas < Placement.REPLICAS_MAX) {
      return 0; // Such a profile is chosen to save space.
    }
    long all = topology.voters & topology.active;
    long held = where & all;
    // Only the log puts a block on more than three voters, whatever its size.
    boolean stays =
        held == all
            ? small || Long.bitCount(all) > topology.replicas
            : small && topology.isSpread(held);
    return stays && Long.bitCount(held) >= topology.replicas ? held : 0;
  }

  /**
   * Returns the members that should hold a block. Small blocks do not move for balance: otherwise
   * each inline write would be followed by up to three moves.
   *
   * @param unavailable full or unresponsive members; a move for balance waits for them
   */
  static long desired(Topology topology, Ranking ranking, Catalog.Row row, long unavailable) {
    boolean small = BlockUsage.isSmall(row.length());
    long inline = inline(topology, row.where(), small);
    if (inline != 0) {
      return inline;
    }
    long skipped = isMisplaced(topology, row.where(), small) ? unavailable & ~row.where() : 0;
    long preferred = small || !ranking.balances ? row.where() : 0;
    return topology.choose(ranking, topology.replicas, 0, topology.active & ~skipped, preferred);
  }

  /** Returns no moves for an under-replicated block: repair comes first. */
  static List<Move> of(Topology topology, Ranking ranking, Catalog.Row row, long unavailable) {
    List<Move> moves = new ArrayList<>();
    long held = row.where() & topology.counted;
    if (Long.bitCount(held) < topology.replicas) {
      return moves;
    }
    long desired = desired(topology, ranking, row, unavailable);
    long sources = held & ~desired;
    long targets = desired & ~held;
    if (targets == 0 && desired != 0) {
      long dropped = row.where() & topology.abandoned;
      for (int n = Long.bitCount(held); n > topology.replicas; n--) {
        dropped |= Long.lowestOneBit(sources & ~dropped);
      }
      return dropped == 0 ? moves : List.of(new Move(dropped, ranking.first(desired)));
    }
    // Neighbors are paired first, so that no single move reduces the number of hosts or zones.
    for (LongUnaryOperator near :
        List.<LongUnaryOperator>of(topology::onHostsOf, topology::inZonesOf, _ -> topology.all)) {
      for (long left = targets; left != 0; left &= left - 1) {
        long target = Long.lowestOneBit(left);
        long source =
            Long.lowestOneBit(
                Topology.narrow(sources & near.applyAsLong(target), ~topology.active));
        if (source != 0) {
          moves.add(new Move(source, target));
          sources &= ~source;
          targets &= ~target;
        }
      }
    }
    return moves;
  }
}
