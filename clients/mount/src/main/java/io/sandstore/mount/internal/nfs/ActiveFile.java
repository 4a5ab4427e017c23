package io.sandstore.mount.internal.nfs;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.internal.ScopedLock;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.mount.internal.files.OpenFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that the client is reading or writing. NFS has no open, so its handles are opened on
 * demand. Thread-safe.
 *
 * <p>Whenever a write or a flush fails, the verifier changes under the same lock under which WRITE
 * and COMMIT read it. So a COMMIT never returns the verifier of a write that was lost.
 */
final class ActiveFile {

  private static final Logger LOG = LoggerFactory.getLogger(ActiveFile.class);

  /** Opens the file with O_RDONLY or O_WRONLY. */
  interface Opener {
    OpenFile open(OpenFlag access) throws IOException;
  }

  private final Opener opener;
  private final OpenFiles files;
  private final WriteVerifier verifier;
  private final ScopedLock lock = new ScopedLock();

  /** The number of calls that use this object. */
  private final AtomicInteger users = new AtomicInteger();

  private volatile long lastUsedNanos;

  // Changed under the lock.
  private final WriteGatherer gatherer;
  private volatile @Nullable OpenFile reader;
  private volatile @Nullable OpenFile writer;
  private volatile boolean uncommitted;

  /** A failure that no call has returned yet. */
  private @Nullable IOException unreported;

  ActiveFile(Opener opener, OpenFiles files, WriteVerifier verifier, WriteGatherer gatherer) {
    this.opener = opener;
    this.files = files;
    this.verifier = verifier;
    this.gatherer = gatherer;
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
    return reader != null || writer != null;
  }

  boolean isOpenForWriting() {
    return writer != null;
  }

  /** Returns true if there were writes since the last flush. */
  boolean isUncommitted() {
    return uncommitted;
  }

  // --- Calls ---

  /** Returns the handle for reading, which stays open while this object is pinned. */
  OpenFile reader() throws IOException {
    try (var _ = lock.hold()) {
      drain();
      OpenFile open = reader;
      if (open == null) {
        open = opener.open(OpenFlag.O_RDONLY);
        reader = open;
      }
      return open;
    }
  }

  /** Takes over the handle with which the file was created. */
  void adopt(OpenFile created) {
    try (var _ = lock.hold()) {
      if (writer == null) {
        writer = created;
      } else {
        closeQuietly(created);
      }
    }
  }

  /**
   * Buffers a write, and returns the verifier for it.
   *
   * @throws IOException also if an earlier write was lost
   */
  long write(ByteBuffer data, long offset) throws IOException {
    try (var _ = lock.hold()) {
      reportLoss();
      if (writer == null) {
        writer = opener.open(OpenFlag.O_WRONLY);
      }
      uncommitted = true;
      guard(open -> gatherer.write(data, offset, sink(open)));
      reportLoss();
      return verifier.current();
    }
  }

  /** Writes and commits under one lock, so that no other call takes this write's failure. */
  long writeDurably(ByteBuffer data, long offset) throws IOException {
    try (var _ = lock.hold()) {
      write(data, offset);
      return commit();
    }
  }

  /**
   * Makes all writes durable, and returns the verifier for them.
   *
   * @throws IOException if a write was lost
   */
  long commit() throws IOException {
    try (var _ = lock.hold()) {
      flush();
      reportLoss();
      return verifier.current();
    }
  }

  /** Passes held writes to the handle, so that reads and attributes include them. */
  void drain() {
    try (var _ = lock.hold()) {
      if (!gatherer.isEmpty()) {
        guard(open -> gatherer.drain(sink(open)));
      }
    }
  }

  /** Makes all writes durable. The next {@link #write} or {@link #commit} reports a failure. */
  void flush() {
    try (var _ = lock.hold()) {
      drain();
      guard(OpenFile::flush); // Without write-back, a flush is an fsync.
      uncommitted = false;
    }
  }

  /** Flushes and closes the handles, unless a call is using this object. */
  void closeIfUnused() {
    try (var _ = lock.hold()) {
      if (!isPinned()) {
        flush();
        closeQuietly(writer);
        closeQuietly(reader);
        writer = null;
        reader = null;
      }
    }
  }

  // --- Failures ---

  private interface Step {
    void run(OpenFile writer) throws IOException;
  }

  /** Runs a step on the handle for writing, if there is one. A failure discards that handle. */
  private void guard(Step step) {
    OpenFile open = writer;
    try {
      if (open != null) {
        step.run(open);
      }
    } catch (IOException | RuntimeException e) {
      verifier.change();
      unreported = e instanceof IOException failure ? failure : new IOException(e);
      gatherer.discard();
      writer = null;
      uncommitted = false;
      closeQuietly(open);
    }
  }

  private void reportLoss() throws IOException {
    OpenFile open = writer;
    if (open != null && open.hasFailed()) {
      guard(OpenFile::flush); // The client library has lost data in the background.
    }
    IOException failure = unreported;
    unreported = null;
    if (failure != null) {
      throw failure;
    }
  }

  private static WriteGatherer.Sink sink(OpenFile open) {
    return (data, offset) -> open.write(data, offset, false);
  }

  private void closeQuietly(@Nullable OpenFile open) {
    if (open == null) {
      return;
    }
    try {
      files.close(open.file().id());
    } catch (IOException e) {
      LOG.warn("inode {}: buffered writes were discarded: {}", open.inode(), e.getMessage());
    }
  }
}
