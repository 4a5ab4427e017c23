package io.sandstore.rpc.internal;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.host.Threads;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** Background calls, timed waits, and the conversion of interrupts to I/O errors. */
public final class Waits {

  private Waits() {}

  /** Restores the thread's interrupt status and returns the exception for the caller to throw. */
  public static InterruptedIOException interrupted(InterruptedException e) {
    Thread.currentThread().interrupt();
    InterruptedIOException wrapped = new InterruptedIOException("interrupted");
    wrapped.initCause(e);
    return wrapped;
  }

  /** Runs a call, and reports an interrupt as {@link #interrupted} does. */
  public static <T> T interruptibly(BlockingCall<T> call) throws IOException {
    try {
      return call.run();
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  public static void sleep(Clock clock, Duration time) throws IOException {
    try {
      clock.sleep(time);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /** Starts an action on a new thread. The result completes with whatever the action throws. */
  public static <T> CompletableFuture<T> start(Host host, String name, BlockingCall<T> action) {
    return start(host.threads(), name, action);
  }

  public static <T> CompletableFuture<T> start(
      Threads threads, String name, BlockingCall<T> action) {
    CompletableFuture<T> done = new CompletableFuture<>();
    threads.start(
        name,
        () -> {
          try {
            done.complete(action.run());
          } catch (IOException | InterruptedException | RuntimeException | Error e) {
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  /**
   * Returns nothing after a timeout or a checked failure. Any other failure is a bug, and throws.
   */
  public static <T> Optional<T> result(Clock clock, CompletableFuture<T> call, Duration limit)
      throws InterruptedException {
    try {
      return Optional.of(clock.await(call, limit));
    } catch (ExecutionException | TimeoutException e) {
      if (e.getCause() instanceof RuntimeException || e.getCause() instanceof Error) {
        throw new IllegalStateException(e.getCause());
      }
      return Optional.empty();
    }
  }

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

  /** Returns the I/O error of a failed action, or throws its unchecked one. */
  public static IOException failure(ExecutionException e) {
    return switch (e.getCause()) {
      case IOException failure -> failure;
      case RuntimeException defect -> throw defect;
      case Error error -> throw error;
      case null, default -> throw new IllegalStateException(e);
    };
  }

  /** Waits for an action from {@link #start}, and returns or throws what it did. */
  public static <T> T join(Clock clock, CompletableFuture<T> action, Duration limit)
      throws IOException {
    try {
      return clock.await(action, limit);
    } catch (ExecutionException e) {
      throw failure(e);
    } catch (TimeoutException e) {
      throw new PosixException(Errno.ETIMEDOUT, "no result after " + limit.toSeconds() + " s");
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }
}
