package io.sandstore.client.internal.session;

import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Locks that a command must not outlive. The command is sent in the session that holds them, so the
 * cluster rejects it once that session has expired (decision 93).
 */
public interface Fence {
  /**
   * Returns the session that holds the locks, after reclaiming them if necessary, or {@link
   * Session#ANY} if there are none.
   *
   * @throws PosixException ESTALE if a lock was lost
   */
  long session(Deadline deadline) throws IOException;

  /** Returns false if {@link #session} would return {@link Session#ANY}. Never waits. */
  boolean isActive();

  /**
   * Adds the locks to the fence of a written-back step. Never waits.
   *
   * @return false if only the cluster can tell whether they are held
   */
  boolean addTo(Compound.Fence.Builder fence);

  /** Returns the locks of all fences, or null if a change under them must go to the cluster. */
  static Compound.@Nullable Fence describe(List<Fence> fences) {
    Compound.Fence.Builder locks = Compound.Fence.newBuilder();
    for (Fence fence : fences) {
      if (!fence.addTo(locks)) {
        return null;
      }
    }
    return locks.build();
  }
}
