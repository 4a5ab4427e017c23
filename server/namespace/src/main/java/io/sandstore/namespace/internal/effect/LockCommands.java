package io.sandstore.namespace.internal.effect;

import io.sandstore.lock.internal.FileLocks;
import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.lock.internal.FileLocks.Held;
import io.sandstore.lock.internal.FileLocks.Lapsed;
import io.sandstore.lock.internal.FileLocks.Owner;
import io.sandstore.lock.internal.FileLocks.Waiter;
import io.sandstore.lock.internal.LockMessages;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Locks;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CancelLock;
import io.sandstore.wire.Command;
import io.sandstore.wire.DelegateLocks;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ExpireLocks;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.FileLocksRecord;
import io.sandstore.wire.GetLock;
import io.sandstore.wire.LapsedLocksRecord;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.LockState;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReturnLocks;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Commands and questions about locks, between the wire and {@link Locks}. */
public record LockCommands(NamespaceState namespace) {

  private static final int ANSWERED_MAX = 1000;

  public Outcome lock(Command command) {
    LockFile op = command.getLockFile();
    requireRegular(op.getInode());
    Held wanted = LockMessages.wanted(command.getSession(), op);
    Outcome.Builder outcome = Outcome.newBuilder();
    try {
      outcome.setLock(lock(op, wanted));
    } catch (Refused refused) {
      if (!Reason.LOCKS_DELEGATED.is(refused.coded())) {
        throw refused;
      }
      outcome.setLock(LockState.LOCK_DELEGATED).setFault(refused.coded());
    }
    return outcome.setValue(namespace.locks.of(op.getInode()).countOf(wanted.owner())).build();
  }

  private LockState lock(LockFile op, Held lock) {
    boolean deadlocks = namespace.semantics().detectsDeadlocks();
    Held wanted = deadlocks ? LockMessages.inParty(lock, op.getParty()) : lock;
    Locks locks = namespace.locks;
    return switch (op.getHow()) {
      case TRY ->
          deadlocks
              ? locks.attempt(op.getInode(), wanted)
              : locks.attemptAsBeforeDeadlocks(op.getInode(), wanted);
      case WAIT -> locks.request(op.getInode(), wanted, op.getTicket());
      case UNLOCK -> {
        locks.unlock(op.getInode(), wanted);
        yield LockState.LOCK_NONE;
      }
      case RELEASE -> {
        locks.release(op.getInode(), wanted.owner());
        yield LockState.LOCK_NONE;
      }
      case UNRECOGNIZED -> throw new Refused(Errno.EPROTO, Reason.UNKNOWN_COMMAND);
    };
  }

  private void requireRegular(long inode) {
    if (!namespace.tree.open(inode).isRegular()) {
      throw new Refused(Errno.EINVAL, Reason.LOCK_NOT_REGULAR);
    }
  }

  public Outcome delegate(Command command) {
    DelegateLocks op = command.getDelegateLocks();
    requireRegular(op.getInode());
    Delegation wanted = new Delegation(command.getSession(), command.getSequence(), op.getShared());
    if (!namespace.locks.delegate(op.getInode(), wanted)) {
      return outcome(LockState.LOCK_REFUSED, 0);
    }
    Outcome.Builder granted =
        Outcome.newBuilder().setLock(LockState.LOCK_GRANTED).setValue(wanted.id());
    for (Held lock : namespace.locks.of(op.getInode()).heldBy(wanted.session())) {
      granted.addLocks(LockMessages.message(lock));
    }
    return granted.build();
  }

  /** A return that is repeated or late has no effect on a later delegation. */
  public Outcome returnDelegation(Command command) {
    ReturnLocks op = command.getReturnLocks();
    long session = command.getSession();
    Optional<Delegation> current = namespace.locks.of(op.getInode()).delegationOf(session);
    if (op.getDelegation() == 0) {
      current
          .filter(delegation -> delegation.id() < command.getSequence())
          .ifPresent(delegation -> namespace.locks.cancelDelegation(op.getInode(), delegation));
    } else if (current.isPresent() && current.get().id() == op.getDelegation()) {
      List<Held> locks =
          op.getLocksList().stream()
              .map(lock -> LockMessages.held(lock.toBuilder().setSession(session).build()))
              .toList();
      namespace.locks.returnDelegation(op.getInode(), current.get(), locks);
    }
    return Outcome.getDefaultInstance();
  }

  private static Outcome outcome(LockState state, int left) {
    return Outcome.newBuilder().setLock(state).setValue(left).build();
  }

  public Outcome cancel(Command command) {
    CancelLock op = command.getCancelLock();
    Owner owner = new Owner(command.getSession(), op.getOwner());
    boolean waited = namespace.locks.cancel(op.getInode(), command.getSession(), op.getTicket());
    return outcome(
        waited ? LockState.LOCK_NONE : LockState.LOCK_GRANTED,
        namespace.locks.of(op.getInode()).countOf(owner));
  }

  public Outcome expire(ExpireLocks op) {
    Map<Long, Long> nonces = new TreeMap<>();
    namespace.sessions.sessions.live.forEach(
        (id, session) -> {
          if (session.usedMs() < op.getUnusedSinceMs() && namespace.locks.isUsedBy(id)) {
            nonces.put(id, session.nonce());
          }
        });
    if (namespace.semantics().reclaimsLapsedLocks()) {
      nonces.forEach((id, nonce) -> namespace.locks.lapsed.lapse(id, nonce, this::ctimeOf));
    }
    namespace.sessions.expire(op.getUnusedSinceMs(), nonces::containsKey);
    return Outcome.getDefaultInstance();
  }

  /** Gives a new session what remains of the locks of its client's expired session. */
  public void reclaim(long session, long nonce) {
    namespace.locks.lapsed.reclaim(session, nonce, this::ctimeOf);
  }

  private long ctimeOf(long id) {
    Inode inode = namespace.tree.inodes.get(id);
    return inode == null ? 0 : inode.ctimeMs();
  }

  public Answer answer(GetLock op) {
    namespace.tree.open(op.getInode());
    if (op.getTicket() == 0) {
      return holders(op);
    }
    if (namespace.sessions.sessions.get(op.getSession()) == null) {
      throw new Refused(Errno.SESSION_EXPIRED, Reason.SESSION_EXPIRED, op.getSession());
    }
    boolean waits = namespace.locks.isWaiting(op.getInode(), op.getSession(), op.getTicket());
    return Answer.newBuilder()
        .setLock(waits ? LockState.LOCK_QUEUED : LockState.LOCK_GRANTED)
        .build();
  }

  private Answer holders(GetLock op) {
    if (LockMessages.isNoRange(op.getStart(), op.getLength())) {
      throw new Refused(Errno.EINVAL, Reason.LOCK_RANGE_INVALID);
    }
    Held range = LockMessages.range(op.getStart(), op.getLength());
    List<FileLock> found =
        all(namespace.locks.of(op.getInode()), range).limit(ANSWERED_MAX + 1L).toList();
    return Answer.newBuilder()
        .addAllLocks(found.subList(0, Math.min(ANSWERED_MAX, found.size())))
        .setMore(found.size() > ANSWERED_MAX)
        .build();
  }

  /** Delegations come first, so that the limit of an answer does not hide them. */
  private static Stream<FileLock> all(FileLocks locks, Held range) {
    return Stream.of(
            locks.delegations().stream().map(LockCommands::message),
            locks.held().stream()
                .filter(range::overlaps)
                .map(one -> LockMessages.message(one).build()),
            locks.waiters().stream()
                .filter(waiter -> range.overlaps(waiter.wanted()))
                .map(LockCommands::message))
        .flatMap(part -> part);
  }

  private static FileLock message(Waiter waiter) {
    return LockMessages.message(waiter.wanted())
        .setWaiting(true)
        .setTicket(waiter.ticket())
        .build();
  }

  private static FileLock message(Delegation delegation) {
    return FileLock.newBuilder()
        .setDelegated(true)
        .setSession(delegation.session())
        .setTicket(delegation.id())
        .setShared(delegation.shared())
        .build();
  }

  /** What a snapshot says of a file. */
  public static FileLocksRecord record(long inode, FileLocks locks) {
    FileLocksRecord.Builder record = FileLocksRecord.newBuilder().setInode(inode);
    all(locks, LockMessages.range(0, 0)).forEach(record::addLocks);
    for (Lapsed lapsed : locks.lapsed()) {
      record.addLapsed(
          LapsedLocksRecord.newBuilder()
              .setSession(lapsed.session())
              .setNonce(lapsed.nonce())
              .setCtimeMs(lapsed.ctimeMs())
              .addAllLocks(all(lapsed.locks(), LockMessages.range(0, 0)).toList()));
    }
    return record.build();
  }

  public static FileLocks of(FileLocksRecord record) {
    return of(record.getLocksList())
        .withLapsed(record.getLapsedList().stream().map(LockCommands::lapsed).toList());
  }

  private static Lapsed lapsed(LapsedLocksRecord record) {
    return new Lapsed(
        record.getSession(), record.getNonce(), record.getCtimeMs(), of(record.getLocksList()));
  }

  private static FileLocks of(List<FileLock> locks) {
    return new FileLocks(
        locks.stream()
            .filter(lock -> !lock.getWaiting() && !lock.getDelegated())
            .map(LockMessages::held)
            .toList(),
        locks.stream()
            .filter(FileLock::getWaiting)
            .map(lock -> new Waiter(LockMessages.held(lock), lock.getTicket()))
            .toList(),
        locks.stream()
            .filter(FileLock::getDelegated)
            .map(lock -> new Delegation(lock.getSession(), lock.getTicket(), lock.getShared()))
            .toList());
  }
}
