package io.sandstore.node.internal.request;

import io.sandstore.replication.CommandLog;
import java.util.concurrent.atomic.AtomicLong;

/** Tells when a node has applied the log that it had at its start. Thread-safe. */
final class LogReplay {

  private final CommandLog log;

  /** The lowest last index seen: a new primary may discard the end of the log. */
  private final AtomicLong end = new AtomicLong(Long.MAX_VALUE);

  private volatile boolean done;

  LogReplay(CommandLog log) {
    this.log = log;
  }

  /** Must not be called before the log has started. */
  boolean isDone() {
    if (!done) {
      CommandLog.Standing now = log.standing();
      if (now.appliedIndex() >= end.accumulateAndGet(now.lastIndex(), Math::min)) {
        done = true;
      }
    }
    return done;
  }
}
