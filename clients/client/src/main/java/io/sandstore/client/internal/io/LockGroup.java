package io.sandstore.client.internal.io;

import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.Session;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The locks of several handles, such as those of one file or one process. It fails for good when
 * one of them is lost. Thread-safe; its monitor is never held while waiting.
 */
public sealed class LockGroup implements Fence permits FileFences.File {
  /** Changes under the locks of more handles are not written back. */
  private static final int WRITTEN_BACK_LOCKS_MAX = 64;

  private final Session clientSession;

  // Guarded by this.
  private final Set<HandleLocks> holders = new LinkedHashSet<>();

  /** The session of all holders; 0 if they must be asked. */
  private long common;

  private volatile @Nullable PosixException failure;

  public LockGroup(Session clientSession) {
    this.clientSession = clientSession;
  }

  synchronized void add(HandleLocks holder) {
    long session = holder.session();
    common = holders.isEmpty() || session == common ? session : 0;
    holders.add(holder);
  }

  synchronized void remove(HandleLocks holder) {
    holders.remove(holder);
  }

  @Override
  public boolean addTo(Compound.Fence.Builder fence) {
    long session;
    synchronized (this) {
      if (hasFailed() || holders.isEmpty()) {
        return !hasFailed();
      }
      session = common;
      if (fence.getFilesCount() + holders.size() > WRITTEN_BACK_LOCKS_MAX
          || (fence.getSession() != 0 && fence.getSession() != session)) {
        return false;
      }
      holders.forEach(holder -> fence.addFiles(holder.inode()));
    }
    fence.setSession(session).setNonce(clientSession.nonce());
    return session != 0 && clientSession.isConfirmed(session);
  }

  /** Makes every later use fail. The first cause is kept. */
  public synchronized void fail(PosixException cause) {
    if (failure == null) {
      failure = cause;
    }
  }

  public boolean hasFailed() {
    return failure != null;
  }

  /** Throws the failure, if one is known. */
  public void checkNotFailed() throws PosixException {
    PosixException cause = failure;
    if (cause != null) {
      throw PosixException.of(cause.fault());
    }
  }

  @Override
  public synchronized boolean isActive() {
    return hasFailed() || !holders.isEmpty();
  }

  @Override
  public long session(Deadline deadline) throws IOException {
    while (true) {
      long session;
      synchronized (this) {
        checkNotFailed();
        if (holders.isEmpty()) {
          return Session.ANY;
        }
        session = common;
      }
      if (session != 0
          && (clientSession.isConfirmed(session) || clientSession.isCurrent(session))) {
        return session;
      }
      reclaim(deadline);
    }
  }

  private void reclaim(Deadline deadline) throws IOException {
    List<HandleLocks> all;
    synchronized (this) {
      all = List.copyOf(holders);
    }
    for (HandleLocks holder : all) {
      holder.reclaim(deadline);
    }
    synchronized (this) {
      common = holders.stream().mapToLong(HandleLocks::session).min().orElse(0);
    }
  }
}
