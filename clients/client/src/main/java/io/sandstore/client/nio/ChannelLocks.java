package io.sandstore.client.nio;

import java.io.IOException;
import java.nio.channels.Channel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Locks that channels of one file system have or wait for. A program that asks for one that it has
 * already, by whatever channel, is refused: locks of {@code java.nio.file} belong to the program,
 * not to a thread or channel. Thread-safe.
 */
final class ChannelLocks {

  private final Map<Long, List<Lock>> byInode = new HashMap<>();

  /** A lock of a channel's file. */
  final class Lock extends FileLock {
    private final SandFileChannel owner;
    private final Channel through;
    private boolean released;

    private Lock(SandFileChannel owner, Channel through, long start, long size, boolean shared) {
      super((FileChannel) owner, start, size, shared);
      this.owner = owner;
      this.through = through;
    }

    @Override
    public Channel acquiredBy() {
      return through;
    }

    @Override
    public synchronized boolean isValid() {
      return !released && owner.isOpen();
    }

    @Override
    public synchronized void release() throws IOException {
      if (!owner.isOpen()) {
        throw new ClosedChannelException();
      }
      if (!released) {
        owner.file.unlock(position(), size());
        released = true;
        drop(this);
      }
    }
  }

  /**
   * Notes a lock that is about to be asked for.
   *
   * @param size in bytes; 0: as many as there can be
   * @throws OverlappingFileLockException if this program has or waits for one that overlaps it
   * @throws IllegalArgumentException if it is no range
   */
  Lock claim(SandFileChannel owner, Channel through, long start, long size, boolean shared) {
    long bytes = size == 0 && start >= 0 ? Long.MAX_VALUE - start : size;
    Lock claimed = new Lock(owner, through, start, bytes, shared);
    synchronized (byInode) {
      List<Lock> others = byInode.computeIfAbsent(owner.file.inode(), _ -> new ArrayList<>());
      if (others.stream().anyMatch(other -> other.overlaps(start, bytes))) {
        throw new OverlappingFileLockException();
      }
      others.add(claimed);
    }
    return claimed;
  }

  /** It was given up, or never came. */
  void drop(Lock lock) {
    dropIf(lock.owner.file.inode(), lock::equals);
  }

  /** A channel is closed. */
  void dropAllOf(SandFileChannel owner, long inode) {
    dropIf(inode, lock -> lock.owner == owner);
  }

  private void dropIf(long inode, Predicate<Lock> selected) {
    synchronized (byInode) {
      byInode.computeIfPresent(
          inode,
          (key, locks) -> {
            locks.removeIf(selected);
            return locks.isEmpty() ? null : locks;
          });
    }
  }
}
