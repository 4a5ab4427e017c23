package io.sandstore.block;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.DiskMissingException;
import io.sandstore.host.internal.DiskCalls;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.wire.DiskShare;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Runs the calls of one disk on its own I/O threads, and rejects them once it is closed. Closing
 * also closes its files, so that it can be unmounted. Thread-safe.
 */
final class GuardedDisk implements Disk {

  /** The call did not reach the device. */
  static final class ClosedException extends IOException {
    private static final long serialVersionUID = 1;

    ClosedException() {
      super("the disk is no longer in use");
    }
  }

  private final Disk disk;
  private final Consumer<DiskMissingException> onMissing;
  private final DiskCalls threads = DiskCalls.forDisk();
  private final Set<DiskFile> files = ConcurrentHashMap.newKeySet();
  private final AtomicLong started = new AtomicLong();
  private final AtomicLong finished = new AtomicLong();
  private long finishedAtLastCheck;
  private volatile boolean closed;
  private volatile boolean syncFailed;

  GuardedDisk(Disk disk, Consumer<DiskMissingException> onMissing) {
    this.disk = disk;
    this.onMissing = onMissing;
  }

  /** Rejects all further calls. Does not block. */
  void close() {
    closed = true;
  }

  /** Closes the files that are still open, which may wait for the device. */
  void closeFiles() {
    for (DiskFile file : files) {
      try {
        file.close();
      } catch (IOException _) {
        // Nothing on this disk is relied on any more.
      }
    }
  }

  boolean isBusy() {
    return finished.get() != started.get();
  }

  /** Returns true if a call is in flight, and none has ended since the last check. One caller. */
  boolean isWaiting() {
    long before = finishedAtLastCheck;
    finishedAtLastCheck = finished.get();
    return before == finishedAtLastCheck && isBusy();
  }

  private <T> T run(boolean writes, IoCall<T> call) throws IOException {
    started.incrementAndGet();
    try {
      DiskCalls.Call<T, IOException> checked =
          () -> {
            if (closed) {
              throw new ClosedException();
            }
            return call.run();
          };
      return writes ? threads.runWrite(checked) : threads.runRead(checked);
    } catch (DiskMissingException e) {
      onMissing.accept(e);
      throw e;
    } finally {
      finished.incrementAndGet();
    }
  }

  private <T> T query(IoCall<T> call) throws IOException {
    return run(false, call);
  }

  private void change(IoTask change) throws IOException {
    run(
        true,
        () -> {
          change.run();
          return true;
        });
  }

  private void sync(IoTask sync) throws IOException {
    try {
      change(sync);
    } catch (ClosedException | DiskMissingException e) {
      throw e;
    } catch (IOException e) {
      syncFailed = true;
      throw e;
    }
  }

  /** Returns true if the device has failed an fsync. */
  boolean hasFailedSync() {
    return syncFailed;
  }

  private DiskFile guarded(DiskFile file) {
    DiskFile guarded = new GuardedFile(file);
    files.add(guarded);
    return guarded;
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    return run(create, () -> guarded(disk.open(path, create)));
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    return run(create, () -> guarded(disk.openDirect(path, create)));
  }

  @Override
  public DiskFile openUncached(String path) throws IOException {
    return query(() -> guarded(disk.openUncached(path)));
  }

  @Override
  public void willRead(String path, long position, int length) {
    try {
      query(
          () -> {
            disk.willRead(path, position, length);
            return true;
          });
    } catch (IOException _) {
      // The read itself reports it.
    }
  }

  @Override
  public void allocate(String path, int bytes) throws IOException {
    change(() -> disk.allocate(path, bytes));
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return query(() -> disk.list(directory));
  }

  @Override
  public boolean exists(String path) {
    try {
      return query(() -> disk.exists(path));
    } catch (IOException _) {
      return false;
    }
  }

  @Override
  public void delete(String path) throws IOException {
    change(() -> disk.delete(path));
  }

  @Override
  public void rename(String from, String to) throws IOException {
    change(() -> disk.rename(from, to));
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    sync(() -> disk.forceDirectory(directory));
  }

  @Override
  public void forgetDirectories() {
    disk.forgetDirectories();
  }

  @Override
  public void forceAll() throws IOException {
    sync(disk::forceAll);
  }

  @Override
  public long freeBytes() throws IOException {
    return query(disk::freeBytes);
  }

  @Override
  public long totalBytes() throws IOException {
    return query(disk::totalBytes);
  }

  @Override
  public String id() {
    return disk.id();
  }

  @Override
  public Optional<Path> directory() {
    return disk.directory();
  }

  @Override
  public long withheldBytes() throws IOException {
    return query(disk::withheldBytes);
  }

  @Override
  public DiskShare share(long storeFreeBytes) throws IOException {
    return query(() -> disk.share(storeFreeBytes));
  }

  @Override
  public long usedBytes(String path) throws IOException {
    return query(() -> disk.usedBytes(path));
  }

  @Override
  public boolean sharesSpaceWith(String absolutePath) {
    return disk.sharesSpaceWith(absolutePath);
  }

  @Override
  public long totalFiles() throws IOException {
    return query(disk::totalFiles);
  }

  @Override
  public long freeFiles() throws IOException {
    return query(disk::freeFiles);
  }

  private final class GuardedFile implements DiskFile {
    private final DiskFile file;

    GuardedFile(DiskFile file) {
      this.file = file;
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return query(() -> file.read(into, position));
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return query(() -> file.transferTo(position, count, target));
    }

    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      change(() -> file.write(from, position));
    }

    @Override
    public void force() throws IOException {
      sync(file::force);
    }

    @Override
    public long size() throws IOException {
      return query(file::size);
    }

    @Override
    public void truncate(long size) throws IOException {
      change(() -> file.truncate(size));
    }

    @Override
    public void close() throws IOException {
      if (files.remove(this)) {
        threads.runRead(
            () -> {
              file.close();
              return true;
            });
      }
    }
  }
}
