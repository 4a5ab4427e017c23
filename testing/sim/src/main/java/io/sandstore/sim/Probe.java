package io.sandstore.sim;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Reads a node's blocks between two steps of a simulation. An outside medium may sleep, or wait for
 * a lock that a parked thread holds, so the thread that runs the world must not call it.
 */
final class Probe {

  private static final Duration MONITOR_TIMEOUT = Duration.ofSeconds(30);

  private final World world;
  private final boolean mayWait;

  /**
   * @param mayWait false for the built-in stores, which are then called directly
   */
  Probe(World world, boolean mayWait) {
    this.world = world;
    this.mayWait = mayWait;
  }

  /** Runs the query now. If it has to wait, it continues as a thread of the world. */
  <T> CompletableFuture<T> start(Supplier<T> query) {
    if (!mayWait) {
      return CompletableFuture.completedFuture(query.get());
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            result.complete(query.get());
          } catch (RuntimeException | Error e) {
            result.completeExceptionally(e);
          }
        };
    ArrayDeque<Runnable> firstStep = new ArrayDeque<>(1);
    new SimThread(
            "probe",
            task,
            step -> {
              if (firstStep.isEmpty()) {
                firstStep.add(step);
              } else {
                world.enqueue(step);
              }
            },
            MONITOR_TIMEOUT)
        .start();
    firstStep.getFirst().run();
    return result;
  }

  /** Returns the query's result; empty if it had to wait, and so would mix different steps. */
  <T> Optional<T> now(Supplier<T> query) {
    return resultOf(start(query));
  }

  /** Returns the result of a started query, or throws what it threw; empty while it waits. */
  static <T> Optional<T> resultOf(CompletableFuture<T> query) {
    if (query.isCompletedExceptionally() && query.exceptionNow() instanceof Error error) {
      throw error;
    }
    return query.isDone() ? Optional.of(query.join()) : Optional.empty();
  }
}
