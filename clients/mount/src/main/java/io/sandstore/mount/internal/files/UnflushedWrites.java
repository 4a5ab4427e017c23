package io.sandstore.mount.internal.files;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Shows every process of this mount the writes that are not flushed yet. While one open file has
 * all of an inode's, the others read, write and stat through its buffer. Otherwise they are flushed
 * first. Thread-safe.
 */
public final class UnflushedWrites {

  private final OpenFiles files;
  private final InodeCache inodes;
  private final RedundantChanges redundant;
  private final boolean writesBack;

  /** Selects the new files, whose changes may complete before their commit. */
  private final LongPredicate isNew;

  public UnflushedWrites(
      OpenFiles files, InodeCache inodes, boolean writesBack, LongPredicate isNew) {
    this.isNew = isNew;
    this.files = files;
    this.inodes = inodes;
    this.redundant = new RedundantChanges(inodes);
    this.writesBack = writesBack;
  }

  /** Returns the open file that has all unflushed writes to an inode. Else flushes, if need be. */
  private @Nullable OpenFile writerOrFlush(long inode, @Nullable OpenFile except) {
    OpenFile writer = files.onlyWriter(inode);
    if (writer == null) {
      files.settle(inode, except);
    }
    return writer;
  }

  // --- Bytes ---

  /** Reads up to the end of the buffer or of the file, and returns the size that it has found. */
  public long read(OpenFile file, ByteBuffer into, long offset) throws IOException {
    OpenFile writer = writerOrFlush(file.inode(), file);
    if (writer != null && writer != file) {
      try {
        file.read(into, offset, writer);
        return Math.max(file.file().sizeWhenRead(), writer.file().sizeWhenRead());
      } catch (IOException e) {
        requireFaultOf(writer, e);
        into.rewind();
      }
    }
    file.read(into, offset, file);
    return file.file().sizeWhenRead();
  }

  /**
   * Writes after all earlier writes to the inode.
   *
   * @param request the name of the request
   * @param flushes whether a flush follows immediately
   */
  public void write(
      OpenFile file, ByteBuffer data, long offset, boolean append, boolean flushes, long request)
      throws IOException {
    OpenFile writer = writerOrFlush(file.inode(), file);
    if (writer != null && writer != file) {
      if (!flushes && writer.tryWriteFor(file, data, offset, append, request)) {
        return;
      }
      files.settle(file.inode(), file);
    }
    file.write(data, offset, append);
  }

  // --- Attributes ---

  /** Returns the result of a lookup, with the unflushed writes. */
  public InodeCache.Inode overLookup(InodeCache.Inode found) throws IOException {
    long inode = found.stat().inode();
    return files.hasUnflushed(inode) ? over(inode, () -> inodes.stat(inode)) : found;
  }

  /**
   * Returns an inode with the unflushed writes. The version changes with each write, as it would
   * with the commit of that write.
   */
  public InodeCache.Inode over(long inode, IoCall<InodeCache.Inode> source) throws IOException {
    OpenFile writer = writesBack ? null : files.onlyWriter(inode);
    if (writer != null) {
      long written = writer.writtenBytes();
      long unflushed = writer.unflushedBytes();
      InodeCache.Inode committed = source.run();
      try {
        FileStat stat = writer.file().stat();
        // At most the true value, because programs skip what they take for a hole.
        long holes = committed.holeBytes() + stat.size() - committed.stat().size() - unflushed;
        long version = version(committed.version(), writer.file().id(), written, stat.size());
        return new InodeCache.Inode(stat, Math.max(0, holes), version);
      } catch (PosixException e) {
        requireFaultOf(writer, e);
      }
    }
    files.settle(inode, null);
    return source.run();
  }

  private static long version(long committed, long... unflushed) {
    long hash = committed;
    for (long value : unflushed) {
      hash = Long.rotateLeft((hash + value) * 0x9E3779B97F4A7C15L, 29);
    }
    return committed == 0 ? 0 : hash | 1;
  }

  /** Records a new file that belongs to the caller. */
  public void created(SandstoreClient caller, FileStat file) {
    redundant.created(caller, file);
  }

  /** Changes attributes after the unflushed writes, as tar and cp -p do, and in their commit. */
  public FileStat setAttributes(SandstoreClient caller, long inode, AttributeChange change)
      throws IOException {
    OpenFile writer = files.onlyWriter(inode);
    FileStat stat = null;
    if (writer != null && writer.isOpenedBy(caller)) {
      Optional<FileStat> unchanged =
          writer.isOrdered() ? redundant.unchangedBy(caller, inode, change) : Optional.empty();
      if (unchanged.isPresent()) {
        return unchanged.get();
      }
      try {
        stat = writer.flushAndSet(change, isNew.test(inode));
      } catch (PosixException e) {
        requireFaultOf(writer, e);
      }
    }
    if (stat == null) {
      files.settle(inode, null);
      Optional<FileStat> unchanged = redundant.unchangedBy(caller, inode, change);
      if (unchanged.isPresent()) {
        return unchanged.get();
      }
      stat = caller.inode(inode).setattr(change);
    }
    redundant.applied(caller, change, stat);
    return stat;
  }

  /** Sets the size of an open file, without a commit if it is new or written back. */
  public FileStat resize(SandstoreClient caller, OpenFile file, long size) throws IOException {
    long inode = file.inode();
    if (!(writesBack || isNew.test(inode)) || !file.isOpenedBy(caller)) {
      return resize(caller, inode, AttributeChange.NONE, size);
    }
    files.settle(inode, file);
    file.afterOther().truncate(size);
    return over(inode, () -> inodes.stat(inode)).stat();
  }

  /**
   * Sets a file's size. Growth leaves unflushed writes in their buffer if they lie inside the file,
   * because it neither affects nor exposes them.
   */
  public FileStat resize(SandstoreClient caller, long inode, AttributeChange change, long size)
      throws IOException {
    if (!change.equals(AttributeChange.NONE) || !growsBeyondUnflushed(inode, size)) {
      files.settle(inode, null);
      return caller.inode(inode).setattr(change, size);
    }
    caller.inode(inode).setattr(change, size);
    return over(inode, () -> inodes.stat(inode)).stat();
  }

  private boolean growsBeyondUnflushed(long inode, long size) throws IOException {
    if (writesBack || !files.hasUnflushed(inode)) {
      return false;
    }
    InodeCache.Inode committed = inodes.stat(inode);
    long committedSize = committed.stat().size();
    return size > committedSize && over(inode, () -> committed).stat().size() == committedSize;
  }

  /** Rethrows an error unless it concerns only this handle. That is for its own program to hear. */
  private static void requireFaultOf(OpenFile writer, IOException e) throws IOException {
    Errno errno = e instanceof PosixException posix ? posix.errno() : Errno.EIO;
    boolean ofHandle = writer.hasFailed() || errno == Errno.EBADF || errno == Errno.ESTALE;
    if (!ofHandle || errno == Errno.ETIMEDOUT) {
      throw e;
    }
  }

  // --- Flushing ---

  public void flush(long inode) {
    files.settle(inode, null);
  }

  /** Flushes the file that is about to be renamed, so that its new name never lacks its data. */
  public void flushEntry(SandstoreClient caller, long directory, String name) throws IOException {
    if (!files.hasUnflushed()) {
      return;
    }
    try {
      flush(inodes.lookup(caller, directory, name).stat().inode());
    } catch (PosixException e) {
      // A rename that the kernel sends again may have removed the name already.
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
  }
}
