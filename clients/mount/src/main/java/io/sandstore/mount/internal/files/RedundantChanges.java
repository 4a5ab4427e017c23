package io.sandstore.mount.internal.files;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReferenceArray;

/**
 * Recognizes a chown or chmod that would change nothing. Archivers and copiers send these right
 * after setting a file's times, and SQLite after creating a journal. Each would cost a commit.
 * Thread-safe.
 */
public final class RedundantChanges {

  /** Within this time ctime need not advance, as within one clock tick on a local file system. */
  private static final Duration TICK = Duration.ofMillis(10);

  private static final int SET_IDS = 06000;
  private static final int SLOTS = 64;

  /** A change that only the file's owner, or root, could have made. */
  private record OwnersChange(SandstoreClient caller, FileStat result, long nanos) {}

  private final InodeCache inodes;
  private final AtomicReferenceArray<OwnersChange> recent = new AtomicReferenceArray<>(SLOTS);

  public RedundantChanges(InodeCache inodes) {
    this.inodes = inodes;
  }

  public void applied(SandstoreClient caller, AttributeChange change, FileStat result) {
    if (!change.timesNow()
        && (change.mtimeMs().isPresent()
            || change.mode().isPresent()
            || change.uid().isPresent())) {
      record(caller, result);
    }
  }

  /** Records a new file that belongs to the caller. */
  void created(SandstoreClient caller, FileStat file) {
    record(caller, file);
  }

  private void record(SandstoreClient caller, FileStat result) {
    recent.set(slot(result.inode()), new OwnersChange(caller, result, inodes.clock().nanos()));
  }

  /** Returns the file's attributes if the change is permitted and leaves them as they are. */
  public Optional<FileStat> unchangedBy(SandstoreClient caller, long inode, AttributeChange change)
      throws IOException {
    OwnersChange last = recent.get(slot(inode));
    if (last == null
        || last.caller != caller
        || inodes.clock().nanos() - last.nanos > TICK.toNanos()) {
      return Optional.empty();
    }
    FileStat stat = last.result;
    boolean redundant =
        (stat.isFile() || stat.isDirectory())
            && !change.timesNow()
            && change.atimeMs().isEmpty()
            && change.mtimeMs().isEmpty()
            && change.mode().orElse(stat.mode()) == stat.mode()
            && change.uid().orElse(stat.uid()) == stat.uid()
            && change.gid().orElse(stat.gid()) == stat.gid()
            && inodes
                .leased(inode, Duration.ZERO)
                .filter(now -> now.stat().equals(stat))
                .isPresent()
            // Any chown removes set-id bits and capabilities.
            && (stat.mode() & SET_IDS) == 0
            && caller.inode(inode).xattrs().list().isEmpty();
    return redundant ? Optional.of(stat) : Optional.empty();
  }

  private static int slot(long inode) {
    return (int) inode & (SLOTS - 1);
  }
}
