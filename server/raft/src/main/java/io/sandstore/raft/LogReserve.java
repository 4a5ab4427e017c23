package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.IoCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disk as the log sees it. Room for one more segment is held in files of their own, inodes and
 * bytes alike: whoever else fills the disk cannot take it, and removing files, which needs the log,
 * stays possible. When the log lacks room they go, one after the other; when none is left, the log
 * waits until there is room, and the member reports a stalled disk. Nothing that was acknowledged
 * is at stake, and a restart would not help.
 *
 * <p>Not thread-safe but for {@link #refill}.
 */
final class LogReserve implements Disk {

  private static final Logger log = LoggerFactory.getLogger(LogReserve.class);
  private static final String DIRECTORY = "raft";
  private static final String PREFIX = "reserve-";
  private static final int PIECES = 4;
  private static final Duration RETRY = Duration.ofMillis(200);
  private static final Duration QUIET = Duration.ofSeconds(10);

  private final Disk disk;
  private final Clock clock;
  private final int pieceBytes;
  private final long scarceBytes;
  private final ReentrantLock holding = new ReentrantLock();
  private volatile boolean scarce;

  /** Holds a segment; there is this much and a little more to spare, or nothing is held yet. */
  LogReserve(Host host, Disk disk, RaftDriver.Sizes sizes) throws IOException {
    this.disk = disk;
    this.clock = host.clock();
    this.pieceBytes = Math.max(1, sizes.segmentBytes() / PIECES);
    this.scarceBytes = sizes.snapshotBytes() + 2L * sizes.segmentBytes();
    refill();
  }

  /**
   * True if there was no more room when the log last needed some than it takes until the next
   * snapshot is due: that one must not wait for anything else.
   */
  boolean isScarce() {
    return scarce;
  }

  /** Holds again what was given up, if there is plenty of room. */
  void refill() throws IOException {
    holding.lock();
    try {
      refillHeld();
    } finally {
      holding.unlock();
    }
  }

  /** A piece that is not whole counts for nothing: its making was interrupted. */
  private void refillHeld() throws IOException {
    List<String> missing = new ArrayList<>();
    for (int piece = 0; piece < PIECES; piece++) {
      String path = DIRECTORY + "/" + PREFIX + piece;
      if (!disk.exists(path) || sizeOf(path) < pieceBytes) {
        missing.add(path);
      }
    }
    if (missing.isEmpty() || disk.freeBytes() < 4L * missing.size() * pieceBytes) {
      return;
    }
    for (String path : missing) {
      try {
        disk.allocate(path, pieceBytes);
      } catch (NoRoomException e) {
        return;
      }
      try (DiskFile file = disk.open(path, false)) {
        file.force(); // else a power loss may leave a name that holds nothing
      }
    }
    disk.forceDirectory(DIRECTORY);
  }

  private long sizeOf(String path) throws IOException {
    try (DiskFile file = disk.open(path, false)) {
      return file.size();
    }
  }

  private List<String> held() throws IOException {
    return disk.list(DIRECTORY).stream().filter(name -> name.startsWith(PREFIX)).toList();
  }

  private boolean giveUpSome() throws IOException {
    holding.lock();
    try {
      List<String> held = held();
      if (held.isEmpty()) {
        return false;
      }
      log.warn(
          "no free space for the log: using the reserve, {} of {} parts left",
          held.size() - 1,
          PIECES);
      disk.delete(DIRECTORY + "/" + held.getLast());
      return true;
    } finally {
      holding.unlock();
    }
  }

  private <T> T insist(IoCall<T> attempt) throws IOException {
    long loudAt = clock.nanos();
    while (true) {
      try {
        return attempt.run();
      } catch (NoRoomException e) {
        scarce = true;
        if (giveUpSome()) {
          continue;
        }
        if (clock.nanos() - loudAt >= 0) {
          log.error("the log is waiting for free space: {}", e.getMessage());
          loudAt = clock.nanos() + QUIET.toNanos();
        }
        pause();
      }
    }
  }

  private void pause() throws IOException {
    try {
      clock.sleep(RETRY);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while the log was waiting for free space", e);
    }
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    return new InsistentFile(insist(() -> disk.open(path, create)));
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    scarce = disk.freeBytes() < scarceBytes;
    return new InsistentFile(insist(() -> disk.openDirect(path, create)));
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return disk.list(directory);
  }

  @Override
  public boolean exists(String path) {
    return disk.exists(path);
  }

  @Override
  public void delete(String path) throws IOException {
    disk.delete(path);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    insist(
        () -> {
          disk.rename(from, to);
          return true;
        });
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    disk.forceDirectory(directory);
  }

  @Override
  public void forceAll() throws IOException {
    disk.forceAll();
  }

  @Override
  public long freeBytes() throws IOException {
    return disk.freeBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    return disk.totalBytes();
  }

  @Override
  public long freeFiles() throws IOException {
    return disk.freeFiles();
  }

  private final class InsistentFile implements DiskFile {
    private final DiskFile file;

    InsistentFile(DiskFile file) {
      this.file = file;
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return file.read(into, position);
    }

    /** A part may have been written when there was no room for the rest. */
    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      int begin = from.position();
      insist(
          () -> {
            file.write(from, position + from.position() - begin);
            return true;
          });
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
    public void truncate(long size) throws IOException {
      file.truncate(size);
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return file.transferTo(position, count, target);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
