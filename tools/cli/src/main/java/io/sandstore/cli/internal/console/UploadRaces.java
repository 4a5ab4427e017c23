package io.sandstore.cli.internal.console;

import java.util.LinkedHashMap;
import java.util.SequencedMap;

/**
 * Decides whether an upload is cancelled or gets its name. Closing the connection cannot cancel it,
 * because the server may have all its bytes already. The page chooses the IDs. Thread-safe.
 */
final class UploadRaces {
  /** A page sends the two requests of one upload within seconds. */
  private static final int DECISIONS_MAX = 4096;

  private final SequencedMap<String, Boolean> cancelled = new LinkedHashMap<>();

  /** Returns false if it is too late. The upload need not have started. */
  boolean cancel(String id) {
    return decide(id, true);
  }

  /** Returns false if the upload was cancelled. */
  boolean commit(String id) {
    return !decide(id, false);
  }

  private synchronized boolean decide(String id, boolean cancel) {
    boolean first = cancelled.computeIfAbsent(id, _ -> cancel);
    if (cancelled.size() > DECISIONS_MAX) {
      cancelled.pollFirstEntry();
    }
    return first;
  }
}
