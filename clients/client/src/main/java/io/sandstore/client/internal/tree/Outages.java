package io.sandstore.client.internal.tree;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Repeats the requests of a copy or backup until an outage ends. A server that has not yet
 * responded to any of them gets no second attempt. Thread-safe.
 */
public final class Outages {
  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final int ATTEMPTS_MAX = 10;

  /**
   * The other end of the requests.
   *
   * @param name for messages, such as "the cluster"
   * @param probe a cheap request
   * @param outage selects the errors that are waited out
   */
  public record Server(String name, IoTask probe, Predicate<IOException> outage) {}

  private final Server server;
  private final Clock clock;
  private final Duration limit;
  private final Consumer<String> notices;
  private final AtomicBoolean down = new AtomicBoolean();
  private volatile boolean reached;
  private volatile boolean gaveUp;

  public Outages(SandstoreClient client, Duration limit, Consumer<String> notices) {
    this(
        new Server("the cluster", () -> succeeds(client::statfs), Outages::isOutage),
        client.parts().host().clock(),
        limit,
        notices);
  }

  public Outages(Server server, Clock clock, Duration limit, Consumer<String> notices) {
    this.server = server;
    this.clock = clock;
    this.limit = limit;
    this.notices = notices;
  }

  /** Also recognizes the later errors of a handle whose write has timed out. */
  public static boolean isOutage(Throwable failure) {
    Throwable cause = failure.getCause();
    return (failure instanceof PosixException e && e.errno() == Errno.ETIMEDOUT)
        || (cause != null && isOutage(cause));
  }

  /** Returns true if the cluster has dropped a file or block that this client left for too long. */
  public static boolean isStale(Throwable failure) {
    Throwable cause = failure.getCause();
    return (failure instanceof PosixException e && e.errno() == Errno.ESTALE)
        || (cause != null && isStale(cause));
  }

  /** Runs a request that has a fallback. Returns false if it is rejected, but throws a timeout. */
  public static boolean succeeds(IoTask request) throws IOException {
    try {
      request.run();
      return true;
    } catch (PosixException e) {
      if (isOutage(e)) {
        throw e;
      }
      return false;
    }
  }

  public void run(IoTask task) throws IOException {
    get(task.asCall());
  }

  /** Also repeats the task if its open files or blocks have expired, as when this machine slept. */
  public void runOnFile(String path, IoTask task) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        run(task);
        return;
      } catch (IOException e) {
        if (!isStale(e) || gaveUp || attempt == ATTEMPTS_MAX) {
          throw e;
        }
        notices.accept("retrying " + path + ": " + e.getMessage());
      }
    }
  }

  /** The action must be safe to repeat, whether or not its last request was applied. */
  public <T> T get(IoCall<T> action) throws IOException {
    Duration left = limit;
    int failedAlone = 0;
    while (true) {
      try {
        T result = action.run();
        reached = true;
        return result;
      } catch (IOException e) {
        if (!reached || !server.outage.test(e)) {
          throw e;
        }
        Deadline soon = clock.deadline(PAUSE.plus(PAUSE));
        try {
          left = await(e, clock.deadline(left));
        } catch (InterruptedIOException interrupt) {
          gaveUp = true; // The caller's cleanup must not wait again.
          throw interrupt;
        }
        failedAlone = soon.passed() ? 0 : failedAlone + 1;
        if (failedAlone == ATTEMPTS_MAX) { // The server responds, but never to this request.
          gaveUp = true;
          throw e;
        }
      }
    }
  }

  /** Returns the time that is left when the server responds again. */
  private Duration await(IOException cause, Deadline deadline) throws IOException {
    if (!gaveUp && !deadline.passed() && down.compareAndSet(false, true)) {
      notices.accept(
          "%s is not responding; waiting up to %d s for it (%s)"
              .formatted(server.name, limit.toSeconds(), cause.getMessage()));
    }
    while (!gaveUp && !deadline.passed()) {
      Waits.sleep(clock, PAUSE);
      if (!down.get() || responds()) {
        if (down.compareAndSet(true, false)) {
          notices.accept(server.name + " is responding again; continuing");
        }
        return deadline.left();
      }
    }
    gaveUp = true;
    throw cause;
  }

  private boolean responds() throws IOException {
    try {
      server.probe.run();
      return true;
    } catch (IOException e) {
      if (!server.outage.test(e)) {
        throw e;
      }
      return false;
    }
  }
}
