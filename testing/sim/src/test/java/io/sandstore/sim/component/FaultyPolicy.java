package io.sandstore.sim.component;

import io.sandstore.component.EvictionPolicy;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** Evicts the largest file first. */
public final class FaultyPolicy extends FaultProvider implements EvictionPolicy.Provider {

  private static final AtomicInteger OPENED = new AtomicInteger();

  /** Returns how many policies this process has opened. */
  public static int opened() {
    return OPENED.get();
  }

  @Override
  public EvictionPolicy open(Map<String, String> options) {
    OPENED.incrementAndGet();
    AtomicLong calls = new AtomicLong();
    return switch (options.get("fault")) {
      case "divides" -> (bytes, idleMillis) -> idleMillis / bytes;
      case "counts" -> (bytes, _) -> bytes + calls.incrementAndGet();
      case "hangs" -> (_, _) -> waitUntilInterrupted();
      default -> (bytes, _) -> bytes;
    };
  }

  private static long waitUntilInterrupted() {
    try {
      return new CompletableFuture<Long>().get();
    } catch (InterruptedException | ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }
}
