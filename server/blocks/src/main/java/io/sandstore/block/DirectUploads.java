package io.sandstore.block;

import io.sandstore.wire.Member;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;

/**
 * Lets clients send a block with one replica straight to its holder (decision 135). Each reply
 * names the holder of a later block, drawn like the placement of an id. The node that receives that
 * block skips ids until one belongs on that holder. Thread-safe.
 */
final class DirectUploads {
  /** A block takes about as many ids as there are members, and sparse ids take more heap. */
  private static final int MEMBERS_MAX = 8;

  private final LocalMember local;
  private final AtomicLong draws;

  DirectUploads(LocalMember local) {
    this.local = local;
    this.draws = new AtomicLong(local.id >>> 8); // Each member draws another sequence.
  }

  /** Returns the name of the member that should store one more block, or an empty string. */
  String nextHolder() {
    if (!isEnabled()) {
      return "";
    }
    Topology topology = local.topology();
    long holder = topology.byWeight(draws.getAndIncrement()).first(topology.active);
    return holder == 0 ? "" : topology.members(holder).getFirst().getName();
  }

  /** Matches the ids that belong on a member, or all ids if it takes no new blocks. */
  LongPredicate idsOf(String name) {
    if (isEnabled()) {
      Topology topology = local.topology();
      for (Member member : topology.members(topology.active)) {
        if (member.getName().equals(name)) {
          return id -> topology.byWeight(id).first(topology.active) == HolderMask.bit(member);
        }
      }
    }
    return _ -> true;
  }

  private boolean isEnabled() {
    return local.placement.replicas() == 1
        && local.usesTopology()
        && Long.bitCount(local.topology().active) <= MEMBERS_MAX;
  }
}
