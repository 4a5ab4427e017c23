package io.sandstore.raft;

import io.sandstore.raft.RaftDriver.Sizes;
import java.io.IOException;
import java.util.OptionalLong;

/** Discards the log entries that a local snapshot covers and that no live member still needs. */
final class LogCompactor implements Applier.OnSnapshot {

  private final Sizes sizes;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final LogStore store;
  private final LogReserve reserve;
  private OptionalLong removable = OptionalLong.empty();

  LogCompactor(Sizes sizes, RaftInbox inbox, RaftCore core, LogStore store, LogReserve reserve) {
    this.sizes = sizes;
    this.inbox = inbox;
    this.core = core;
    this.store = store;
    this.reserve = reserve;
  }

  /** Schedules compaction on the Raft thread after the snapshot at this index became durable. */
  @Override
  public void taken(long index, long discardable) throws IOException {
    reserve.refill();
    inbox.postTask(at -> compact(index, discardable, at));
  }

  private void compact(long snapshotIndex, long discardable, long at) {
    boolean hasSpace = store.bytes() < sizes.logBytesMax() && !reserve.isScarce();
    long dispensable = hasSpace ? core.dispensable(at) : Long.MAX_VALUE;
    long obsolete = Math.max(discardable - sizes.entriesKept(), unneeded(snapshotIndex));
    core.compactTo(Math.max(0, Math.min(obsolete, dispensable)));
    store.keepSpares(reserve.isScarce() ? 0 : sizes.spareBytes());
    removable = OptionalLong.of(core.firstIndex() - 1);
  }

  /**
   * Returns the index up to which no member is known to lack the log, even one that is down. A
   * follower knows of none, so the newest entries stay in case it is elected.
   */
  private long unneeded(long snapshotIndex) {
    long index =
        store.indexBefore(snapshotIndex, sizes.bytesKept(), snapshotIndex - sizes.entriesKept());
    return core.matches().values().stream().reduce(index, Math::min);
  }

  boolean hasSegmentsToRemove() {
    return removable.isPresent();
  }

  /** Removes the segments whose entries this round has discarded, if any. Raft thread only. */
  void removeSegments() throws IOException {
    if (removable.isPresent()) {
      store.compactTo(removable.getAsLong());
      removable = OptionalLong.empty();
    }
  }
}
