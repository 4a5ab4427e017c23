package io.sandstore.replication;

import io.sandstore.wire.Member;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongFunction;

/**
 * The referenced blocks at one point of the log, summed by their set of holders. Its size depends
 * on the number of members, not of blocks. Thread-safe.
 */
public final class BlockCensus {
  public static final BlockCensus EMPTY =
      new BlockCensus(Map.of(), BlockUsage.NONE, _ -> List.of());

  private final Map<Long, BlockUsage> byWhere;
  private final BlockUsage underReplicated;
  private final LongFunction<List<Member>> holders;
  private final Map<Long, BlockUsage> held = new HashMap<>();
  private final Map<Long, BlockUsage> last = new HashMap<>();
  private BlockUsage lost = BlockUsage.NONE;
  private boolean summed;

  /**
   * @param holders resolves a key of {@code byWhere} to current members
   */
  public BlockCensus(
      Map<Long, BlockUsage> byWhere,
      BlockUsage underReplicated,
      LongFunction<List<Member>> holders) {
    this.byWhere = Collections.unmodifiableMap(new TreeMap<>(byWhere));
    this.underReplicated = underReplicated;
    this.holders = holders;
  }

  /** Returns the usage of each stored {@code where}, which may still include removed members. */
  public Map<Long, BlockUsage> byWhere() {
    return byWhere;
  }

  public BlockUsage underReplicated() {
    return underReplicated;
  }

  /** Returns the blocks that no member holds. They also count as under-replicated. */
  public synchronized BlockUsage lost() {
    sumByMember();
    return lost;
  }

  /** Returns the size of the blocks that are not lost, without their replicas. */
  public long storedBytes() {
    return byWhere.values().stream().mapToLong(BlockUsage::bytes).sum() - lost().bytes();
  }

  /** Returns the blocks recorded on a member, even if it is out. */
  public synchronized BlockUsage heldBy(Member member) {
    sumByMember();
    return held.getOrDefault(member.getId(), BlockUsage.NONE);
  }

  /** Returns a member's blocks whose other holders, if any, are all out. */
  public synchronized BlockUsage lastCopies(Member member) {
    sumByMember();
    return last.getOrDefault(member.getId(), BlockUsage.NONE);
  }

  /** Returns the blocks that have holders, all of which are in a mask of slots. */
  public BlockUsage heldOnlyBy(long slots) {
    BlockUsage sum = BlockUsage.NONE;
    for (Map.Entry<Long, BlockUsage> entry : byWhere.entrySet()) {
      List<Member> members =
          (entry.getKey() & slots) == 0 ? List.of() : holders.apply(entry.getKey());
      if (!members.isEmpty()
          && members.stream().allMatch(member -> ((slots >>> member.getSlot()) & 1) != 0)) {
        sum = sum.plus(entry.getValue());
      }
    }
    return sum;
  }

  /** Returns the union of all holder masks, including the slots of removed members. */
  public long slotsInUse() {
    return byWhere.keySet().stream().reduce(0L, (a, b) -> a | b);
  }

  private void sumByMember() {
    if (summed) {
      return;
    }
    summed = true;
    byWhere.forEach(
        (where, usage) -> {
          List<Member> members = holders.apply(where);
          if (members.isEmpty()) {
            lost = lost.plus(usage);
          }
          long counted = members.stream().filter(member -> !member.getOut()).count();
          for (Member member : members) {
            held.merge(member.getId(), usage, BlockUsage::plus);
            if (counted == (member.getOut() ? 0 : 1)) {
              last.merge(member.getId(), usage, BlockUsage::plus);
            }
          }
        });
  }
}
