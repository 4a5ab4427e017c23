package io.sandstore.node.internal.eviction;

import io.sandstore.namespace.CacheFiles;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Summarizes the evictor's last complete walk, so that it does not walk an unchanged namespace
 * again before a file expires. Not thread-safe.
 */
final class CacheSurvey {

  private static final class Walk {
    final Future<?> change;
    final long epoch;
    boolean anyFiles;
    long firstExpiryMs = Long.MAX_VALUE;

    Walk(Future<?> change, long epoch) {
      this.change = change;
      this.epoch = epoch;
    }
  }

  private Walk current = new Walk(CompletableFuture.completedFuture(true), 0);
  private Walk complete = current;

  /**
   * Starts a walk, before its first page is read.
   *
   * @param change completes at the next change of the namespace
   * @param epoch the log's epoch; under another primary, a log snapshot may replace the namespace
   */
  void begin(Future<?> change, long epoch) {
    current = new Walk(change, epoch);
  }

  void add(CacheFiles.Page page) {
    for (CacheFiles.CacheFile file : page.files()) {
      current.anyFiles = true;
      if (file.ttlMs() > 0) {
        current.firstExpiryMs = Math.min(current.firstExpiryMs, file.changedMs() + file.ttlMs());
      }
    }
    if (page.next().isEmpty()) {
      complete = current;
    }
  }

  /** Returns true if another walk would find no expired file, and none to evict for space. */
  boolean nothingIsDue(long epoch, long nowMs, boolean needsSpace) {
    return !complete.change.isDone()
        && complete.epoch == epoch
        && nowMs < complete.firstExpiryMs
        && !(needsSpace && complete.anyFiles);
  }
}
