package io.sandstore.client;

import io.sandstore.client.internal.io.LockGroup;
import io.sandstore.client.internal.session.Session;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/**
 * Lets locks protect other files than the ones they are held on, as a lock file does. The cluster
 * applies a change that was made in {@link #call} only if none of the locks has been lost, even if
 * it was buffered or in flight. Flush such writes before unlocking. Thread-safe.
 */
public final class LockFence {
  /** Calls of the client, on the current thread. */
  public interface Action<T> {
    T run() throws IOException;
  }

  private final SandstoreClient client;
  private final LockGroup group;

  public LockFence(SandstoreClient client) {
    this.client = client;
    this.group = new LockGroup(client.session);
  }

  /** Includes the locks that a handle of the same client holds, now or later. */
  public void add(SandFile holder) {
    holder.locks.join(group);
  }

  /** Returns true if a lock is held or was lost. */
  public boolean isActive() {
    return group.isActive();
  }

  /** Returns true if a lock is known to be lost. This is final. */
  public boolean isLost() {
    return group.hasFailed();
  }

  /**
   * Verifies that no lock is lost.
   *
   * @throws io.sandstore.rpc.PosixException ESTALE if one is
   */
  public void check() throws IOException {
    client.lockKeeper.confirm(group);
  }

  /**
   * Runs an action whose writes, and changes to names and attributes, fail with ESTALE after a lock
   * is lost. If they were written back, they are rescued instead. This does not cover {@link
   * WholeFiles} and {@link BatchWriter}.
   */
  public <T> T call(Action<T> action) throws IOException {
    return client.session.under(group, action::run);
  }

  /**
   * Declares that another lock keeps all other clients from a handle's file. Its lock calls then
   * need not commit the written-back changes first. Closing it still does.
   */
  public static void keepPrivate(SandFile holder) {
    holder.locks.keepPrivate();
  }

  /** Returns true if an ESTALE reports a lost lock, rather than a removed file. */
  public static boolean isLoss(PosixException error) {
    return Session.lost().fault().equals(error.fault());
  }

  /**
   * Makes all open handles of a file fail, because its writes could not be flushed under their
   * lock.
   */
  public static void abandon(SandFile file) {
    file.fence.fail(
        new PosixException(
            Errno.EIO, "inode " + file.inode() + " was not flushed before its lock was released"));
  }
}
