package io.sandstore.client.internal.io;

import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** A write command on a thread of its own. The command's deadlines bound all waits. Thread-safe. */
final class BackgroundCommit {

  private final CompletableFuture<Thread> thread = new CompletableFuture<>();
  private final CompletableFuture<Outcome> outcome;
  private final Host host;

  BackgroundCommit(Host host, IoCall<Outcome> command) {
    this.host = host;
    this.outcome =
        Uninterrupted.start(
            host,
            "commit",
            () -> {
              thread.complete(Thread.currentThread());
              return command.run();
            });
  }

  boolean isDone() {
    return outcome.isDone();
  }

  /** Waits for the outcome. After an interrupt, the command is still in flight. */
  Outcome await() throws IOException {
    ClusterWaits.noteUnlessDone(outcome, ClusterWaits.Kind.COMMIT);
    long begin = host.clock().nanos();
    try {
      Outcome result = outcome.get();
      host.telemetry().blocked(host.clock().nanos() - begin);
      return result;
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof IOException failure) {
        throw failure;
      }
      throw new IOException("cannot commit a write: " + Failures.describe(e), e);
    }
  }

  /** Waits until the command is no longer sent. An interrupted caller stops its retries. */
  void awaitEnd() {
    try {
      outcome.get();
    } catch (InterruptedException e) {
      thread.join().interrupt();
      outcome.handle((_, _) -> true).join();
      Thread.currentThread().interrupt();
    } catch (ExecutionException _) {
      // Only await() reports it.
    }
  }
}
