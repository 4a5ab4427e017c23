package io.sandstore.block;

import com.google.protobuf.ByteString;
import io.sandstore.host.Deadline;
import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Catalog;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.StoreBlock;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Deletes this member's copies of referenced blocks of which it is not a holder: those that moved
 * away, or arrived too late to be recorded. The new copy of a move looks the same until its command
 * is applied here, and must stay. Thread-safe; one thread deletes.
 */
final class SurplusCopies {
  /** Per queue. Beyond this, the collector's scan and the scrubber find the blocks. */
  private static final int WAITING_MAX = 1 << 16;

  private static final int UNRECORDED_MAX = 256;
  private static final Duration CALL_LIMIT = Duration.ofSeconds(2);

  private final LocalMember local;
  private final Runnable onMissing;
  private final LinkedHashMap<Long, Deadline> departed = new LinkedHashMap<>();
  private final Queue<Long> arrived = new LinkedBlockingQueue<>(WAITING_MAX);
  private final BlockingQueue<Long> unrecorded = new LinkedBlockingQueue<>(UNRECORDED_MAX);

  /** Makes the decision and the deletion atomic with respect to {@link #pin}. */
  private final ReentrantLock deleting = new ReentrantLock();

  private Set<Long> pinned = Set.of();

  /**
   * @param onMissing runs if a delayed command records a copy that was deleted meanwhile
   */
  SurplusCopies(LocalMember local, Runnable onMissing) {
    this.local = local;
    this.onMissing = onMissing;
  }

  /** Protects the blocks of the moves in flight, in place of the previous ones. */
  void pin(List<Long> blocks) {
    deleting.lock();
    try {
      pinned = new HashSet<>(blocks);
    } finally {
      deleting.unlock();
    }
  }

  /** Records an applied change of holders. Does not block or read the catalog. */
  synchronized void holdersChanged(long source, long target, List<Long> blocks) {
    if (target == local.id) {
      blocks.forEach(arrived::offer);
    } else if (source == local.id && departed.size() + blocks.size() <= WAITING_MAX) {
      Deadline grace = local.clock.deadline(ReleasedBlocks.READERS_GRACE);
      blocks.forEach(block -> departed.putLast(block, grace));
    }
  }

  /** Returns copies that belong here but are not recorded, so that their moves can be finished. */
  List<Long> takeUnrecorded() {
    Set<Long> blocks = new TreeSet<>();
    unrecorded.drainTo(blocks);
    return List.copyOf(blocks);
  }

  void deleteDue() throws IOException, InterruptedException {
    if (!local.cluster.hasReplayed()) {
      return;
    }
    long own = local.topology().bit(local.id);
    for (Long block; (block = arrived.poll()) != null; ) {
      if (!local.store.has(block) && (local.catalog.where(block).orElse(0) & own) != 0) {
        onMissing.run();
      }
    }
    for (Long block; (block = pollDue()) != null; ) {
      deleteIfSurplus(block);
    }
  }

  private synchronized @Nullable Long pollDue() {
    return departed.isEmpty() || !departed.firstEntry().getValue().passed()
        ? null
        : departed.pollFirstEntry().getKey();
  }

  private synchronized boolean isInGrace(long block) {
    return departed.containsKey(block);
  }

  void deleteIfSurplus(long block) throws IOException, InterruptedException {
    if (needsConfirmation() && !(isSurplus(block) && holdersConfirm(block))) {
      return;
    }
    deleting.lock();
    try {
      if (!pinned.contains(block) && isSurplus(block) && !isInGrace(block)) {
        local.store.delete(block);
      }
    } finally {
      deleting.unlock();
    }
  }

  /**
   * A delayed move can record a copy that its target has deleted meanwhile. With three replicas the
   * target fetches it again from another holder; with fewer, this copy may be the last.
   */
  private boolean needsConfirmation() {
    return local.catalog.movesBlocks() && local.placement.replicas() < Placement.REPLICAS_MAX;
  }

  /** Returns false if any holder does not confirm. The collector's next scan tries again. */
  private boolean holdersConfirm(long block) throws InterruptedException {
    Topology topology = local.topology();
    ByteString call =
        StoreBlock.newBuilder().setBlock(block).setConfirm(true).build().toByteString();
    List<Member> holders =
        topology.members(local.catalog.where(block).orElse(0) & topology.counted);
    for (Member holder : holders) {
      if (BlockReader.isSuspect(local.cluster, holder.getName())) {
        return false;
      }
      try {
        RpcClient peer = local.cluster.peer(holder.getName());
        peer.call(Header.newBuilder().setBlockCall(call), local.clock.deadline(CALL_LIMIT)).close();
      } catch (PosixException e) {
        return false;
      } catch (IOException e) {
        BlockReader.markFailed(local.cluster, holder.getName());
        return false;
      }
    }
    return !holders.isEmpty();
  }

  /**
   * Confirms that this member has an intact, durable block and knows that it is a holder. Two
   * members whose logs differ thus never delete their copies on each other's word.
   *
   * @throws PosixException ENOENT otherwise
   */
  void confirm(long block) throws IOException {
    deleting.lock();
    try {
      long own = local.topology().bit(local.id);
      if ((local.catalog.where(block).orElse(0) & own) == 0
          || !local.store.has(block)
          || !local.store.verify(block)) {
        throw new PosixException(Errno.ENOENT, "this node does not hold block " + block);
      }
      local.store.makeDurable(block);
    } finally {
      deleting.unlock();
    }
  }

  private boolean isSurplus(long block) {
    if (!local.cluster.hasReplayed()) { // a later entry may make this member a holder
      return false;
    }
    Topology topology = local.topology();
    long own = topology.bit(local.id);
    Catalog.Row row = local.row(block).orElse(null);
    if (own == 0 || row == null || (row.where() & own) != 0) {
      return false;
    }
    if (row.where() == 0) {
      return false; // The block is lost, and this copy may be all that is left of it.
    }
    if (!local.usesTopology()) {
      return local.placement.candidates(block, row.where(), topology.configuration).isEmpty();
    }
    return Long.bitCount(row.where() & topology.counted) >= topology.replicas
        && !mayMoveHere(topology, row, own);
  }

  /** Unlike a pin, this also holds after a restart, and while this member's log lags. */
  private boolean mayMoveHere(Topology topology, Catalog.Row row, long own) {
    Ranking ranking = local.ranker.rank(topology, row.block(), row.length());
    if ((MovePlan.desired(topology, ranking, row, 0) & own) != 0) {
      unrecorded.offer(row.block());
      return true;
    }
    // Any active member may stand in for an unavailable one.
    return (own & topology.active) != 0
        && MovePlan.isMisplaced(topology, row.where(), BlockUsage.isSmall(row.length()));
  }
}
