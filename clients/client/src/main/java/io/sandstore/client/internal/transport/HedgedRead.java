package io.sandstore.client.internal.transport;

import io.sandstore.client.internal.transport.ReplicaSelector.Route;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.rpc.DamagedException;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.Transfers;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A ReadBlock or ReadRanges request to one holder. If that takes longer than usual, or fails, a
 * second one is asked as well, and whoever answers first wins; a holder that was overtaken is
 * suspect from then on. One caller waits for it, once, or gives it up.
 */
public final class HedgedRead implements PendingRead {

  private final Host host;
  private final HedgeDelay hedges;
  private final Transfers downloads;
  private final Header request;
  private final Deadline limit;
  private final Attempt first;

  HedgedRead(
      Host host,
      HedgeDelay hedges,
      Transfers downloads,
      Header request,
      Route route,
      Deadline limit) {
    this.host = host;
    this.hedges = hedges;
    this.downloads = downloads;
    this.request = request;
    this.limit = limit;
    this.first = new Attempt(route);
  }

  /**
   * The answer, to be released by the caller.
   *
   * @param other whom else to ask, given who was asked first
   * @throws PosixException if a holder refused
   * @throws DamagedException if the bytes are not what the holder's checksums say
   * @throws IOException if nobody answered in time
   */
  Frame await(Function<RpcClient, Optional<RpcClient>> other)
      throws IOException, InterruptedException {
    List<Attempt> attempts = new ArrayList<>(List.of(first));
    @Nullable Attempt winner = null;
    ClusterWaits.noteUnlessDone(first.arrival, ClusterWaits.Kind.DATA);
    try {
      if (Waits.succeeds(host.clock(), first.arrival, untilHedge())) {
        winner = first;
      } else {
        if (hedges.mayHedge()) {
          other.apply(first.peer).ifPresent(second -> attempts.add(new Attempt(Route.to(second))));
        }
        winner = firstToArrive(attempts);
        if (winner != first && !first.arrival.isCompletedExceptionally()) {
          Optional<Frame> complete = winner.completeAnswer();
          if (complete.isPresent()) {
            first.peer.failed();
            return complete.get();
          }
          attempts.remove(winner);
          winner = firstToArrive(attempts);
        }
        for (Attempt attempt : attempts) {
          // The second replica started late, so losing the race says nothing about it.
          if (attempt.arrival.isCompletedExceptionally()) {
            attempt.peer.failed();
          }
        }
      }
      return winner.answer();
    } finally {
      for (Attempt loser : attempts) {
        if (loser != winner) {
          loser.giveUp();
        }
      }
    }
  }

  @Override
  public void giveUp() {
    first.giveUp();
  }

  private Duration untilHedge() {
    Duration passed = Duration.ofNanos(host.clock().nanos() - first.begunNanos);
    Duration rest = hedges.delay().minus(passed);
    return limit.leftAtMost(rest.isNegative() ? Duration.ZERO : rest);
  }

  private Attempt firstToArrive(List<Attempt> attempts) throws IOException, InterruptedException {
    CompletableFuture<Attempt> race = new CompletableFuture<>();
    CompletableFuture<?>[] all =
        attempts.stream().map(a -> a.arrival).toArray(CompletableFuture[]::new);
    for (Attempt attempt : attempts) {
      attempt.arrival.thenAccept(call -> race.complete(attempt));
    }
    CompletableFuture.allOf(all)
        .whenComplete(
            (done, failure) -> {
              if (failure != null) {
                race.completeExceptionally(failure); // unless one arrived: then it is complete
              }
            });
    try {
      return host.clock().await(race, limit.left());
    } catch (ExecutionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new LostException("no replica responded: " + Failures.describe(cause), cause);
    } catch (TimeoutException e) {
      downloads.attempted(first.begunNanos);
      attempts.forEach(attempt -> attempt.peer.failed());
      String what =
          request.hasReadBlock() ? "block " + request.getReadBlock().getBlock() : "block ranges";
      throw new LostException("reading " + what + " timed out on all replicas", e);
    }
  }

  /** One holder, asked. */
  private final class Attempt {
    final RpcClient peer;
    final long begunNanos = host.clock().nanos();

    /** Done when the answer is here, or will not come. */
    final CompletableFuture<RpcClient.Call> arrival = new CompletableFuture<>();

    private RpcClient.@Nullable Call call;
    private boolean givenUp;

    Attempt(Route route) {
      this.peer = route.peer();
      int lane = route.lane();
      if (peer.isOpen(lane)) {
        begin(lane);
      } else {
        host.threads().start("dial", () -> begin(lane)); // which may take as long as it likes
      }
    }

    private void begin(int lane) {
      try {
        RpcClient.Call begun = peer.begin(lane, request.toBuilder(), Frame.NO_PAYLOAD, limit);
        synchronized (this) {
          call = begun;
          if (givenUp) {
            begun.giveUp();
          }
        }
        begun.onArrival(failure -> arrived(begun, failure));
      } catch (IOException e) {
        arrival.completeExceptionally(e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        arrival.completeExceptionally(e);
      }
    }

    private void arrived(RpcClient.Call begun, @Nullable Throwable failure) {
      if (failure == null) {
        long nanos = host.clock().nanos() - begunNanos;
        hedges.answered(nanos);
        hedges.transferred(request.getReadBlock().getLength(), nanos);
        downloads.attempted(begunNanos);
        arrival.complete(begun);
      } else {
        arrival.completeExceptionally(failure);
      }
    }

    Frame answer() throws IOException, InterruptedException {
      return arrival.resultNow().await();
    }

    /** Returns empty if the node was busy, or lacks some of the ranges. */
    Optional<Frame> completeAnswer() throws IOException, InterruptedException {
      try {
        Frame frame = answer();
        if (frame.header().getReadRangesReply().getMissingCount() == 0) {
          return Optional.of(frame);
        }
        frame.close();
      } catch (PosixException e) {
        if (e.errno() != Errno.EAGAIN) {
          throw e;
        }
      }
      return Optional.empty();
    }

    synchronized void giveUp() {
      givenUp = true;
      if (call != null) {
        call.giveUp();
      }
    }
  }
}
