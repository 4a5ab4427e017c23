package io.sandstore.node.internal.admission;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.internal.IoTask;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Tracks the size of a data directory. Block files are many, so they are measured once and then
 * followed change by change. The log and the metadata are measured at most once a second.
 * Thread-safe, if one thread at a time writes each file.
 */
final class DirectoryUsage {

  private static final String BLOCKS = "blocks";
  private static final Duration CACHED = Duration.ofSeconds(1);

  private final Clock clock;
  private final Disk disk;
  private final AtomicLong blockBytes;
  private final ReentrantLock deleting = new ReentrantLock();
  private volatile long otherBytes;
  private volatile Deadline expires;

  DirectoryUsage(Clock clock, Disk disk) throws IOException {
    this.clock = clock;
    this.disk = disk;
    this.blockBytes = new AtomicLong(disk.usedBytes(BLOCKS));
    this.otherBytes = measureOthers(disk);
    this.expires = clock.deadline(CACHED);
  }

  long bytes() throws IOException {
    if (expires.passed()) {
      expires = clock.deadline(CACHED); // First, so that other threads use the previous figure.
      otherBytes = measureOthers(disk);
    }
    return blockBytes.get() + otherBytes;
  }

  static long measureOthers(Disk disk) throws IOException {
    long bytes = 0;
    for (String name : disk.list("")) {
      bytes += name.equals(BLOCKS) ? 0 : disk.usedBytes(name);
    }
    return bytes;
  }

  void track(String path, IoTask change) throws IOException {
    long before = blockFileBytes(path);
    try {
      change.run();
    } finally {
      blockBytes.addAndGet(blockFileBytes(path) - before);
    }
  }

  /** Counts a file once, even if several threads delete it. */
  void delete(String path) throws IOException {
    deleting.lock();
    try {
      track(path, () -> disk.delete(path));
    } finally {
      deleting.unlock();
    }
  }

  private long blockFileBytes(String path) throws IOException {
    return path.startsWith(BLOCKS + "/") ? disk.usedBytes(path) : 0;
  }

  /** Returns a file whose changes of size are counted. */
  DiskFile tracked(String path, DiskFile file) {
    return new DiskFile() {
      @Override
      public void write(ByteBuffer from, long position) throws IOException {
        track(path, () -> file.write(from, position));
      }

      @Override
      public void truncate(long size) throws IOException {
        track(path, () -> file.truncate(size));
      }

      @Override
      public int read(ByteBuffer into, long position) throws IOException {
        return file.read(into, position);
      }

      @Override
      public void force() throws IOException {
        file.force();
      }

      @Override
      public long size() throws IOException {
        return file.size();
      }

      @Override
      public void close() throws IOException {
        file.close();
      }
    };
  }
}
