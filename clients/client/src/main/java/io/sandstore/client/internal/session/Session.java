package io.sandstore.client.internal.session;

import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.Moment;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.CloseSession;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.KeepSession;
import io.sandstore.wire.LockState;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.OpenSession;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * This client's name in the cluster, under which every request has a number of its own: a request
 * whose answer got lost is sent again under the same number and applied once.
 */
public final class Session {

  private static final int OUTSTANDING_MAX = 512;
  static final Duration RETRY = Duration.ofMillis(5);

  /**
   * A session is kept for a minute at least after it was used. If it is gone sooner after a request
   * was first sent, that request was not applied; later it may have been.
   */
  private static final Duration KNOWN_FOR = Duration.ofSeconds(45);

  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(2);

  /**
   * The cluster keeps locks for a minute after it heard of their session. For half of that nobody
   * asks whether it still does.
   */
  private static final Duration TRUSTED_FOR = Duration.ofSeconds(30);

  /** In place of a session: whichever there is. */
  public static final long ANY = 0;

  private final Host host;
  private final ClusterClient clusterClient;
  private final CacheSession cache;
  private final ScopedLock opening = new ScopedLock();
  private final Semaphore outstandingPermits = new Semaphore(OUTSTANDING_MAX);
  private final @Nullable HandoverState handover;
  private final Numbers numbers;
  private final WriteClock writeClock;

  /** That the client before this one had; 0: none. */
  private final long inherited;

  private long id;

  /** When something was sent last that the cluster did under this session; null: nothing yet. */
  private volatile @Nullable Confirmation confirmed;

  private record Confirmation(long session, Moment sent) {}

  /** Of the session, or of the attempt to begin one; 0 before that. */
  private volatile long nonce;

  private boolean closed;

  private final ScopedValue<List<Fence>> fences = ScopedValue.newInstance();
  private volatile Runnable expiryListener = () -> {};

  /**
   * @param handover where it is noted, and what the client before this one left; null: nowhere
   */
  public Session(
      Host host,
      ClusterClient clusterClient,
      CacheSession cache,
      @Nullable HandoverState handover) {
    this.host = host;
    this.clusterClient = clusterClient;
    this.cache = cache;
    this.writeClock = new WriteClock(host.clock());
    this.handover = handover;
    this.numbers = new Numbers(handover);
    this.inherited = handover == null ? 0 : handover.session();
    this.id = inherited;
    this.nonce = handover == null ? 0 : handover.nonce();
  }

  public Numbers numbers() {
    return numbers;
  }

  /** Sets what runs before an expired session is replaced. It must not wait. */
  public void onExpiry(Runnable listener) {
    expiryListener = listener;
  }

  /** Runs an action whose changes depend on a fence, in addition to the current ones. */
  public <T> T under(Fence fence, IoCall<T> action) throws IOException {
    return ScopedValue.where(fences, Stream.concat(fences().stream(), Stream.of(fence)).toList())
        .call(action::run);
  }

  /** Returns the fences that the calling thread runs {@link #under}. */
  public List<Fence> fences() {
    return fences.orElse(List.of());
  }

  /** The session that the client before this one had; 0: none. */
  public long inherited() {
    return inherited;
  }

  /**
   * Has a command applied exactly once, under this very session.
   *
   * @param request with the command, and on whose behalf
   * @param only the session; {@link #ANY}: whichever there is
   * @param file whose bytes it stores, if that is noted
   * @param bytes of them
   * @throws PosixException the command's refusal; ETIMEDOUT if the outcome is unknown; {@link
   *     #lost} if that session is gone
   */
  public Outcome apply(
      Mutate.Builder request,
      long only,
      HandoverState.@Nullable Open file,
      long bytes,
      Deadline deadline)
      throws IOException, InterruptedException {
    outstandingPermits.acquire();
    try {
      return applyNumbered(request, only, file, bytes, deadline);
    } finally {
      outstandingPermits.release();
    }
  }

  private Outcome applyNumbered(
      Mutate.Builder request,
      long only,
      HandoverState.@Nullable Open file,
      long bytes,
      Deadline deadline)
      throws IOException, InterruptedException {
    Numbers.Asked asked = numbers.askedFor(request.getCommandBuilder());
    while (true) {
      long session = only == ANY || isCurrent(only) ? open(deadline) : only;
      if (only != ANY && !isCurrent(only)) {
        PosixException lost = lost();
        lost.initCause(new PosixException(Errno.SESSION_EXPIRED, "the command was not applied"));
        throw lost;
      }
      if (numbers.areFull(asked) && !deadline.passed()) {
        host.clock().sleep(RETRY);
        continue;
      }
      Numbers.Numbered number =
          numbers.take(session, request.getCommandBuilder(), asked, file, bytes);
      final Moment sent = Moment.now(host.clock());
      boolean applied = false;
      try {
        if (number.isEarlier() && session != inherited) {
          throw unknown();
        }
        Outcome outcome = send(request, deadline);
        if (outcome.getFault().getErrno() == Errno.SESSION_EXPIRED) {
          forget(session);
          if (number.isEarlier() || !sent.isLessAgoThan(KNOWN_FOR)) {
            throw only == ANY ? unknown() : lost();
          }
          continue;
        }
        confirm(session, sent);
        writeClock.committed(outcome.getAttributes().getCtimeMs());
        if (outcome.getLock() == LockState.LOCK_DELEGATED) {
          return outcome; // The caller decides how long to wait for the delegation.
        }
        if (isDeferred(outcome) && !deadline.passed()) {
          host.clock().sleep(RETRY);
          continue;
        }
        Responses.check(outcome);
        applied = !outcome.hasStepFault() || outcome.getValue() > 0;
        return outcome;
      } finally {
        numbers.done(number, applied);
      }
    }
  }

  /**
   * Returns true if a command was not applied because too many responses are unacknowledged. The
   * EAGAIN of a delegated lock differs: it is the command's stored result, and never changes.
   */
  private static boolean isDeferred(Outcome outcome) {
    return outcome.getFault().getErrno() == Errno.EAGAIN
        && outcome.getLock() != LockState.LOCK_DELEGATED;
  }

  private static PosixException unknown() {
    return new PosixException(
        Errno.ETIMEDOUT,
        "the session expired before the response arrived:"
            + " the operation may have been applied");
  }

  /** Why nothing is done any more under a lock: others may have it by now. */
  public static PosixException lost() {
    return new PosixException(Errno.ESTALE, "the lock was lost: the client's session expired");
  }

  /** Returns true if a command is known to have had no effect, because its session had expired. */
  public static boolean wasFencedOff(PosixException e) {
    return e.getCause() instanceof PosixException cause && cause.errno() == Errno.SESSION_EXPIRED;
  }

  private void confirm(long session, Moment sent) {
    try (var _ = opening.hold()) {
      if (id == session && (confirmed == null || sent.nanos() - confirmed.sent.nanos() > 0)) {
        confirmed = new Confirmation(session, sent);
      }
    }
  }

  /** False of one that ended, as far as is known here. */
  public boolean isCurrent(long session) {
    try (var _ = opening.hold()) {
      return id == session && !closed;
    }
  }

  public WriteClock writeClock() {
    return writeClock;
  }

  /** True if the cluster is sure to have this session still. */
  public boolean isConfirmed(long session) {
    Confirmation last = confirmed;
    return last != null && last.session == session && last.sent.isLessAgoThan(TRUSTED_FOR);
  }

  /** Returns the number that all of this client's sessions share. */
  public long nonce() {
    return nonce;
  }

  private Outcome send(Mutate.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    ClusterWaits.note(ClusterWaits.Kind.COMMIT);
    return cache.call(Header.newBuilder().setMutate(request), deadline).getOutcome();
  }

  private static Mutate.Builder request(Command.Builder command) {
    return Mutate.newBuilder().setCommand(command);
  }

  public long id() throws IOException {
    return id(clusterClient.deadline());
  }

  /** Returns the session's ID, and opens the session first if there is none. */
  public long id(Deadline deadline) throws IOException {
    return Waits.interruptibly(() -> open(deadline));
  }

  long open(Deadline deadline) throws IOException, InterruptedException {
    try (var _ = opening.holdInterruptibly()) {
      if (closed) {
        clusterClient.requireNotAbandoned();
        throw new PosixException(Errno.EBADF, "the client is closed");
      }
      settleLeft(deadline);
      if (id == 0) {
        id = ask(deadline);
        note();
      }
      return id;
    }
  }

  private void note() {
    HandoverState notes = handover;
    if (notes != null) {
      notes.setSession(id, nonce);
    }
  }

  /**
   * To be called before anything is asked: what is still on its way from the client before this one
   * must not change what was seen.
   */
  public void settle(Deadline deadline) throws IOException, InterruptedException {
    if (!numbers.isSettled()) {
      try (var _ = opening.holdInterruptibly()) {
        settleLeft(deadline);
      }
    }
  }

  /**
   * Finds out what became of what the client before this one had sent. Its numbers are used for
   * commands that change nothing: one that was applied is answered as it was then, and one that is
   * still on its way comes too late.
   */
  private void settleLeft(Deadline deadline) throws IOException, InterruptedException {
    HandoverState.Request left = numbers.leftCommand();
    while (left != null) {
      Command.Builder keep =
          Command.newBuilder()
              .setKeepSession(KeepSession.getDefaultInstance())
              .setSession(inherited)
              .setSequence(left.sequence())
              .setAcknowledgedBelow(numbers.lowest());
      Outcome outcome = send(request(keep), deadline);
      if (isDeferred(outcome)) {
        throw new PosixException(Errno.ETIMEDOUT, outcome.getFault().getMessage());
      }
      if (outcome.getFault().getErrno() == Errno.SESSION_EXPIRED) {
        forget(inherited); // nothing of it is applied any more
      }
      numbers.settle(left, outcome.hasAttributes()); // which a write has, and this one has not
      left = numbers.leftCommand();
    }
    numbers.judge();
  }

  /** Under the same nonce until there is an answer: a session may have begun without one. */
  private long ask(Deadline deadline) throws IOException, InterruptedException {
    while (nonce == 0) {
      nonce = host.random().nextLong();
    }
    note();
    OpenSession op = OpenSession.newBuilder().setNonce(nonce).build();
    Outcome outcome = send(request(Command.newBuilder().setOpenSession(op)), deadline);
    return Responses.check(outcome).getValue();
  }

  /** Has the cluster forget this client; if that cannot be said now, it will by itself. */
  public void close() throws InterruptedException {
    try (var _ = opening.holdInterruptibly()) {
      closed = true;
      if (nonce != 0) {
        Deadline deadline = host.clock().deadline(CLOSE_LIMIT);
        long session = id != 0 ? id : ask(deadline);
        CloseSession op = CloseSession.newBuilder().setSession(session).setNonce(nonce).build();
        id = 0;
        nonce = 0;
        send(request(Command.newBuilder().setCloseSession(op)), deadline);
      }
    } catch (IOException e) {
      // It expires.
    }
  }

  /** Records that a session has expired. The next one reuses its nonce to reclaim the locks. */
  public void forget(long session) {
    try (var _ = opening.hold()) {
      if (id == session) {
        expiryListener.run();
        id = 0;
        confirmed = null;
        note();
      }
    }
  }
}
