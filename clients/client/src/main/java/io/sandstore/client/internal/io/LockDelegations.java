package io.sandstore.client.internal.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.LockRecord;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.Moment;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Command;
import io.sandstore.wire.DelegateLocks;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.LockState;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReturnLocks;
import java.io.IOException;
import java.time.Duration;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Completes lock commands locally for the files that only this client locks (decision 67). Every
 * lock command of the client passes through here, so none reaches the cluster while its file is
 * delegated. Only a client with directory leases requests delegations, because a recall arrives as
 * an invalidation. Thread-safe.
 */
public final class LockDelegations {

  /** After a recall, a refusal or a local wait, a file's locks stay in the cluster this long. */
  private static final Duration CONTENDED = Duration.ofSeconds(2);

  private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);

  /** Of one background attempt to return a delegation, during which the file's locks wait. */
  private static final Duration RETURN_LIMIT = Duration.ofSeconds(2);

  private static final Duration RETURN_PAUSE = Duration.ofMillis(500);

  /** How long a request waits for a release that was announced, but may never come. */
  private static final Duration RELEASE_WAIT = Duration.ofSeconds(1);

  private static final Duration RELEASE_POLL = Duration.ofMillis(2);

  /** The most files that are remembered, apart from those that are in use or delegated. */
  private static final int FILES_MAX = 1024;

  /** The delegation that a call needs to complete locally. */
  private enum Need {
    ANY,
    SHARED,
    EXCLUSIVE
  }

  /** One file's delegation and recent history. */
  private static final class File {
    final long inode;

    /** Commands to the cluster hold the read lock, and all uses of a delegation the write lock. */
    final ReentrantReadWriteLock gate = new ReentrantReadWriteLock();

    final AtomicBoolean returning = new AtomicBoolean();
    volatile @Nullable LockDelegation delegation;

    // Guarded by the LockDelegations.
    int users;
    long repeatedUntil;
    long exclusiveUntil;
    long contendedUntil;

    /** Until when each owner's release is expected. */
    final Map<Long, Long> releasing = new HashMap<>();

    File(long inode, long now) {
      this.inode = inode;
      this.repeatedUntil = now;
      this.exclusiveUntil = now;
      this.contendedUntil = now;
    }
  }

  private final Host host;
  private final Session clientSession;
  private final CacheSession cache;
  private final MetadataClient metadata;
  private final BooleanSupplier closing;
  private final LockRecord record;

  /** False if a successor process would not learn of local locks. */
  private final boolean recoverable;

  /** The least recently used first. */
  @GuardedBy("this")
  private final SequencedMap<Long, File> files = new LinkedHashMap<>();

  @GuardedBy("this")
  private final BitSet slots = new BitSet();

  @GuardedBy("this")
  private boolean monitoring;

  /**
   * @param handover null if no process will take over from this one
   */
  public LockDelegations(
      Host host,
      Session clientSession,
      CacheSession cache,
      MetadataClient metadata,
      BooleanSupplier closing,
      @Nullable HandoverState handover) {
    this.host = host;
    this.clientSession = clientSession;
    this.cache = cache;
    this.metadata = metadata;
    this.closing = closing;
    this.record = handover == null ? new LockRecord(null) : handover.locks();
    this.recoverable = handover == null || record.hasMemory();
    for (int slot = 0; slot < LockRecord.SLOTS; slot++) {
      Command returning = record.read(slot).orElse(null);
      if (returning != null) {
        Moment now = Moment.now(host.clock());
        File file = new File(returning.getReturnLocks().getInode(), now.nanos());
        file.delegation = LockDelegation.inherited(record, slot, returning, now);
        files.put(file.inode, file);
        slots.set(slot);
      }
    }
  }

  /** Starts to return a predecessor's delegations, with the locks that it held under them. */
  public synchronized void returnInherited() {
    if (!slots.isEmpty()) {
      monitor();
    }
  }

  // --- Calls ---

  /**
   * Applies a lock command under a delegation if possible, and otherwise runs {@code remote}.
   *
   * @param isPrivate whether the lock orders only users of this client
   */
  Outcome apply(
      LockFile op, boolean isPrivate, long session, Deadline deadline, IoCall<Outcome> remote)
      throws IOException {
    if (op.getHow() == LockFile.How.RELEASE) {
      return release(op, session, deadline, remote);
    }
    if (!isPrivate) {
      drainWriteBack();
    }
    boolean acquires = op.getHow() == LockFile.How.TRY || op.getHow() == LockFile.How.WAIT;
    Need need = !acquires ? Need.ANY : op.getShared() ? Need.SHARED : Need.EXCLUSIVE;
    return run(
            op.getInode(),
            session,
            need,
            deadline,
            held -> held.apply(op),
            () -> Optional.of(remote.run()))
        .orElseThrow();
  }

  /** As before any command, so that a lock is released after its changes. */
  private void drainWriteBack() throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null) {
      writeBack.drain();
    }
  }

  private synchronized boolean isAnnounced(File file, long owner) {
    return expectsRelease(file.inode) && file.releasing.containsKey(owner);
  }

  /** A release also applies to a recalled delegation, so that its return lacks those locks. */
  private Outcome release(LockFile op, long session, Deadline deadline, IoCall<Outcome> remote)
      throws IOException {
    File file = enter(op.getInode());
    try {
      if (!isAnnounced(file, op.getOwner())) {
        drainWriteBack();
      }
      if (file.delegation != null) {
        file.gate.writeLock().lock();
        try {
          LockDelegation held = file.delegation;
          if (held != null && held.session == session && held.hasAllLocks()) {
            return held.apply(op).orElseThrow();
          }
        } finally {
          file.gate.writeLock().unlock();
        }
      }
      return send(file.inode, deadline, remote);
    } finally {
      synchronized (this) {
        file.releasing.remove(op.getOwner());
      }
      leave(file);
    }
  }

  /**
   * Announces that an owner may be about to release its locks. The file is delegated first, so
   * other clients have to recall it, and the return waits briefly for the release.
   */
  void expectRelease(long inode, long owner, long session, boolean shared, Deadline deadline)
      throws IOException {
    drainWriteBack(); // Now, because others wait only briefly for the release.
    Need need = shared ? Need.SHARED : Need.EXCLUSIVE;
    File file = enter(inode);
    file.gate.writeLock().lock();
    try {
      recordUse(file, need);
      if (usable(file, session, need, deadline) == null && supportsDelegations()) {
        Uninterrupted.finish(host, () -> request(file, session, cache.leasedEpoch(), deadline));
      }
      synchronized (this) {
        file.releasing.put(owner, host.clock().nanos() + RELEASE_WAIT.toNanos());
      }
    } finally {
      file.gate.writeLock().unlock();
      leave(file);
    }
  }

  synchronized boolean expectsRelease(long inode) {
    File file = files.get(inode);
    if (file == null) {
      return false;
    }
    file.releasing.values().removeIf(until -> until - host.clock().nanos() <= 0);
    return !file.releasing.isEmpty();
  }

  void awaitRelease(long inode) throws InterruptedException {
    Deadline limit = host.clock().deadline(RELEASE_WAIT);
    while (expectsRelease(inode) && !limit.passed()) {
      host.clock().sleep(RELEASE_POLL);
    }
  }

  /** Returns the locks that overlap a range, or empty if the cluster must be queried. */
  Optional<List<FileLock>> list(long inode, long start, long length, Deadline deadline)
      throws IOException {
    return run(
        inode,
        Session.ANY,
        Need.EXCLUSIVE,
        deadline,
        held -> held.list(start, length),
        Optional::empty);
  }

  /** Runs a command that needs the cluster to know the file's locks. */
  Outcome send(long inode, Deadline deadline, IoCall<Outcome> remote) throws IOException {
    return run(
            inode,
            Session.ANY,
            Need.ANY,
            deadline,
            _ -> Optional.empty(),
            () -> Optional.of(remote.run()))
        .orElseThrow();
  }

  private <T> Optional<T> run(
      long inode,
      long session,
      Need need,
      Deadline deadline,
      Function<LockDelegation, Optional<T>> local,
      IoCall<Optional<T>> remote)
      throws IOException {
    File file = enter(inode);
    try {
      boolean repeated = recordUse(file, need);
      while (true) { // Again only if another thread got a delegation between the two locks.
        if (file.delegation != null || (repeated && mayRequest(file))) {
          file.gate.writeLock().lock();
          try {
            Optional<T> result = runLocally(file, session, need, repeated, deadline, local);
            if (result.isPresent()) {
              return result;
            }
          } finally {
            file.gate.writeLock().unlock();
          }
        }
        file.gate.readLock().lock();
        try {
          if (file.delegation == null) {
            return remote.run();
          }
        } finally {
          file.gate.readLock().unlock();
        }
      }
    } finally {
      leave(file);
    }
  }

  /** If the result is empty, the file is not delegated. */
  private <T> Optional<T> runLocally(
      File file,
      long session,
      Need need,
      boolean repeated,
      Deadline deadline,
      Function<LockDelegation, Optional<T>> local)
      throws IOException {
    LockDelegation held = usable(file, session, need, deadline);
    if (held == null && repeated && mayRequest(file)) {
      Uninterrupted.finish(host, () -> request(file, session, deadline));
      held = usable(file, session, need, deadline);
    }
    Optional<T> result = held == null ? Optional.empty() : local.apply(held);
    if (held != null && result.isEmpty()) {
      backOff(file);
      giveBack(file, held, deadline);
    }
    return result;
  }

  /** Returns the file's delegation if it serves the call. Any other is given back. */
  private @Nullable LockDelegation usable(File file, long session, Need need, Deadline deadline)
      throws IOException {
    LockDelegation held = file.delegation;
    if (held == null
        || (held.isCurrent(cache.leasedEpoch())
            && (session == Session.ANY || session == held.session)
            && !(held.isShared() && need == Need.EXCLUSIVE))) {
      return held;
    }
    giveBack(file, held, deadline);
    return null;
  }

  // --- Policy ---

  private synchronized File enter(long inode) {
    File file = files.get(inode);
    file = file == null ? new File(inode, host.clock().nanos()) : file;
    file.users++;
    files.putLast(inode, file);
    if (files.size() > FILES_MAX) {
      files.values().stream()
          .filter(old -> old.users == 0 && old.delegation == null)
          .findFirst()
          .ifPresent(old -> files.remove(old.inode));
    }
    return file;
  }

  private synchronized void leave(File file) {
    file.users--;
  }

  /** Returns true if the call acquires or lists locks, and follows another such call closely. */
  private synchronized boolean recordUse(File file, Need need) {
    if (need == Need.ANY) {
      return false;
    }
    long now = host.clock().nanos();
    boolean repeated = file.repeatedUntil - now > 0;
    file.repeatedUntil = now + LockDelegation.IDLE.toNanos();
    file.exclusiveUntil = need == Need.EXCLUSIVE ? file.repeatedUntil : file.exclusiveUntil;
    return repeated;
  }

  private boolean supportsDelegations() {
    return recoverable && cache.isEnabled();
  }

  private synchronized boolean mayRequest(File file) {
    return supportsDelegations()
        && slots.cardinality() < LockRecord.SLOTS
        && file.contendedUntil - host.clock().nanos() <= 0;
  }

  private synchronized void backOff(File file) {
    file.contendedUntil = host.clock().nanos() + CONTENDED.toNanos();
  }

  // --- Requesting ---

  private void request(File file, long required, Deadline deadline) throws IOException {
    assert file.gate.isWriteLocked() && file.delegation == null;
    long session = required == Session.ANY ? clientSession.id(deadline) : required;
    if (cache.leasedEpoch() == 0) {
      // A program that only locks gets no new lease after a failover.
      Attempts.run(
          () -> metadata.lookup(Lookup.newBuilder().setInode(file.inode)),
          Errno.ESTALE,
          Errno.EACCES);
    }
    long epoch = cache.leasedEpoch();
    if (epoch == 0) {
      backOff(file);
    } else {
      request(file, session, epoch, deadline);
    }
  }

  /**
   * Without a lease, as epoch 0, no recall arrives, so the delegation is only held for a release.
   */
  private void request(File file, long session, long epoch, Deadline deadline) throws IOException {
    LockDelegation requested = begin(file, session, epoch);
    if (requested == null) {
      backOff(file);
      return;
    }
    DelegateLocks.Builder op =
        DelegateLocks.newBuilder().setInode(file.inode).setShared(requested.isShared());
    boolean granted = false;
    try {
      Outcome outcome =
          metadata.mutate(Command.newBuilder().setDelegateLocks(op), session, deadline);
      granted = outcome.getLock() == LockState.LOCK_GRANTED;
      if (granted) {
        requested.granted(outcome);
      } else {
        end(file, requested);
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e; // It may have been granted, so it must be returned.
      }
      end(file, requested); // If the error applies to the lock too, its own command reports it.
    } finally {
      if (!granted || epoch == 0) {
        requested.recall();
        backOff(file);
      }
    }
  }

  /** Returns null without a free slot. */
  private synchronized @Nullable LockDelegation begin(File file, long session, long epoch) {
    int slot = slots.nextClearBit(0);
    if (slot == LockRecord.SLOTS) {
      return null;
    }
    slots.set(slot);
    Moment now = Moment.now(host.clock());
    boolean shared = file.exclusiveUntil - now.nanos() <= 0;
    LockDelegation requested =
        LockDelegation.requested(record, slot, session, file.inode, shared, now, epoch);
    file.delegation = requested;
    monitor();
    return requested;
  }

  private synchronized void end(File file, LockDelegation ended) {
    record.clear(ended.slot);
    slots.clear(ended.slot);
    file.delegation = null;
  }

  // --- Returning ---

  /** Commits the locks. After a failure the delegation stays, and is not used again. */
  private void giveBack(File file, LockDelegation held, Deadline deadline) throws IOException {
    assert file.gate.isWriteLockedByCurrentThread();
    held.beginReturn();
    Uninterrupted.finish(host, () -> commit(held.returning(), deadline));
    end(file, held);
  }

  private void commit(ReturnLocks op, Deadline deadline) throws IOException {
    // In any session, because the next one reclaims the delegation. After ESTALE it has ended.
    Attempts.run(
        () -> metadata.mutate(Command.newBuilder().setReturnLocks(op), Session.ANY, deadline),
        Errno.ESTALE);
  }

  /** Returns a file's delegation in the background, because another client waits for it. */
  public void recalled(long inode) {
    File file = enter(inode);
    backOff(file);
    LockDelegation held = file.delegation;
    if (held != null) {
      held.recall();
    }
    returnSoon(file, held == null);
    leave(file);
  }

  /**
   * @param unknown whether the cluster may have a delegation from a request that arrived late
   */
  private synchronized void returnSoon(File file, boolean unknown) {
    if (file.returning.compareAndSet(false, true)) {
      file.users++;
      host.threads().start("return lock delegation", () -> returnQuietly(file, unknown));
    }
  }

  private void returnQuietly(File file, boolean unknown) {
    try {
      awaitRelease(file.inode);
      if (!tryReturn(file, unknown)) {
        host.clock().sleep(RETURN_PAUSE);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      file.returning.set(false);
      leave(file);
    }
  }

  private boolean tryReturn(File file, boolean unknown) {
    file.gate.writeLock().lock();
    try {
      Deadline deadline = host.clock().deadline(RETURN_LIMIT);
      if (unknown && file.delegation == null) {
        commit(ReturnLocks.newBuilder().setInode(file.inode).build(), deadline);
      } else if (!expectsRelease(file.inode)) { // Otherwise the monitor tries again.
        var _ = usable(file, Session.ANY, Need.ANY, deadline);
      }
      return true;
    } catch (IOException e) {
      return false; // The monitor tries again, or the primary repeats its recall.
    } finally {
      file.gate.writeLock().unlock();
    }
  }

  @GuardedBy("this")
  private void monitor() {
    if (!monitoring) {
      monitoring = true;
      host.threads().start("monitor lock delegations", this::returnUntilNoneIsLeft);
    }
  }

  private void returnUntilNoneIsLeft() {
    try {
      while (returnOutdated(cache.leasedEpoch())) {
        host.clock().sleep(CHECK_INTERVAL);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns false if the monitor has ended. The delegations of a closed client end with it. */
  private synchronized boolean returnOutdated(long epoch) {
    monitoring = !slots.isEmpty() && !closing.getAsBoolean();
    for (File file : monitoring ? files.values() : List.<File>of()) {
      LockDelegation held = file.delegation;
      if (held != null && !held.isCurrent(epoch)) {
        returnSoon(file, false);
      }
    }
    return monitoring;
  }
}
