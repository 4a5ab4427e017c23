package io.sandstore.experiment;

import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Closes an experiment's current resources after Ctrl-C, as a shutdown hook. Thread-safe. */
final class Cleanup {

  private static final Duration PATIENCE = Duration.ofSeconds(10);
  private static final Duration PAUSE = Duration.ofMillis(200);

  private final Thread worker = Thread.currentThread();
  private List<AutoCloseable> held = List.of();
  private volatile boolean started;
  private volatile String advice = "";

  /**
   * Replaces the resources to close, in this order.
   *
   * @throws IOException if the cleanup has started
   */
  synchronized void hold(AutoCloseable... resources) throws IOException {
    if (started) {
      throw new IOException("interrupted");
    }
    held = List.of(resources);
  }

  /** Sets the end of the final message. */
  void advise(String text) {
    advice = text;
  }

  boolean hasStarted() {
    return started;
  }

  /** Retries for a while, because the interrupted worker may still use a resource. */
  void run() {
    List<AutoCloseable> resources;
    synchronized (this) {
      started = true;
      resources = held;
    }
    System.err.println("experiment: cleaning up");
    worker.interrupt();
    String problem = close(resources);
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (!problem.isEmpty() && System.nanoTime() < end) {
      try {
        Thread.sleep(PAUSE);
      } catch (InterruptedException e) {
        break;
      }
      problem = close(resources);
    }
    System.err.println(
        "experiment: interrupted, %s%s"
            .formatted(
                problem.isEmpty()
                    ? "nothing is left running or mounted"
                    : "cleanup failed: " + problem,
                advice));
  }

  /** Returns the last error, or an empty string. */
  private static String close(List<AutoCloseable> resources) {
    String problem = "";
    for (AutoCloseable resource : resources) {
      try {
        resource.close();
      } catch (Exception e) {
        problem = ErrorText.of(e);
      }
    }
    return problem;
  }
}
