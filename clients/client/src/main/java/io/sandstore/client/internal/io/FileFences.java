package io.sandstore.client.internal.io;

import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Makes the handles of a file fail together, once one of them has lost a lock, or has lost data
 * while the file was locked. Handles that are opened later start afresh. Thread-safe.
 */
public final class FileFences {
  private final Session session;
  private final LockKeeper keeper;

  /**
   * The fence that a new handle of each open inode joins, unless it has failed. Guarded by this.
   */
  private final Map<Long, File> current = new HashMap<>();

  private volatile boolean sharesEveryLoss;

  public FileFences(Session session, LockKeeper keeper) {
    this.session = session;
    this.keeper = keeper;
  }

  /** Makes lost data fail all handles of a file even if it is not locked. */
  public void shareEveryLoss() {
    sharesEveryLoss = true;
  }

  /** Detects an earlier loss on a file that is about to be opened, so that the new handle works. */
  public void beforeOpen(long inode) throws IOException {
    File file;
    synchronized (this) {
      file = current.get(inode);
    }
    if (file == null) {
      return;
    }
    try {
      file.check();
    } catch (PosixException e) {
      if (!file.hasFailed()) {
        throw e;
      }
      file.awaitCommitsIfFailed();
    }
  }

  /** Makes the open handles of a file fail. */
  public void fail(long inode, PosixException cause) {
    File file;
    synchronized (this) {
      file = current.get(inode);
    }
    if (file != null) {
      file.fail(cause);
    }
  }

  /** Returns the fence of a new handle, which must {@link File#leave} it. */
  public synchronized File join(long inode, HandoverState.@Nullable Open record) {
    File file = current.get(inode);
    if (record != null && record.hasFailed()) {
      file = new File(inode);
      file.fail(
          new PosixException(
              Errno.EIO, "inode " + inode + " has lost a lock or buffered data: open it again"));
    } else if (file == null || file.hasFailed()) {
      file = new File(inode);
      current.put(inode, file);
    }
    file.handles++;
    if (record != null) {
      file.records.add(record);
    }
    return file;
  }

  /** The handles of one file that fail together. */
  public final class File extends LockGroup {
    private final long inode;
    private final Set<HandoverState.Open> records = ConcurrentHashMap.newKeySet();

    /** Guarded by the enclosing instance. */
    private int handles;

    /** Whether a predecessor process had the file open and the outcome of its writes is unknown. */
    private volatile boolean inherited;

    private volatile @Nullable Supplier<@Nullable IOException> writeBackLoss;

    /** Has at most one unfinished commit per handle. */
    private final Queue<BackgroundCommit> commits = new ConcurrentLinkedQueue<>();

    private File(long inode) {
      super(session);
      this.inode = inode;
    }

    /** Verifies that the file has lost neither data nor locks. */
    void check() throws IOException {
      resolveInheritedWrites();
      noticeWriteBackLoss();
      keeper.confirm(this);
    }

    /**
     * Lets every handle notice if the data of the first one that wrote back, or later data, is
     * lost.
     */
    synchronized void watchWriteBack(Supplier<@Nullable IOException> loss) {
      if (writeBackLoss == null && sharesEveryLoss) {
        writeBackLoss = loss;
      }
    }

    void noticeWriteBackLoss() {
      Supplier<@Nullable IOException> watched = writeBackLoss;
      IOException loss = watched == null ? null : watched.get();
      if (loss != null) {
        dataLost(loss);
      }
    }

    void track(BackgroundCommit commit) {
      commits.removeIf(BackgroundCommit::isDone);
      commits.add(commit);
    }

    /**
     * Waits for the background commits of a failed file, which cannot be flushed. They have passed
     * their fences, so they must end before a lock is released or a new handle replaces the failed
     * ones.
     */
    public void awaitCommitsIfFailed() {
      if (hasFailed()) {
        commits.forEach(BackgroundCommit::awaitEnd);
      }
    }

    void inherit() {
      inherited = true;
    }

    void resolveInheritedWrites() throws IOException {
      if (inherited) {
        session.id();
        if (records.stream().anyMatch(HandoverState.Open::hasLoss)) {
          dataLost(new IOException("the process that had buffered it exited"));
        }
        inherited = false;
      }
    }

    void dataLost(IOException cause) {
      if (sharesEveryLoss || isActive()) {
        fail(WriteLoss.earlierLoss("use", inode, cause));
      }
    }

    @Override
    public synchronized void fail(PosixException cause) {
      records.forEach(HandoverState.Open::setFailed);
      super.fail(cause);
    }

    void leave(HandoverState.@Nullable Open record) {
      if (record != null) {
        records.remove(record);
      }
      synchronized (FileFences.this) {
        if (--handles == 0) {
          current.remove(inode, this);
        }
      }
    }
  }
}
