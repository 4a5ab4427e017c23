package io.sandstore.client.internal.io;

import io.sandstore.client.internal.session.LockRecord;
import io.sandstore.host.internal.Moment;
import io.sandstore.lock.internal.FileLocks;
import io.sandstore.lock.internal.FileLocks.Held;
import io.sandstore.lock.internal.LockMessages;
import io.sandstore.wire.Command;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.LockState;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReturnLocks;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * One delegation, from its request to its return, and the locks that this client holds under it.
 * Every change is in the {@link LockRecord} before its caller learns of it. {@link LockDelegations}
 * serializes all calls except {@link #recall} and {@link #isCurrent}.
 */
final class LockDelegation {

  /** It is returned after this long without a use, since a crash would then block other clients. */
  static final Duration IDLE = Duration.ofMillis(500);

  /**
   * It is not used for longer than this after its request, which renewed the session. A local lock
   * therefore survives as long a pause as any other.
   */
  private static final Duration TERM = Duration.ofSeconds(10);

  private static final int RECENT_MAX = 8;

  @SuppressWarnings("ArrayRecordComponent") // Never compared or changed.
  private record Serialized(Command command, byte[] bytes) {}

  /** The commands for recent sets of locks. A database cycles through a few in each transaction. */
  private final Map<List<Held>, Serialized> recent = new HashMap<>();

  final long session;
  final int slot;
  private final LockRecord record;
  private final Moment requested;

  /** The cache epoch whose invalidations recall it. */
  private final long epoch;

  private final boolean shared;

  /** The command that returns it in its current state. */
  private Command returning;

  private FileLocks locks = FileLocks.NONE;
  private boolean hasAllLocks;
  private volatile long usedNanos;
  private volatile boolean recalled;

  private LockDelegation(
      LockRecord record, int slot, Command returning, Moment now, long epoch, boolean shared) {
    this.session = returning.getSession();
    this.record = record;
    this.slot = slot;
    this.returning = returning;
    this.requested = now;
    this.usedNanos = now.nanos();
    this.epoch = epoch;
    this.shared = shared;
  }

  /** Records a request before it is sent, because it may be granted without a response. */
  static LockDelegation requested(
      LockRecord record,
      int slot,
      long session,
      long inode,
      boolean shared,
      Moment now,
      long epoch) {
    Command returning =
        Command.newBuilder()
            .setSession(session)
            .setReturnLocks(ReturnLocks.newBuilder().setInode(inode))
            .build();
    record.write(slot, returning.toByteArray());
    return new LockDelegation(record, slot, returning, now, epoch, shared);
  }

  /** Restores a predecessor's delegation, which can only be returned. */
  static LockDelegation inherited(LockRecord record, int slot, Command returning, Moment now) {
    LockDelegation delegation = new LockDelegation(record, slot, returning, now, 0, false);
    delegation.recall();
    return delegation;
  }

  void granted(Outcome grant) {
    hasAllLocks = true;
    usedNanos = requested.clock().nanos();
    List<Held> held = grant.getLocksList().stream().map(LockMessages::held).toList();
    recent.clear();
    store(grant.getValue(), new FileLocks(held, List.of(), List.of()));
  }

  private void store(long id, FileLocks changed) {
    if (recent.size() >= RECENT_MAX) {
      recent.clear();
    }
    Serialized next = recent.computeIfAbsent(changed.held(), held -> serialize(id, held));
    returning = next.command;
    locks = changed;
    record.write(slot, next.bytes);
  }

  private Serialized serialize(long id, List<Held> held) {
    ReturnLocks.Builder op =
        ReturnLocks.newBuilder().setInode(returning().getInode()).setDelegation(id);
    held.forEach(lock -> op.addLocks(LockMessages.message(lock).clearSession()));
    Command command = Command.newBuilder().setSession(session).setReturnLocks(op).build();
    return new Serialized(command, command.toByteArray());
  }

  ReturnLocks returning() {
    return returning.getReturnLocks();
  }

  /** Returns true from the grant until a return may have reached the cluster. */
  boolean hasAllLocks() {
    return hasAllLocks;
  }

  void beginReturn() {
    hasAllLocks = false;
    recall();
  }

  /** Ends its use for good. */
  void recall() {
    recalled = true;
  }

  /** Returns false once it should be returned. */
  boolean isCurrent(long currentEpoch) {
    return !recalled
        && epoch == currentEpoch
        && requested.isLessAgoThan(TERM)
        && requested.clock().nanos() - usedNanos < IDLE.toNanos();
  }

  boolean isShared() {
    return shared;
  }

  /**
   * Applies a lock command as the cluster would. Returns empty for what only the cluster does:
   * queueing a waiter, rejecting a range, and holding more locks than a return can carry.
   */
  Optional<Outcome> apply(LockFile op) {
    if (LockMessages.isNoRange(op.getStart(), op.getLength())) {
      return Optional.empty();
    }
    Held wanted = LockMessages.inParty(LockMessages.wanted(session, op), op.getParty());
    FileLocks after;
    LockState state = LockState.LOCK_NONE;
    if (op.getHow() == LockFile.How.UNLOCK) {
      after = locks.without(wanted);
    } else if (op.getHow() == LockFile.How.RELEASE) {
      after = locks.withoutThoseOf(session, owner -> owner == op.getOwner());
    } else if (!locks.isHeldAgainst(wanted)) {
      assert op.getShared() || !shared : "a shared delegation covers only shared locks";
      after = locks.with(wanted);
      state = LockState.LOCK_GRANTED;
    } else if (op.getHow() == LockFile.How.TRY) {
      after = wanted.whole() ? locks.without(wanted) : locks; // A failed flock conversion unlocks.
      state = LockState.LOCK_REFUSED;
    } else {
      return Optional.empty();
    }
    if (after.held().size() > FileLocks.Delegation.LOCKS_MAX) {
      return Optional.empty();
    }
    usedNanos = requested.clock().nanos();
    store(returning().getDelegation(), after);
    return Optional.of(
        Outcome.newBuilder().setLock(state).setValue(after.countOf(wanted.owner())).build());
  }

  /** Returns the locks that overlap a range, or empty if the range is invalid. */
  Optional<List<FileLock>> list(long start, long length) {
    assert !shared : "other sessions may hold locks";
    if (LockMessages.isNoRange(start, length)) {
      return Optional.empty();
    }
    usedNanos = requested.clock().nanos();
    return Optional.of(
        locks.held().stream()
            .filter(LockMessages.range(start, length)::overlaps)
            .map(lock -> LockMessages.message(lock).build())
            .toList());
  }
}
