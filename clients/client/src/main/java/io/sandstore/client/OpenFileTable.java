package io.sandstore.client;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The open files of one client. Assigns handle IDs, enforces the limit on open files and moves
 * buffers between the files. Thread-safe.
 */
final class OpenFileTable implements BufferReclaimer {

  /** The limit on open files. Each one is reported to the cluster periodically. */
  static final int OPEN_MAX = 65_536;

  /** Finds or creates the file to open, and checks that it can be opened. */
  interface Resolver {
    FileStat resolve() throws IOException;
  }

  private record IdleBuffer(SandFile file, int bytes) {}

  private final ClientContext context;
  private final LockKeeper lockKeeper;
  private final @Nullable Handover handover;
  private final AtomicLong lastId;
  private final Semaphore permits = new Semaphore(OPEN_MAX);

  /** Sorted by handle ID, because a simulation needs a deterministic iteration order. */
  private final Set<SandFile> files =
      new ConcurrentSkipListSet<>(Comparator.comparingLong(SandFile::id));

  private final OpenFileKeeper keeper;
  private final ClosedFileReporter closedFiles;

  /**
   * @param handover records the open files for a successor process; null if there will be none
   */
  OpenFileTable(ClientContext context, LockKeeper lockKeeper, @Nullable Handover handover) {
    this.context = context;
    this.lockKeeper = lockKeeper;
    this.handover = handover;
    this.lastId = new AtomicLong(handover == null ? 0 : handover.serial());
    this.closedFiles = new ClosedFileReporter(context);
    this.keeper = new OpenFileKeeper(context, Collections.unmodifiableSet(files), closedFiles);
  }

  OpenFileKeeper keeper() {
    return keeper;
  }

  LockKeeper lockKeeper() {
    return lockKeeper;
  }

  /**
   * Opens a file. The resolver runs only if the table has a free slot, so a call that exceeds the
   * limit creates nothing.
   *
   * @param name identifies the file in error messages
   * @throws PosixException EMFILE if {@link #OPEN_MAX} files are open
   */
  SandFile open(MetadataClient metadata, String name, Set<OpenFlag> flags, Resolver resolver)
      throws IOException {
    if (!permits.tryAcquire()) {
      throw new PosixException(
          Errno.EMFILE,
          "cannot open "
              + name
              + ": this client has "
              + OPEN_MAX
              + " files open, which is the limit");
    }
    boolean opened = false;
    try {
      FileStat stat = resolver.resolve();
      long id = lastId.incrementAndGet();
      boolean readable = !flags.contains(OpenFlag.O_WRONLY);
      boolean writable = !flags.contains(OpenFlag.O_RDONLY);
      boolean append = flags.contains(OpenFlag.O_APPEND);
      Handover.Open record =
          handover == null ? null : handover.open(id, stat.inode(), readable, writable, append);
      SandFile file = new SandFile(metadata, this, id, stat, readable, writable, append, record);
      closedFiles.opened(file.inode());
      files.add(file);
      keeper.start();
      opened = true;
      return file;
    } finally {
      if (!opened) {
        permits.release();
      }
    }
  }

  /** Adds a file that a predecessor process had open. The caller starts the {@link #keeper}. */
  SandFile adopt(MetadataClient metadata, FileStat stat, Handover.Open record) {
    SandFile file =
        new SandFile(
            metadata,
            this,
            record.id(),
            stat,
            record.isReadable(),
            record.isWritable(),
            record.appends(),
            record);
    permits.acquireUninterruptibly(); // The predecessor had the same limit.
    file.inherit();
    closedFiles.opened(file.inode());
    files.add(file);
    return file;
  }

  /** Frees the slot of a closed file, and its handover record if it has one. */
  void remove(SandFile file, Handover.@Nullable Open record) {
    if (files.remove(file)) {
      if (record != null) {
        record.close();
      }
      permits.release();
      closedFiles.closed(file.inode(), file.isNameless());
    }
  }

  /**
   * Closes every file and returns the last failure, or null. After the first timeout the remaining
   * files discard their unflushed data, so an unreachable cluster costs one timeout in total.
   */
  @Nullable IOException closeAll() {
    IOException failure = null;
    PosixException timeout = null;
    for (SandFile file : List.copyOf(files)) {
      try (file) {
        if (timeout != null) {
          file.abandon(timeout);
        }
      } catch (IOException e) {
        failure = e;
        if (e instanceof PosixException error && error.errno() == Errno.ETIMEDOUT) {
          timeout = error;
        }
      }
    }
    return failure;
  }

  @Override
  public void reclaimWriteBuffer() {
    if (context.writeBuffers().areEnoughUploading()) {
      return; // The cluster is the bottleneck, and smaller blocks would slow it further.
    }
    List<IdleBuffer> buffers =
        files.stream()
            .map(file -> new IdleBuffer(file, file.idleBytes()))
            .filter(buffer -> buffer.bytes > 0)
            .sorted(Comparator.comparingInt(IdleBuffer::bytes).reversed())
            .toList();

    for (IdleBuffer buffer : buffers) {
      if (buffer.file.tryUploadEarly()) {
        return;
      }
    }
  }

  @Override
  public boolean tryAcquireReadAhead(long handleId) {
    Semaphore readAhead = context.readAheadPermits();
    if (readAhead.tryAcquire()) {
      return true;
    }
    List<SandFile> readers =
        files.stream().filter(file -> file.id() != handleId && file.readAheadHeld() > 0).toList();
    int share = Math.max(1, context.readAheadLimit() / (readers.size() + 1));
    for (SandFile reader : readers) {
      reader.trimReadAhead(share);
      if (readAhead.tryAcquire()) {
        return true;
      }
    }
    return false;
  }
}
