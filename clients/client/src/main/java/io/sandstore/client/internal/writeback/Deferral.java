package io.sandstore.client.internal.writeback;

import java.time.Duration;

/** Selects the changes that a client completes before they are committed. */
public enum Deferral {
  /** Every change that {@link LocalCommands} can compute (decision 56). */
  ALL(Duration.ofMillis(200), Duration.ofMinutes(1)),

  /** Those of a new file, until it is first flushed (decision 132). */
  NEW_FILES(Duration.ofMillis(100), Duration.ofSeconds(5));

  /** How long a batch collects changes, unless it is full or a caller waits for it. */
  final Duration delay;

  /** After a loss, commands go to the cluster for this long, so that their errors are exact. */
  final Duration pause;

  Deferral(Duration delay, Duration pause) {
    this.pause = pause;
    this.delay = delay;
  }
}
