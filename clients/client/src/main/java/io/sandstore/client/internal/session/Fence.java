package io.sandstore.client.internal.session;

import io.sandstore.host.Deadline;
import java.io.IOException;

/**
 * Locks that a command must not outlive. The command is sent in the session that holds them, so the
 * cluster rejects it once that session has expired (decision 93).
 */
public interface Fence {
  /**
   * Returns the session that holds the locks, after reclaiming them if necessary, or {@link
   * Session#ANY} if there are none.
   *
   * @throws io.sandstore.rpc.PosixException ESTALE if a lock was lost
   */
  long session(Deadline deadline) throws IOException;

  /** Returns false if {@link #session} would return {@link Session#ANY}. Never waits. */
  boolean isActive();
}
