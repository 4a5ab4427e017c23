package io.sandstore.client.internal.io;

import io.sandstore.client.internal.session.AccessMode;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a handle may be used: it must be open, have the access mode and still hold its
 * locks. Also reports the writes that a predecessor process has lost. Thread-safe.
 */
public final class HandleGuard {

  /** The access mode that an operation requires of the handle. */
  public enum Required {
    ANY("any access mode"),
    READ("O_RDONLY or O_RDWR"),
    WRITE("O_WRONLY or O_RDWR"),
    WRITE_AT_OFFSET("O_WRONLY or O_RDWR without O_APPEND");

    private final String flags;

    Required(String flags) {
      this.flags = flags;
    }
  }

  private final Session session;
  private final FileFences.File fence;
  private final long inode;
  private final AccessMode mode;
  private final HandoverState.@Nullable Open handoverRecord;

  private volatile boolean closed;

  /**
   * @param handoverRecord null if there will be no successor process
   */
  public HandleGuard(
      Session session,
      FileFences.File fence,
      long inode,
      AccessMode mode,
      HandoverState.@Nullable Open handoverRecord) {
    this.session = session;
    this.fence = fence;
    this.inode = inode;
    this.mode = mode;
    this.handoverRecord = handoverRecord;
  }

  /**
   * Verifies that the handle allows an operation.
   *
   * @throws PosixException EBADF if it is closed or has another access mode; ESTALE if the file has
   *     lost a lock; EIO if it has lost data
   */
  public void check(String operation, Required required) throws IOException {
    checkMode(operation, required);
    fence.check();
  }

  /** As {@link #check}, but reports only a loss that is already known. */
  public void checkLocally(String operation, Required required) throws IOException {
    checkMode(operation, required);
    fence.resolveInheritedWrites();
    fence.checkNotFailed();
  }

  private void checkMode(String operation, Required required) throws PosixException {
    if (closed) {
      throw error(Errno.EBADF, operation, "the file is closed");
    }
    boolean allowed =
        switch (required) {
          case ANY -> true;
          case READ -> mode.readable();
          case WRITE -> mode.writable();
          case WRITE_AT_OFFSET -> mode.writable() && !mode.append();
        };
    if (!allowed) {
      String actual = !mode.writable() ? "O_RDONLY" : mode.readable() ? "O_RDWR" : "O_WRONLY";
      throw error(
          Errno.EBADF,
          operation,
          "it was opened with "
              + actual
              + (mode.append() ? " and O_APPEND" : "")
              + ", but this requires "
              + required.flags);
    }
  }

  public void checkOffset(String operation, long offset) throws PosixException {
    if (offset < 0) {
      throw error(Errno.EINVAL, operation, "the offset is " + offset + ", but must be at least 0");
    }
  }

  public PosixException error(Errno errno, String operation, String reason) {
    return new PosixException(errno, "cannot " + operation + " inode " + inode + ": " + reason);
  }

  public boolean isOpen() {
    return !closed;
  }

  public void close() {
    closed = true;
    fence.leave(handoverRecord);
  }

  // --- Takeover by another process ---

  /** Makes the next use find out first which writes of the predecessor were committed. */
  public void inherit() {
    fence.inherit();
  }

  /** See {@code SandFile.takeLoss}. */
  public boolean takeLoss() throws IOException {
    fence.resolveInheritedWrites();
    return handoverRecord != null && handoverRecord.takeLoss(session.numbers().asking());
  }

  /** See {@code SandFile.hasLoss}. */
  public boolean hasLoss() throws IOException {
    fence.resolveInheritedWrites();
    return handoverRecord != null && handoverRecord.hasLoss();
  }
}
