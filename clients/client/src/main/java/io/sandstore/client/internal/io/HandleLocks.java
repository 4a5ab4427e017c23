package io.sandstore.client.internal.io;

import io.sandstore.client.LockHolder;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CancelLock;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.GetLock;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.LockState;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * The locks of one open file. They belong to the client's session. After it has expired they are
 * either reclaimed by the next session, or lost, which fails every {@link LockGroup} they are in.
 */
public final class HandleLocks {

  /** How long a node may hold back the answer to one that waits. */
  private static final Duration POLL = Duration.ofMillis(1500);

  /** A node that lags behind does not hold it back; then so long passes between two questions. */
  private static final Duration POLL_MIN = Duration.ofMillis(100);

  /** How often a thread tries while another one waits for a lock of the same handle. */
  private static final Duration RETRY = Duration.ofMillis(250);

  private static final Duration RELEASE_LIMIT = Duration.ofSeconds(2);

  /**
   * How long a non-blocking attempt waits for a delegation: longer than a dead client's session.
   */
  private static final Duration RECALL_LIMIT = Duration.ofSeconds(90);

  /** In place of an expired session of a predecessor process. */
  private static final long EXPIRED = -1;

  private final Host host;
  private final ClusterClient cluster;
  private final Session clientSession;
  private final MetadataClient metadata;
  private final LockKeeper keeper;
  private final long inode;
  private volatile boolean isPrivate;
  private final long owner;

  /** Around a command and what is noted of its outcome. */
  private final ScopedLock commands = new ScopedLock();

  /** An owner waits for one lock at a time. */
  private final Semaphore waiting = new Semaphore(1);

  /** Whose session has the locks; 0: there are none. */
  private volatile long session;

  private volatile boolean closed;

  // Changed under this object's monitor, which is never held while waiting.
  private final List<LockGroup> groups = new ArrayList<>(1);

  /** Whether a lock was granted. A request that only waits has nothing to lose. */
  private volatile boolean held;

  private volatile boolean lost;

  /** Whether the last lock that was granted is shared. */
  private volatile boolean shared;

  /** The session in which the current wait was queued. */
  private volatile long waitSession;

  /** Whose waits are taken for one; 0: just this handle's. */
  private volatile long party;

  /** Of a wait that could not be cancelled; 0: none. */
  private long abandoned;

  /** A client before this one may have waited for a lock. */
  private boolean inherited;

  private final HandoverState.@Nullable Open noted;

  public HandleLocks(
      Host host,
      ClusterClient cluster,
      Session clientSession,
      MetadataClient metadata,
      LockKeeper keeper,
      long inode,
      long owner,
      HandoverState.@Nullable Open noted) {
    this.host = host;
    this.cluster = cluster;
    this.clientSession = clientSession;
    this.metadata = metadata;
    this.keeper = keeper;
    this.inode = inode;
    this.owner = owner;
    this.noted = noted;
  }

  /** What a client before this one had locked, this one has, as long as the session lasts. */
  public void inherit() {
    if (noted != null && noted.isLocked()) {
      inherited = true;
      session =
          noted.isLapsed() || clientSession.inherited() == 0 ? EXPIRED : clientSession.inherited();
      setHeld(true);
      keeper.add(this);
      if (!clientSession.isCurrent(session)) {
        sessionExpired();
      }
    }
  }

  public void waitAs(long newParty) {
    party = newParty == 0 ? 0 : newParty | Long.MIN_VALUE; // a handle by itself has a positive one
  }

  /** The session that has locks of this handle; 0 if there are none. */
  public long session() {
    return session;
  }

  /** Makes a group depend on the locks that this handle holds, now or later. */
  public synchronized void join(LockGroup group) {
    groups.removeIf(LockGroup::hasFailed);
    if (lost) {
      group.fail(Session.lost());
    } else if (!groups.contains(group)) {
      groups.add(group);
      if (held) {
        group.add(this);
      }
    }
  }

  private synchronized void setHeld(boolean holds) {
    if (held != holds) {
      held = holds;
      groups.forEach(holds ? group -> group.add(this) : group -> group.remove(this));
    }
  }

  synchronized void lose() {
    lost = true;
    groups.forEach(group -> group.fail(Session.lost()));
  }

  /** Tells a successor process that the session which it inherits may not have these locks. */
  void sessionExpired() {
    if (noted != null) {
      noted.setLapsed(true);
    }
  }

  boolean isClosed() {
    return closed;
  }

  long inode() {
    return inode;
  }

  /** See {@code LockFence.keepPrivate}. */
  public void keepPrivate() {
    isPrivate = true;
  }

  long owner() {
    return owner;
  }

  /**
   * If the session has expired, finds out whether its successor has reclaimed the locks. The
   * cluster restores all locks of a file or none, so their number tells.
   */
  void reclaim(Deadline deadline) throws IOException {
    try (var _ = commands.hold()) {
      while (isExpired()) {
        long next = clientSession.id(deadline);
        Outcome outcome;
        try {
          outcome = sendCancel(0, next, deadline); // No wait has this ticket.
        } catch (PosixException e) {
          if (clientSession.isCurrent(next)) {
            throw e;
          }
          continue;
        }
        if (held && outcome.getValue() == 0) {
          lose();
        }
        session = next;
        abandoned = 0;
        if (noted != null) {
          noted.setLapsed(false);
        }
        note(outcome);
      }
    }
  }

  private boolean isExpired() {
    long holds = session;
    return holds != 0 && !clientSession.isConfirmed(holds) && !clientSession.isCurrent(holds);
  }

  /** See {@link LockDelegations#expectRelease}. */
  public void expectRelease() throws IOException {
    long holds = session;
    if (held && holds != 0) {
      keeper.delegations().expectRelease(inode, owner, holds, shared, cluster.deadline());
    }
  }

  /**
   * @return false if somebody else had it all the time
   * @throws PosixException EDEADLK, ENOLCK; ETIMEDOUT if the cluster did not answer: whether the
   *     lock is held is known after the next call
   */
  public boolean acquire(LockFile.Builder op, Duration limit) throws IOException {
    Deadline until = host.clock().deadline(limit);
    try {
      if (limit.isZero()) {
        Deadline recalled = host.clock().deadline(RECALL_LIMIT);
        boolean releasing = keeper.delegations().expectsRelease(inode);
        boolean granted = attempt(op, recalled);
        if (granted || !releasing) {
          return granted;
        }
        keeper.delegations().awaitRelease(inode);
        return attempt(op, recalled);
      }
      while (!waiting.tryAcquire()) {
        if (attempt(op, until)) {
          return true;
        }
        if (until.passed()) {
          return false;
        }
        host.clock().sleep(until.leftAtMost(RETRY));
      }
      try {
        boolean granted = queue(op, until);
        checkOpen(); // a wait ends with the handle, too
        return granted;
      } finally {
        waiting.release();
      }
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  /** A wait ends with its session, and is then queued again. */
  private boolean queue(LockFile.Builder op, Deadline until)
      throws IOException, InterruptedException {
    while (true) {
      LockState state = decide(op.setHow(LockFile.How.WAIT), until);
      if (state != LockState.LOCK_QUEUED) {
        return state == LockState.LOCK_GRANTED;
      }
      try {
        if (!await(op.getTicket(), until)) {
          return false;
        }
      } catch (PosixException e) {
        if (e.errno() != Errno.ESTALE || clientSession.isCurrent(waitSession)) {
          throw e;
        }
        continue;
      }
      try (var _ = commands.hold()) {
        if (session == waitSession) {
          granted(op);
          return true;
        }
      }
    }
  }

  private void granted(LockFile.Builder op) {
    shared = op.getShared();
    setHeld(true);
  }

  private boolean attempt(LockFile.Builder op, Deadline until)
      throws IOException, InterruptedException {
    return decide(op.setHow(LockFile.How.TRY), until) == LockState.LOCK_GRANTED;
  }

  /** Repeats a request while its result depends on a delegation that has not been returned. */
  private LockState decide(LockFile.Builder op, Deadline until)
      throws IOException, InterruptedException {
    while (true) {
      LockState state = command(op, cluster.deadline()).getLock();
      if (state != LockState.LOCK_DELEGATED || until.passed()) {
        return state;
      }
      host.clock().sleep(until.leftAtMost(POLL_MIN));
    }
  }

  private boolean await(long ticket, Deadline until) throws IOException, InterruptedException {
    try {
      while (!until.passed()) {
        long begin = host.clock().nanos();
        if (poll(ticket, until)) {
          return true;
        }
        if (host.clock().nanos() - begin < POLL_MIN.toNanos()) {
          host.clock().sleep(until.leftAtMost(POLL_MIN));
        }
      }
      return cancel(ticket);
    } catch (InterruptedException e) {
      if (cancel(ticket)) {
        Thread.currentThread().interrupt();
        return true;
      }
      throw e;
    }
  }

  /** True if the lock came. */
  private boolean poll(long ticket, Deadline until) throws IOException, InterruptedException {
    keeper.polls().acquire();
    try {
      // A waiter that is queued for a poll may already have its lock, and keep others waiting.
      Duration limit = until.leftAtMost(keeper.polls().hasQueuedThreads() ? POLL_MIN : POLL);
      GetLock op =
          GetLock.newBuilder()
              .setInode(inode)
              .setSession(waitSession)
              .setTicket(ticket)
              .setWaitMs((int) limit.toMillis())
              .build();
      Answer answer = metadata.queryInterruptibly(Query.newBuilder().setGetLock(op));
      return answer.getLock() == LockState.LOCK_GRANTED;
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        return false; // the wait goes on where it is; whether it still is there is asked again
      }
      if (e.errno() == Errno.SESSION_EXPIRED) {
        clientSession.forget(waitSession);
        throw Session.lost();
      }
      throw e;
    } finally {
      keeper.polls().release();
    }
  }

  /** True if the lock came before. */
  private boolean cancel(long ticket) throws IOException {
    try (var _ = commands.hold()) {
      checkOpen();
      if (!clientSession.isCurrent(waitSession)) {
        throw Session.lost();
      }
      abandoned = ticket;
      return cancelAbandoned();
    }
  }

  private boolean cancelAbandoned() throws IOException {
    Outcome outcome = sendCancel(abandoned, waitSession, cluster.deadline());
    abandoned = 0;
    note(outcome);
    return outcome.getLock() == LockState.LOCK_GRANTED;
  }

  private Outcome sendCancel(long ticket, long in, Deadline deadline) throws IOException {
    CancelLock op =
        CancelLock.newBuilder().setInode(inode).setTicket(ticket).setOwner(owner).build();
    return keeper
        .delegations()
        .send(inode, deadline, () -> finish(Command.newBuilder().setCancelLock(op), in, deadline));
  }

  public void unlock(LockFile.Builder op) throws IOException {
    if (session != 0) {
      command(op.setHow(LockFile.How.UNLOCK), cluster.deadline());
    }
  }

  /** One that waits for the answer holds up others, but not one that waits for its lock. */
  private Outcome command(LockFile.Builder op, Deadline deadline) throws IOException {
    try (var _ = commands.hold()) {
      checkOpen();
      op.setInode(inode).setOwner(owner).setParty(party);
      while (true) {
        reclaim(deadline);
        if (lost) {
          throw Session.lost();
        }
        boolean first = session == 0;
        try {
          cancelEarlierWait();
          Outcome outcome = bound(op, deadline);
          if (outcome.getLock() == LockState.LOCK_GRANTED) {
            granted(op);
          } else if (outcome.getLock() == LockState.LOCK_QUEUED) {
            waitSession = session;
          }
          note(outcome);
          return outcome;
        } catch (PosixException e) {
          if (e.errno() == Errno.ESTALE && isExpired()) {
            continue; // Lock commands are idempotent.
          }
          if (first && e.errno() != Errno.ETIMEDOUT) {
            note(Outcome.getDefaultInstance()); // there is nothing that could be lost
          }
          throw e;
        }
      }
    }
  }

  private void cancelEarlierWait() throws IOException {
    if (inherited) {
      abandoned = inheritedWait();
      waitSession = session;
      inherited = false;
    }
    if (abandoned != 0) {
      cancelAbandoned();
    }
  }

  /** The ticket of a wait of which only a client before this one knew; 0: there is none. */
  private long inheritedWait() throws IOException {
    GetLock op = GetLock.newBuilder().setInode(inode).build();
    return metadata.query(Query.newBuilder().setGetLock(op)).getLocksList().stream()
        .filter(FileLock::getWaiting)
        .filter(lock -> lock.getSession() == session && lock.getOwner() == owner)
        .mapToLong(FileLock::getTicket)
        .findFirst()
        .orElse(0);
  }

  private Outcome bound(LockFile.Builder op, Deadline deadline) throws IOException {
    if (session == 0) {
      session = clientSession.id(deadline);
    }
    noteLocked(true);
    keeper.add(this);
    return keeper
        .delegations()
        .apply(op.build(), isPrivate, session, deadline, () -> send(op, deadline));
  }

  /** A wait gets its ticket only here, so that no ticket exceeds the number of commands. */
  private Outcome send(LockFile.Builder op, Deadline deadline) throws IOException {
    if (op.getHow() == LockFile.How.WAIT) {
      op.setTicket(keeper.nextTicket());
    }
    return finish(Command.newBuilder().setLockFile(op), session, deadline);
  }

  /** An interrupt would leave open whether there is a lock. */
  private Outcome finish(Command.Builder command, long in, Deadline deadline) throws IOException {
    return Uninterrupted.run(host, () -> metadata.mutate(command, in, deadline));
  }

  private void checkOpen() throws PosixException {
    if (closed) {
      throw new PosixException(Errno.EBADF, "the file is closed");
    }
  }

  /** After each command it is said how many locks and waits the handle has. */
  private void note(Outcome outcome) {
    if (outcome.getValue() == 0) {
      setHeld(false);
      session = 0;
      keeper.remove(this);
      noteLocked(false);
    }
  }

  private void noteLocked(boolean locked) {
    if (noted != null) {
      noted.setLocked(locked);
    }
  }

  /**
   * Locks of the file, of whomever, that overlap a range, and who waits for some; 1,000 at most.
   */
  public List<LockHolder> holders(long start, long length) throws IOException {
    GetLock op = GetLock.newBuilder().setInode(inode).setStart(start).setLength(length).build();
    long own = session;
    Optional<List<FileLock>> local =
        keeper.delegations().list(inode, start, length, cluster.deadline());
    List<FileLock> locks =
        local.isPresent()
            ? local.get()
            : metadata.query(Query.newBuilder().setGetLock(op)).getLocksList();
    return locks.stream()
        .map(lock -> FromWire.holder(lock, lock.getSession() == own && lock.getOwner() == owner))
        .toList();
  }

  /** Gives up all; if that cannot be said now, it is said later. */
  public void close() {
    try (var _ = commands.hold()) {
      closed = true;
      if (session == 0) {
        return;
      }
      LockFile release =
          LockFile.newBuilder()
              .setInode(inode)
              .setOwner(owner)
              .setHow(LockFile.How.RELEASE)
              .build();
      if (keeper.isClosing()) {
        return; // The locks end with the session, and fence the other handles until then.
      }
      Deadline deadline = host.clock().deadline(RELEASE_LIMIT);
      if (!confirm(deadline)) {
        return; // The keeper closes it again when the cluster responds.
      }
      long holds = session;
      setHeld(false);
      session = 0;
      keeper.remove(this);
      if (holds != 0) {
        keeper.release(release, holds, deadline);
      }
    }
  }

  /** Other handles may still buffer what was written under these locks. */
  private boolean confirm(Deadline deadline) {
    try {
      if (held && !clientSession.isConfirmed(session)) {
        Uninterrupted.finish(host, () -> keeper.keep(session, deadline));
        reclaim(deadline);
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
