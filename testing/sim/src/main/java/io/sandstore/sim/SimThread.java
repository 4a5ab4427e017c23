package io.sandstore.sim;

import java.lang.reflect.Constructor;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedTransferQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A virtual thread whose steps the simulation schedules.
 *
 * <p>The JDK's own threads briefly hold monitors that a simulated thread may need, such as that of
 * a reference queue. When direct memory is short, an allocation also calls {@code Object.wait}
 * until they have freed some. A step that stops at a monitor waits in real time and then continues,
 * so that the seed alone decides the order of steps.
 */
final class SimThread {
  private static final String UNBLOCKER = "VirtualThread-unblocker";
  private static final Constructor<?> BUILDER = builderConstructor();

  private final Thread thread;
  private final Executor scheduler;
  private final Duration monitorTimeout;

  /** Holds at most one element, because a thread has one continuation. */
  private final BlockingQueue<Runnable> unblocked = new LinkedTransferQueue<>();

  private volatile boolean scheduled;

  /** The thread that runs the current step; null between steps. */
  private volatile @Nullable Thread carrier;

  SimThread(String name, Runnable task, Executor scheduler, Duration monitorTimeout) {
    this.scheduler = scheduler;
    this.monitorTimeout = monitorTimeout;
    this.thread = builder(this::submit).name(name).unstarted(task);
  }

  void start() {
    thread.start();
  }

  private void submit(Runnable continuation) {
    // The carrier itself resubmits a thread whose monitor became free while it was unmounting.
    Thread caller = Thread.currentThread();
    if (caller.equals(carrier) || (carrier != null && caller.getName().equals(UNBLOCKER))) {
      unblocked.add(continuation);
    } else {
      scheduled = true;
      scheduler.execute(() -> step(continuation));
    }
  }

  private void step(Runnable continuation) {
    scheduled = false;
    carrier = Thread.currentThread();
    continuation.run();
    while (stoppedAtMonitor()) {
      awaitMonitor().run();
    }
    carrier = null;
  }

  private boolean stoppedAtMonitor() {
    Thread.State state = thread.getState(); // RUNNABLE if the monitor is already free again
    return !scheduled
        && (state == Thread.State.BLOCKED
            || state == Thread.State.RUNNABLE
            || (state == Thread.State.WAITING && isInObjectWait()));
  }

  /** A stack trace is expensive, and most parked threads have a blocker. */
  private boolean isInObjectWait() {
    if (LockSupport.getBlocker(thread) != null) {
      return false;
    }
    StackTraceElement[] stack = thread.getStackTrace();
    return stack.length > 0 && stack[0].getClassName().equals(Object.class.getName());
  }

  private Runnable awaitMonitor() {
    try {
      Runnable continuation = unblocked.poll(monitorTimeout.toNanos(), TimeUnit.NANOSECONDS);
      if (continuation != null) {
        return continuation;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    IllegalStateException blocked =
        new IllegalStateException(
            "thread '%s' is blocked on a monitor whose owner is waiting; use a ReentrantLock there"
                .formatted(thread.getName()));
    blocked.setStackTrace(thread.getStackTrace());
    throw blocked;
  }

  private static Thread.Builder builder(Executor scheduler) {
    try {
      return (Thread.Builder) BUILDER.newInstance(scheduler);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("cannot create a virtual thread with a scheduler", e);
    }
  }

  private static Constructor<?> builderConstructor() {
    try {
      Constructor<?> constructor =
          Class.forName("java.lang.ThreadBuilders$VirtualThreadBuilder")
              .getDeclaredConstructor(Executor.class);
      constructor.setAccessible(true);
      return constructor;
    } catch (ReflectiveOperationException | RuntimeException e) {
      throw new IllegalStateException(
          "the simulator needs --add-opens java.base/java.lang=ALL-UNNAMED on this JDK", e);
    }
  }
}
