package io.sandstore.client.internal.io;

import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Records whether one open file has lost data that it accepted. Thread-safe. */
final class WriteLoss {

  private final WriteCommitter committer;
  private final long inode;
  private volatile @Nullable IOException cause;

  WriteLoss(WriteCommitter committer, long inode) {
    this.committer = committer;
    this.inode = inode;
  }

  void record(IOException loss) {
    cause = loss;
  }

  /** Unlike {@link #find}, ignores written-back data. */
  boolean isRecorded() {
    return cause != null;
  }

  /** Returns why buffered or written-back data was lost, or null. */
  @Nullable IOException find() {
    IOException own = cause;
    IOException writtenBack = own == null ? committer.writeBackLoss() : null;
    if (writtenBack != null) {
      committer.dataLost(writtenBack);
    }
    return own != null ? own : writtenBack;
  }

  /** Throws if data was lost. */
  void check(String operation) throws PosixException {
    IOException earlier = find();
    if (earlier != null) {
      throw earlierLoss(operation, inode, earlier);
    }
  }

  static PosixException earlierLoss(String operation, long inode, IOException earlier) {
    Errno cause = earlier instanceof PosixException e ? e.errno() : Errno.EIO;
    PosixException error =
        new PosixException(
            cause == Errno.EDQUOT || cause == Errno.ENOSPC ? cause : Errno.EIO,
            "cannot "
                + operation
                + " inode "
                + inode
                + ": earlier data was not written: "
                + Failures.describe(earlier));
    error.initCause(earlier);
    return error;
  }
}
