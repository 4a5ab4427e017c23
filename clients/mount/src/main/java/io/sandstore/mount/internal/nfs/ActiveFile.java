package io.sandstore.mount.internal.nfs;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that the client is reading or writing. NFS has no open, so its handles are opened on
 * demand. They hold no data between calls, so closing or losing one loses nothing. Thread-safe.
 */
final class ActiveFile {

  private static final Logger LOG = LoggerFactory.getLogger(ActiveFile.class);

  /** Opens the file with O_RDONLY or O_WRONLY. */
  interface Opener {
    SandFile open(OpenFlag access) throws IOException;
  }

  private interface Step {
    void run(SandFile handle) throws IOException;
  }

  private final Opener opener;
  private final boolean writesBack;
  private final WriteGroups writes = new WriteGroups(this::store);
  private final ScopedLock lock = new ScopedLock();

  /** The number of calls that use this object. */
  private final AtomicInteger users = new AtomicInteger();

  private volatile long lastUsedNanos;

  /** By access mode. Changed under the lock. */
  private final Map<OpenFlag, SandFile> handles = new ConcurrentHashMap<>();

  ActiveFile(Opener opener, boolean writesBack) {
    this.opener = opener;
    this.writesBack = writesBack;
  }

  // --- For FileTable ---

  void pin() {
    users.incrementAndGet();
  }

  void unpin() {
    users.decrementAndGet();
  }

  boolean isPinned() {
    return users.get() > 0;
  }

  void touch(long nowNanos) {
    lastUsedNanos = nowNanos;
  }

  long lastUsedNanos() {
    return lastUsedNanos;
  }

  boolean isOpen() {
    return !handles.isEmpty();
  }

  /** Takes over the handle with which the file was created. */
  void adopt(SandFile created) {
    try (var _ = lock.hold()) {
      if (handles.putIfAbsent(OpenFlag.O_WRONLY, created) != null) {
        closeQuietly(created);
      }
    }
  }

  /** Closes the handles, unless a call is using this object. */
  void closeIfUnused() {
    try (var _ = lock.hold()) {
      if (!isPinned()) {
        closeQuietly(handles.remove(OpenFlag.O_WRONLY));
        closeQuietly(handles.remove(OpenFlag.O_RDONLY));
      }
    }
  }

  // --- Calls ---

  /** Fills a buffer from its start, up to its end or that of the file. */
  void read(ByteBuffer into, long offset) throws IOException {
    run(
        OpenFlag.O_RDONLY,
        handle -> {
          into.rewind();
          boolean more = true;
          while (more && into.hasRemaining()) {
            more = handle.read(into, offset + into.position()) > 0;
          }
        });
  }

  /** Returns when the write is flushed. */
  void write(ByteBuffer data, long offset) throws IOException {
    writes.write(data, offset);
  }

  private void store(List<WriteGroups.Write> group) throws IOException {
    run(
        OpenFlag.O_WRONLY,
        handle -> {
          try {
            for (WriteGroups.Write write : group) {
              handle.write(write.data().duplicate(), write.offset());
            }
            handle.flush();
          } catch (IOException | RuntimeException e) {
            discard(
                OpenFlag.O_WRONLY, handle); // It would report this failure for all later writes.
            throw e;
          }
        });
  }

  /**
   * Repeats a step once with a new handle, because a handle can expire while the machine sleeps.
   */
  private void run(OpenFlag access, Step step) throws IOException {
    SandFile handle = handle(access);
    try {
      step.run(handle);
    } catch (PosixException e) {
      Status status = Status.of(e);
      // With write-back it may report earlier writes that were rescued, which the program must
      // learn.
      boolean mayReport = writesBack && access == OpenFlag.O_WRONLY;
      if (mayReport || (status != Status.IO && status != Status.STALE)) {
        throw e;
      }
      discard(access, handle);
      step.run(handle(access));
    }
  }

  private SandFile handle(OpenFlag access) throws IOException {
    try (var _ = lock.hold()) {
      SandFile handle = handles.get(access);
      if (handle == null) {
        handle = opener.open(access);
        handles.put(access, handle);
      }
      return handle;
    }
  }

  private void discard(OpenFlag access, SandFile handle) {
    try (var _ = lock.hold()) {
      if (handles.remove(access, handle)) {
        closeQuietly(handle);
      }
    }
  }

  static void closeQuietly(@Nullable SandFile handle) {
    if (handle == null) {
      return;
    }
    try {
      handle.close();
    } catch (IOException e) {
      LOG.debug("cannot close inode {}: {}", handle.inode(), e.getMessage());
    }
  }
}
