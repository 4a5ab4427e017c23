package io.sandstore.block;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/**
 * Calls a {@link BlockMedium} as its contract promises, counts its blocks, and turns its unchecked
 * exceptions into I/O errors. Thread-safe.
 */
final class GuardedMedium {

  private static final int LOCKS = 256;

  private final Host host;
  private final BlockMedium medium;
  private final ThrottledWarning faults;
  private final AtomicLong count = new AtomicLong();

  /** Writes and deletes of one id take the same lock. */
  private final ReentrantLock[] locks =
      Stream.generate(ReentrantLock::new).limit(LOCKS).toArray(ReentrantLock[]::new);

  private final ReentrantLock syncing = new ReentrantLock();
  private final AtomicLong syncsRequested = new AtomicLong();
  private long syncsServed;
  private volatile boolean closed;

  GuardedMedium(Host host, BlockMedium medium, ThrottledWarning faults) throws IOException {
    this.faults = faults;
    this.host = host;
    this.medium = medium;
    for (long[] page = list(0); page.length > 0; page = list(page[page.length - 1])) {
      count.addAndGet(page.length);
    }
  }

  private void requireOpen() throws IOException {
    if (closed) {
      throw new ComponentException("the block medium is closed", new ClosedChannelException());
    }
  }

  private <T> T call(IoCall<T> call) throws IOException {
    requireOpen();
    try {
      return call.run();
    } catch (RuntimeException | LinkageError e) {
      throw faults.report("the block medium failed", e);
    }
  }

  long count() {
    return count.get();
  }

  BlockMedium.Space space() throws IOException {
    return call(medium::space);
  }

  /** Returns the next {@link BlockStore#SLICE_BLOCKS} ids, or all that remain. */
  long[] list(long after) throws IOException {
    long[] ids = call(() -> medium.list(after, BlockStore.SLICE_BLOCKS));
    for (int i = 0; i < ids.length; i++) {
      long previous = i == 0 ? after : ids[i - 1];
      if (ids[i] <= previous) {
        throw new IOException(
            "the block medium listed id %d after %d: ids must ascend".formatted(ids[i], previous));
      }
    }
    return ids;
  }

  /** Returns true also if the medium fails, so that a read reports the failure. */
  boolean has(long id) {
    try {
      return read(id, 0, ByteBuffer.allocate(0)) >= 0;
    } catch (IOException e) {
      return true;
    }
  }

  int read(long id, int offset, ByteBuffer into) throws IOException {
    return call(() -> medium.read(id, offset, into));
  }

  void write(long id, ByteBuffer bytes) throws IOException {
    change(
        id,
        () -> {
          medium.write(id, bytes);
          return true;
        });
  }

  void delete(long id) throws IOException {
    change(
        id,
        () -> {
          medium.delete(id);
          return false;
        });
  }

  /** Runs a change, which returns whether the block exists afterwards. */
  private void change(long id, IoCall<Boolean> change) throws IOException {
    ReentrantLock lock = locks[Math.floorMod(id, LOCKS)];
    lock.lock();
    try {
      int before = has(id) ? 1 : 0;
      try {
        count.addAndGet((call(change) ? 1 : 0) - before);
      } catch (IOException e) {
        count.addAndGet((has(id) ? 1 : 0) - before);
        throw e;
      }
    } finally {
      lock.unlock();
    }
  }

  /** Makes earlier writes durable, or halts. Callers that wait together share one sync. */
  void sync() throws IOException {
    long request = syncsRequested.incrementAndGet();
    syncing.lock();
    try {
      requireOpen();
      if (syncsServed < request) {
        long served = syncsRequested.get();
        syncOrHalt();
        syncsServed = served;
      }
    } finally {
      syncing.unlock();
    }
  }

  private void syncOrHalt() {
    try {
      medium.sync();
    } catch (IOException | RuntimeException e) {
      closed = true; // On a disk that fails alone, no waiting caller may try again.
      host.halt().halt("cannot sync the block medium: " + Failures.describe(e), e);
      throw new IllegalStateException("the process was halted", e);
    }
  }

  /** Returns a block as a file that can only be read. */
  DiskFile file(long id) {
    return new ReadOnlyFile() {
      @Override
      public int read(ByteBuffer into, long position) throws IOException {
        int bytes = GuardedMedium.this.read(id, Math.toIntExact(position), into);
        return bytes == 0 && into.hasRemaining() ? -1 : bytes;
      }

      @Override
      public long size() {
        throw new UnsupportedOperationException("a block's header has its length");
      }

      @Override
      public void close() {}
    };
  }

  void close() throws IOException {
    syncing.lock();
    try {
      closed = true;
      medium.close();
    } finally {
      syncing.unlock();
    }
  }
}
