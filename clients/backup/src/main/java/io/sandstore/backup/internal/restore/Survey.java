package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;

/** Finds the totals and the shared ranges of a restore, before anything is written. */
public final class Survey {
  private final RestoreParts parts;
  private long files;
  private long bytes;

  public Survey(RestoreParts parts) {
    this.parts = parts;
  }

  /** Counts the files of a tree. */
  public void add(Manifest tree, RestoreListener listener)
      throws IOException, InterruptedException {
    try (ScratchTable linked = new ScratchTable(0)) {
      tree.walk(parts.repository, true, new Counter(listener, linked));
    }
  }

  /**
   * Returns a progress that passes on no more than has been counted until now. The files that a
   * snapshot shares with the live tree are reported with that.
   */
  Progress progressSoFar() {
    AtomicLong bytesLeft = new AtomicLong(bytes);
    AtomicLong filesLeft = new AtomicLong(files);
    return new Progress() {
      @Override
      public void begins(long totalBytes, long totalFiles) {}

      @Override
      public void bytes(long more) {
        parts.progress.bytes(Math.clamp(bytesLeft.getAndAdd(-more), 0, more));
      }

      @Override
      public void file() {
        if (filesLeft.getAndDecrement() > 0) {
          parts.progress.file();
        }
      }
    };
  }

  /** Reports the totals. */
  public void finish() {
    parts.progress.begins(bytes, files);
  }

  private final class Counter implements Manifest.Visitor<Boolean> {
    private final RestoreListener listener;
    private final ScratchTable linked;

    Counter(RestoreListener listener, ScratchTable linked) {
      this.listener = listener;
      this.linked = linked;
    }

    @Override
    public Boolean enter(Boolean parent, Entry directory) {
      return true;
    }

    @Override
    public void file(Boolean parent, Entry file) throws IOException {
      listener.found(file);
      files++;
      if (file.isLinked()) {
        if (linked.find(file.inode(), 0) != ScratchTable.NONE) {
          return;
        }
        linked.add(file.inode(), 0);
      }
      bytes += file.bytes();
      parts.shared.count(file);
    }

    @Override
    public void leave(Boolean directory, Entry entry) {
      listener.found(entry);
    }

    @Override
    public void damaged(Boolean directory, DamagedBackupException error) {
      // The walk that writes the entries reports it.
    }
  }
}
