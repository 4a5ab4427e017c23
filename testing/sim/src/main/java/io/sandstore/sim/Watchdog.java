package io.sandstore.sim;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Bounds the real time that calls of a component may take. */
record Watchdog(Duration limit) {

  /**
   * Runs the calls on a daemon thread, which is abandoned if it ignores the interrupt at the limit.
   *
   * @throws BrokenRule if they throw anything, or exceed the limit
   */
  void run(String rule, BrokenRule.Calls calls) throws InterruptedException {
    FutureTask<Boolean> task = new FutureTask<>(() -> BrokenRule.check(rule, calls), true);
    Thread thread = Thread.ofPlatform().daemon().name("component-check").start(task);
    try {
      task.get(limit.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException e) {
      throw BrokenRule.of(rule, e.getCause() == null ? e : e.getCause());
    } catch (TimeoutException e) {
      Throwable position = new Throwable("the position of the check at the limit");
      position.setStackTrace(thread.getStackTrace());
      BrokenRule hung =
          new BrokenRule("Terminates", "no result within %d s".formatted(limit.toSeconds()));
      hung.initCause(position);
      throw hung;
    } finally {
      task.cancel(true);
    }
  }
}
