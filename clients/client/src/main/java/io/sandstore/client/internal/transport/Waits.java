package io.sandstore.client.internal.transport;

import io.sandstore.host.Clock;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** Timed waits for events that may not happen. */
public final class Waits {

  private Waits() {}

  /** Returns false if the future fails, or is still incomplete after the time limit. */
  public static boolean succeeds(Clock clock, CompletableFuture<?> event, Duration limit)
      throws InterruptedException {
    try {
      clock.await(event, limit);
      return true;
    } catch (ExecutionException | TimeoutException _) {
      return false;
    }
  }
}
