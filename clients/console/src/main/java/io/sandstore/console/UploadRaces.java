package io.sandstore.console;

import io.sandstore.collection.internal.LruMap;

/**
 * Decides whether an upload is cancelled or gets its name. Closing the connection cannot cancel it,
 * because the server may have all its bytes already. The page chooses the IDs. Thread-safe.
 */
final class UploadRaces {
  /** A page sends the two requests of one upload within seconds. */
  private static final int DECISIONS_MAX = 4096;

  private final LruMap<String, Boolean> cancelled = new LruMap<>(DECISIONS_MAX);

  /** Returns false if it is too late. The upload need not have started. */
  boolean cancel(String id) {
    return cancelled.getOrPut(id, true);
  }

  /** Returns false if the upload was cancelled. */
  boolean commit(String id) {
    return !cancelled.getOrPut(id, false);
  }
}
