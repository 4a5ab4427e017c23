package io.sandstore.task.internal;

import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Runs what must not end half-way because the caller is interrupted, on a thread that nobody knows.
 * The caller waits, however often it is interrupted, and finds its interrupt afterwards.
 */
public final class Uninterrupted {

  private Uninterrupted() {}

  /** Starts an action on a new thread. The result completes with whatever the action throws. */
  public static <T> CompletableFuture<T> start(Host host, String name, IoCall<T> action) {
    return Waits.start(host, name, action::run);
  }

  public static void finish(Host host, IoTask task) throws IOException {
    run(host, task.asCall());
  }

  public static <T> T run(Host host, IoCall<T> action) throws IOException {
    return join(start(host, "uninterrupted", ClusterWaits.onBehalf(action)));
  }

  /** Waits for an action from {@link #start}, and throws what it has thrown. */
  public static <T> T join(CompletableFuture<T> started) throws IOException {
    try {
      return started.join();
    } catch (CompletionException e) {
      switch (e.getCause()) {
        case IOException refused -> throw refused;
        case RuntimeException defect -> throw defect;
        case Error error -> throw error;
        case null, default -> throw e;
      }
    }
  }
}
