package io.sandstore.block;

import io.sandstore.replication.Whereabouts;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.List;

/** Where a block is: a bit for each member's slot. */
public final class HolderMask implements Whereabouts {

  private final Placement placement;

  private final boolean movesBlocks;

  public HolderMask() {
    this(Placement.REPLICAS_MAX);
  }

  /** Creates the masks of blocks on disk with one to three replicas. */
  public HolderMask(int replicas) {
    this(new Placement(replicas, false), true);
  }

  HolderMask(Placement placement, boolean movesBlocks) {
    this.placement = placement;
    this.movesBlocks = movesBlocks;
  }

  @Override
  public boolean movesBlocks() {
    return movesBlocks;
  }

  /** Includes draining and out voters: any majority may be the only one that has the log entry. */
  @Override
  public long everywhere(Configuration members) {
    long mask = 0;
    for (Member member : members.getMembersList()) {
      mask |= member.getStorage() ? 0 : bit(member);
    }
    return mask;
  }

  @Override
  public long among(long where, Configuration members) {
    return where & of(members.getMembersList());
  }

  @Override
  public long with(long where, Member member) {
    return where | bit(member);
  }

  @Override
  public boolean isComplete(long where, Configuration members) {
    long counted = where;
    for (Member member : members.getMembersList()) {
      counted &= member.getOut() ? ~bit(member) : -1;
    }
    return Long.bitCount(counted) >= Math.min(placement.replicas(), members.getMembersCount());
  }

  @Override
  public List<Member> holders(long where, Configuration members) {
    return members.getMembersList().stream().filter(member -> has(where, member)).toList();
  }

  static long of(List<Member> members) {
    long mask = 0;
    for (Member member : members) {
      mask |= bit(member);
    }
    return mask;
  }

  static boolean has(long where, Member member) {
    return (where & bit(member)) != 0;
  }

  static long bit(Member member) {
    return 1L << member.getSlot();
  }
}
