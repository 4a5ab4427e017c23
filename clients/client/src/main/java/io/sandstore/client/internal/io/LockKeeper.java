package io.sandstore.client.internal.io;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.KeepSession;
import io.sandstore.wire.LockFile;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Says for a client that has locks that it is there, though it may do nothing: the cluster keeps
 * them for a minute without a word. Costs one small command every ten seconds, however many locks
 * there are. Repeats what could not be said when a file with locks was closed.
 */
public final class LockKeeper {

  private static final Duration EVERY = Duration.ofSeconds(10);

  /** Questions of waiting threads under way at a time; the others take turns. */
  private static final int POLLS_MAX = 64;

  private final Host host;
  private final ClusterClient cluster;
  private final Session clientSession;
  private final BooleanSupplier closing;
  private final MetadataClient metadata;
  private final LockDelegations delegations;
  private final Set<HandleLocks> handles = ConcurrentHashMap.newKeySet();

  /** Locks to be given up, by their handle, and whose session they are. */
  private final Map<LockFile, Long> releases =
      new ConcurrentSkipListMap<>(
          Comparator.comparingLong(LockFile::getOwner).thenComparingLong(LockFile::getInode));

  private final Semaphore polls = new Semaphore(POLLS_MAX, true);
  private final AtomicBoolean keeping = new AtomicBoolean();
  private final AtomicLong tickets;

  /**
   * @param lastTicket no earlier lock wait of this session has a higher ticket
   */
  public LockKeeper(
      Host host,
      ClusterClient cluster,
      Session clientSession,
      BooleanSupplier closing,
      MetadataClient metadata,
      LockDelegations delegations,
      long lastTicket) {
    this.host = host;
    this.cluster = cluster;
    this.clientSession = clientSession;
    this.closing = closing;
    this.metadata = metadata;
    this.delegations = delegations;
    this.tickets = new AtomicLong(lastTicket);
    clientSession.onExpiry(() -> handles.forEach(HandleLocks::sessionExpired));
  }

  /** Returns a new ID for a lock wait, unique within this client. */
  long nextTicket() {
    return tickets.incrementAndGet();
  }

  LockDelegations delegations() {
    return delegations;
  }

  boolean isClosing() {
    return closing.getAsBoolean();
  }

  Semaphore polls() {
    return polls;
  }

  void add(HandleLocks handle) {
    handles.add(handle);
    start();
  }

  void remove(HandleLocks handle) {
    handles.remove(handle);
  }

  /**
   * Treats this client's locks on a file as lost. The cluster has them until their handles close.
   */
  public void breakLocks(long inode) {
    handles.stream().filter(handle -> handle.inode() == inode).forEach(HandleLocks::lose);
  }

  private void start() {
    if (keeping.compareAndSet(false, true)) {
      host.threads().start("keep locks", this::loop);
    }
  }

  private boolean isNeeded() {
    return !closing.getAsBoolean() && !(handles.isEmpty() && releases.isEmpty());
  }

  private void loop() {
    try {
      while (isNeeded()) {
        host.clock().sleep(EVERY);
        round();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      keeping.set(false);
      if (isNeeded() && !Thread.currentThread().isInterrupted()) {
        start(); // one came after the last look
      }
    }
  }

  private void round() {
    List<Long> sessions =
        handles.stream()
            .map(HandleLocks::session)
            .filter(id -> id != 0)
            .distinct()
            .sorted()
            .toList();
    try {
      boolean expired = false;
      for (long session : sessions) {
        expired |= !keep(session, host.clock().deadline(EVERY));
      }
      for (HandleLocks handle :
          handles.stream().sorted(Comparator.comparingLong(HandleLocks::owner)).toList()) {
        if (expired) {
          handle.reclaim(host.clock().deadline(EVERY));
        }
        if (handle.isClosed()) {
          handle.close();
        }
      }
    } catch (IOException e) {
      // The next round tries again, well before the time is up.
    }
    releases.forEach((op, session) -> release(op, session, host.clock().deadline(EVERY)));
  }

  /**
   * Verifies that a fence's locks are held. Sends a request only if the session was not used
   * lately.
   *
   * @throws PosixException ESTALE if they are lost
   */
  public void confirm(Fence fence) throws IOException {
    if (!fence.isActive()) {
      return;
    }
    Deadline deadline = cluster.deadline();
    long session;
    do {
      session = fence.session(deadline);
    } while (session != Session.ANY
        && !clientSession.isConfirmed(session)
        && !keep(session, deadline));
  }

  /** Renews a session. Returns false if it has expired. */
  boolean keep(long session, Deadline deadline) throws IOException {
    try {
      metadata.mutate(
          Command.newBuilder().setKeepSession(KeepSession.getDefaultInstance()), session, deadline);
      return true;
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE || clientSession.isCurrent(session)) {
        throw e;
      }
      return false;
    }
  }

  /** Gives up what a handle has; later, if it cannot be said within this time. */
  void release(LockFile op, long session, Deadline deadline) {
    if (closing.getAsBoolean()) {
      return; // all goes with the session
    }
    Command.Builder command = Command.newBuilder().setLockFile(op);
    // In any session, because the next one reclaims the locks.
    IoTask send =
        () ->
            delegations.apply(
                op,
                false,
                session,
                deadline,
                () -> metadata.mutate(command, Session.ANY, deadline));
    try {
      Uninterrupted.run(host, () -> Attempts.run(send, Errno.ESTALE)); // Gone with its file.
      releases.remove(op);
    } catch (IOException e) {
      releases.put(op, session);
      start();
    }
  }
}
