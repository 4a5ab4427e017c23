package io.sandstore.raft;

import io.sandstore.wire.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The proposals in one log entry. They complete when an entry with that index is applied. */
record Pending(
    long term, List<CompletableFuture<Outcome>> outcomes, long askedNanos, long proposedNanos) {

  void fail(Exception cause) {
    outcomes.forEach(outcome -> outcome.completeExceptionally(cause));
  }
}
