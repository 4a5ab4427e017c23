package io.sandstore.sim;

import io.sandstore.host.Threads;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/** Runs calls of a component on a host's threads. */
final class Tasks {

  private static final Duration SIMULATED_LIMIT = Duration.ofMinutes(10);

  private Tasks() {}

  /** Starts each task on its own thread. The result fails as soon as one task does. */
  static CompletableFuture<Boolean> start(
      Threads threads, String rule, List<BrokenRule.Calls> tasks) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    AtomicInteger running = new AtomicInteger(tasks.size());
    for (BrokenRule.Calls task : tasks) {
      threads.start(
          rule,
          () -> {
            try {
              BrokenRule.check(rule, task);
              if (running.decrementAndGet() == 0) {
                done.complete(true);
              }
            } catch (BrokenRule e) {
              done.completeExceptionally(e);
            }
          });
    }
    return done;
  }

  /** Runs the tasks concurrently until all have ended. {@link Watchdog} bounds the wait. */
  static void run(Threads threads, String rule, List<BrokenRule.Calls> tasks)
      throws InterruptedException {
    try {
      start(threads, rule, tasks).get();
    } catch (ExecutionException e) {
      throw BrokenRule.of(rule, e.getCause() == null ? e : e.getCause());
    }
  }

  /** Runs the world until the task has ended, or its process has been killed. */
  static void simulate(World world, SimProcess process, String rule, BrokenRule.Calls task) {
    CompletableFuture<Boolean> done = start(process.host.threads(), rule, List.of(task));
    BooleanSupplier ended = () -> done.isDone() || !process.alive();
    BrokenRule.check(
        "UsesHost",
        () ->
            BrokenRule.require(
                world.run(SIMULATED_LIMIT.toNanos(), ended),
                "Terminates",
                "a call in the test of %s did not return in %d simulated minutes; it is deadlocked,"
                    + " or waits for a thread, clock or disk that is not the host's",
                rule,
                SIMULATED_LIMIT.toMinutes()));
    if (done.isCompletedExceptionally()) {
      throw BrokenRule.of(rule, done.exceptionNow());
    }
  }
}
