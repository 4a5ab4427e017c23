package io.sandstore.client;

import io.sandstore.client.internal.io.BufferSharing;
import io.sandstore.client.internal.io.FileFences;
import io.sandstore.client.internal.io.HandleBuffers;
import io.sandstore.client.internal.io.HandleCommands;
import io.sandstore.client.internal.io.HandleGuard;
import io.sandstore.client.internal.io.HandleGuard.Required;
import io.sandstore.client.internal.io.HandleLocks;
import io.sandstore.client.internal.io.HandleReader;
import io.sandstore.client.internal.io.HandleWriter;
import io.sandstore.client.internal.io.LayoutSource;
import io.sandstore.client.internal.io.ReadPieces;
import io.sandstore.client.internal.io.UnflushedView;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.AccessMode;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.BufferPool;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Errno;
import io.sandstore.wire.LockFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An open file. Writes at any offsets collect in a buffer of one block. Full buffers are uploaded
 * concurrently while the next one fills, and become visible in write order within a few seconds.
 * {@link #fsync} and {@link #close} return when all data is durable and visible. Reads and {@link
 * #stat} see this handle's own writes, but do not make them visible to others.
 *
 * <p>With O_APPEND each call of {@link #write} is one record, which becomes visible atomically and
 * contiguously. A record has at most 4,096 blocks (256 MiB with the smallest block size); a longer
 * write becomes several records. The handle's position is the end of what it appended.
 *
 * <p>One read shows the file at one point in time. If the file is overwritten and a block of that
 * version is deleted before it is fetched, the read returns the bytes copied so far, and the next
 * read continues from there. Timeouts apply to each block, not to the whole call.
 *
 * <p>Thread-safe: calls on one handle are serialized, except that reads at an offset of a read-only
 * handle can overlap.
 */
public final class SandFile implements Closeable {

  /** A lock timeout that never expires in practice. */
  public static final Duration FOREVER = Duration.ofDays(36_500);

  private static final int COPY_BUFFER_BYTES = 1 << 20;
  private static final int ARRAY_BYTES_MAX = Integer.MAX_VALUE - 8;

  /** The objects that do the work of one handle. */
  record Parts(
      FileFences.File fence,
      HandleLocks locks,
      LayoutSource layouts,
      HandleReader reader,
      HandleWriter writer,
      UnflushedView view) {}

  private final MetadataClient metadata;
  private final OpenFileTable table;
  private final long id;
  private final long inode;
  private final FileStat statWhenOpened;
  private final AccessMode mode;

  /** Guards {@link #position}, {@link #layouts}, {@link #reader} and {@link #writer}. */
  private final ScopedLock lock = new ScopedLock();

  private final LayoutSource layouts;
  final HandleReader reader;
  final HandleWriter writer;
  private final UnflushedView view;
  final HandleLocks locks;
  final FileFences.File fence;
  private final HandleGuard guard;
  private final HandleCommands commands;
  private final BufferSharing sharing;
  final HandleBuffers buffers;

  /** The state that a successor process needs, or null if there will be no successor. */
  private final HandoverState.@Nullable Open handoverRecord;

  /** Null unless write-back was enabled when the file was opened. */
  private final WriteBackCache.@Nullable Descriptor descriptor;

  private long position;

  SandFile(
      Session session,
      MetadataClient metadata,
      OpenFileTable table,
      long id,
      FileStat stat,
      AccessMode mode,
      HandoverState.@Nullable Open handoverRecord,
      Parts parts) {
    this.metadata = metadata;
    this.table = table;
    this.id = id;
    this.inode = stat.inode();
    this.statWhenOpened = stat;
    this.mode = mode;
    this.handoverRecord = handoverRecord;
    this.locks = parts.locks;
    this.fence = parts.fence;
    this.layouts = parts.layouts;
    this.reader = parts.reader;
    this.writer = parts.writer;
    this.view = parts.view;
    this.guard = new HandleGuard(session, fence, inode, mode, handoverRecord);
    this.commands = new HandleCommands(metadata, fence, layouts, writer, inode);
    this.sharing = new BufferSharing(lock, metadata, locks, writer, view, handoverRecord);
    this.buffers = new HandleBuffers(lock, reader, writer);
    if (!mode.writable()) {
      reader.allowConcurrentReads(lock);
    }
    WriteBackCache writeBack = metadata.writeBack();
    this.descriptor = writeBack == null ? null : writeBack.open(metadata, stat, mode.readable());
  }

  /**
   * Makes writes and flushes finish their waits when the thread is interrupted, so that an
   * interrupt loses no accepted data. The interrupt status stays set. Call this before using the
   * file.
   */
  public void finishDespiteInterrupts() {
    writer.deferInterrupts();
  }

  /**
   * Makes reads fail with ESTALE once bytes that the file had when it was opened are overwritten or
   * removed, so that successive reads never mix two versions. Appends are allowed; setting the
   * modification time may count as a change. This costs no request. Call it before using the file.
   *
   * @param overwrites the {@link WholeFiles#overwrites} count that {@link WholeFiles#open} returned
   */
  public void failReadsAfterOverwrite(long overwrites) {
    layouts.pin(statWhenOpened, overwrites);
  }

  /**
   * Announces that the bytes from {@code start} to before {@code end} will be read in order.
   * Read-ahead then starts at full size and fetches nothing outside the range. A read outside the
   * range cancels this.
   *
   * <p>After {@link #failReadsAfterOverwrite}, reads in the range also share layout queries. They
   * can then return the bytes of the opened version for up to a second after an overwrite.
   */
  public void willRead(long start, long end) {
    try (var _ = lock.hold()) {
      reader.willRead(start, end);
    }
  }

  /** See {@link HandleReader#useSmallReadCache}. */
  void useSmallReadCache(ReadPieces cache) {
    reader.useSmallReadCache(cache);
    writer.useSmallReadCache(cache);
  }

  /** Returns an ID that is unique among the handles of this client and of its successors. */
  public long id() {
    return id;
  }

  /** Opens the file again with the same identity and access mode, without checking permissions. */
  public SandFile duplicate() throws IOException {
    Set<OpenFlag> flags =
        EnumSet.of(
            !mode.writable()
                ? OpenFlag.O_RDONLY
                : mode.readable() ? OpenFlag.O_RDWR : OpenFlag.O_WRONLY);
    if (mode.append()) {
      flags.add(OpenFlag.O_APPEND);
    }
    return table.open(metadata, "inode " + inode, flags, () -> statWhenOpened);
  }

  /** Returns whether the file was opened with O_APPEND. */
  public boolean appends() {
    return mode.append();
  }

  /** Returns whether the file was opened with O_WRONLY or O_RDWR. */
  public boolean isWritable() {
    return mode.writable();
  }

  public long inode() {
    return inode;
  }

  /** Returns the attributes that the file had when it was opened or created. */
  public FileStat statWhenOpened() {
    return statWhenOpened;
  }

  /** Returns the file's size in the last layout that a read has used, or 0. Sends no request. */
  public long sizeWhenRead() {
    return reader.lastSize();
  }

  // --- Writing ---

  /** Writes at the handle's position, or at the end of the file with O_APPEND. */
  public int write(ByteBuffer from) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("write", Required.WRITE);
      int count = writer.write(from, position);
      position += mode.append() ? 0 : count;
      writer.markAppendPosition();
      return count;
    } finally {
      writer.yieldBufferIfContended();
    }
  }

  /**
   * Writes at an offset without moving the position. With O_APPEND it writes at the end of the file
   * regardless, as Linux does.
   */
  public int write(ByteBuffer from, long offset) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("write", Required.WRITE);
      return writer.write(from, offset);
    } finally {
      writer.yieldBufferIfContended();
    }
  }

  /**
   * Like {@link #write(ByteBuffer, long)}, but leaves it to the commit to verify the file's locks.
   * It is for writes that cannot be repeated after an outage, such as those of mapped pages.
   */
  public int writeUnconfirmed(ByteBuffer from, long offset) throws IOException {
    try (var _ = lock.hold()) {
      guard.checkLocally("write", Required.WRITE);
      return writer.write(from, offset);
    } finally {
      writer.yieldBufferIfContended();
    }
  }

  /**
   * Writes at an offset into the buffer of another handle, after its unflushed writes. Only reads
   * and stats through that handle show the bytes before they are flushed. A flush of either handle
   * commits them, and both report a loss. The caller must have flushed this handle's own buffer.
   *
   * @param lender another handle of the same file and client
   * @return false, without writing, unless the lender has unflushed writes, both handles have the
   *     same identity and O_APPEND flag, neither has taken a lock, and write-back is off
   */
  public boolean tryWriteThrough(SandFile lender, ByteBuffer from, long offset) throws IOException {
    guard.check("write", Required.WRITE);
    requireSameFile("write", lender);
    return lender != this
        && lender.appends() == appends()
        && sharing.tryWrite(lender.sharing, from, offset);
  }

  private void requireSameFile(String operation, SandFile lender) throws PosixException {
    if (lender.table != table || lender.inode != inode) {
      throw guard.error(Errno.EINVAL, operation, "the other handle is of another file or client");
    }
  }

  /** Makes everything written so far durable and visible. */
  public void fsync() throws IOException {
    flush();
    syncWrittenBack();
  }

  private void syncWrittenBack() throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    if (descriptor != null) {
      descriptor.sync();
    } else if (writeBack != null) {
      writeBack.sync(inode, statWhenOpened.isDirectory());
    }
  }

  /**
   * Makes the written bytes before an offset durable and visible. Unlike {@link #fsync}, it usually
   * does not wait for later blocks, so a stream can release its source data without a pause.
   */
  public void fsyncBefore(long offset) throws IOException {
    sharing.flushLender();
    try (var _ = lock.hold()) {
      guard.check("fsync", Required.ANY);
      guard.checkOffset("fsync", offset);
      writer.flushBefore(offset);
    }
    syncWrittenBack();
  }

  /** As {@link #fsync}, except that with {@link WriteBack} the data may become durable later. */
  public void flush() throws IOException {
    sharing.flushLender();
    try (var _ = lock.hold()) {
      guard.check("fsync", Required.ANY);
      writer.flush();
    }
  }

  /** Returns whether written data or a lock is known to be lost. If so, all later I/O fails. */
  public boolean hasFailed() {
    return writer.hasFailed();
  }

  /** Returns whether a flush of this handle's own writes has failed. */
  public boolean hasLostWrites() {
    return writer.hasLostWrites();
  }

  // --- Reading ---

  /** Reads at the handle's position. Returns the number of bytes, or -1 at the end of the file. */
  public int read(ByteBuffer into) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("read", Required.READ);
      int count = read(into, position());
      position += Math.max(0, count);
      return count;
    }
  }

  /** Reads at an offset. Returns the number of bytes, or -1 at or after the end of the file. */
  public int read(ByteBuffer into, long offset) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("read", Required.READ);
      if (statWhenOpened.isDirectory()) {
        throw guard.error(Errno.EISDIR, "read", "it is a directory; use readdir");
      }
      writer.checkNotFailed("read");
      guard.checkOffset("read", offset);
      return view.read(into, offset);
    }
  }

  /**
   * Reads at an offset, and sees the unflushed writes of another handle, which need not be
   * readable. The caller must have flushed this handle's own buffer.
   *
   * @param lender a handle of the same file and client
   * @throws PosixException EBADF or ESTALE also if the lender is closed or has lost its locks
   */
  public int readThrough(SandFile lender, ByteBuffer into, long offset) throws IOException {
    if (lender == this) {
      return read(into, offset);
    }
    guard.check("read", Required.READ);
    guard.checkOffset("read", offset);
    requireSameFile("read", lender);
    lender.guard.check("read through", Required.ANY);
    return lender.sharing.read(into, offset, () -> read(into, offset));
  }

  /**
   * Reads from an offset in the range of {@link #willRead} without a copy. The caller must close
   * the result soon: it is one of the client's receive buffers, of which a quarter may be on loan.
   *
   * @return at least one byte, and none beyond the range; empty if the caller must use {@link
   *     #read(ByteBuffer, long)} for the next bytes
   */
  public Optional<BufferPool.Lease> borrow(long offset) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("read", Required.READ);
      return mode.writable() ? Optional.empty() : reader.borrow(offset);
    }
  }

  /** Reads the file from offset 0 to its end. */
  byte[] readAll() throws IOException {
    long size = stat().size();
    if (size > ARRAY_BYTES_MAX) {
      throw guard.error(
          Errno.EFBIG,
          "read all of",
          "it has " + size + " bytes, but an array holds at most " + ARRAY_BYTES_MAX);
    }
    ByteBuffer all = ByteBuffer.allocate((int) size);
    while (all.hasRemaining() && read(all, all.position()) > 0) {
      // Stops early if the file was truncated.
    }
    return Arrays.copyOf(all.array(), all.position());
  }

  // --- Position ---

  /** Returns where the next read starts. With O_APPEND this flushes, to learn the file's end. */
  public long position() throws IOException {
    try (var _ = lock.hold()) {
      if (mode.append()) {
        flushAndUpdatePosition();
      }
      return position;
    }
  }

  /**
   * Sets the handle's position.
   *
   * @throws PosixException EINVAL if it is negative
   */
  public void seek(long newPosition) throws IOException {
    guard.checkOffset("seek in", newPosition);
    try (var _ = lock.hold()) {
      if (mode.append()) {
        flushAndUpdatePosition();
      }
      position = newPosition;
    }
  }

  /** With O_APPEND the position is known only after the appended data is committed. */
  private void flushAndUpdatePosition() throws IOException {
    writer.flushIfDirty();
    position = writer.takeAppendPosition(position);
  }

  /**
   * Returns the offset of the first data at or after an offset, like SEEK_DATA, without moving the
   * position. All bytes stored in blocks count as data, even zeros.
   *
   * @throws PosixException ENXIO if no data follows, or the offset is outside the file
   */
  public long seekData(long offset) throws IOException {
    return seekInLayout(offset, true);
  }

  /**
   * Returns the offset of the first hole at or after an offset, like SEEK_HOLE, without moving the
   * position. The end of the file counts as a hole. If the file changes concurrently, the result is
   * a hole that existed during the call.
   *
   * @throws PosixException ENXIO if the offset is outside the file
   */
  public long seekHole(long offset) throws IOException {
    return seekInLayout(offset, false);
  }

  private long seekInLayout(long offset, boolean toData) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("seek in", Required.ANY);
      writer.flushIfDirty();
      return layouts.seek(offset, toData);
    }
  }

  // --- Attributes and ranges ---

  /**
   * Returns the current attributes, which reflect this handle's own writes. The modification time
   * of unflushed writes comes from this client's clock. The file keeps that time if the writes are
   * flushed within 10 s and nothing else changes it.
   */
  public FileStat stat() throws IOException {
    try (var _ = lock.hold()) {
      guard.check("stat", Required.ANY);
      return view.stat();
    }
  }

  /** Flushes, changes attributes and returns the new ones. */
  public FileStat setattr(AttributeChange change) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("set attributes of", Required.ANY);
      return commands.setAttributes(change);
    }
  }

  /** Returns the file's extended attributes. */
  public ExtendedAttributes xattrs() {
    return ExtendedAttributes.of(metadata, inode);
  }

  /** Flushes and sets the file's size in bytes. */
  public void truncate(long size) throws IOException {
    try (var _ = lock.hold()) {
      guard.check("truncate", Required.WRITE);
      commands.truncate(size);
    }
  }

  /**
   * Copies a range of another file, or of this one, without transferring data: the files share the
   * blocks afterwards. The copy has the bytes that the source has when the command is applied,
   * including earlier writes to the source handle.
   *
   * @param source a file of the same client that is open for reading
   * @param length the maximum number of bytes; the copy stops at the end of the source
   * @return the number of bytes copied, 0 at the end of the source
   * @throws PosixException EINVAL if ranges in one file overlap; EXDEV if the source belongs to
   *     another client; EBADF if a handle has the wrong access mode or this one appends
   */
  public long copyFrom(SandFile source, long sourceOffset, long offset, long length)
      throws IOException {
    return copyFrom(source, sourceOffset, offset, length, false);
  }

  /**
   * @param prepaid see {@link StagedFiles#copyPrepaid}
   */
  long copyFrom(SandFile source, long sourceOffset, long offset, long length, boolean prepaid)
      throws IOException {
    if (source.table != table) {
      throw guard.error(
          Errno.EXDEV, "copy to", "source inode " + source.inode + " was opened by another client");
    }
    source.flushAsCopySource();
    try (var _ = lock.hold()) {
      guard.check("copy to", Required.WRITE_AT_OFFSET);
      return commands.copyFrom(source.inode, sourceOffset, offset, length, prepaid);
    }
  }

  /**
   * Copies all of another file to the same offsets. Uses {@link #copyFrom(SandFile, long, long,
   * long)} if possible, and otherwise reads and writes the data.
   */
  public void copyFrom(SandFile source) throws IOException {
    try {
      copyFrom(source, 0, 0, Long.MAX_VALUE);
    } catch (PosixException e) {
      if (e.errno() != Errno.EXDEV) {
        throw e;
      }
      ByteBuffer chunk = ByteBuffer.allocate(COPY_BUFFER_BYTES);
      for (long offset = 0; source.read(chunk, offset) >= 0; chunk.clear()) {
        offset += write(chunk.flip(), offset);
      }
    }
  }

  private void flushAsCopySource() throws IOException {
    try (var _ = lock.hold()) {
      guard.check("copy from", Required.READ);
      writer.flushIfDirty();
    }
  }

  /**
   * Ensures that the file covers a range, like fallocate(2): unless {@code keepSize} is set, a
   * shorter file is extended with zeros. Reserves no disk space.
   *
   * @param length at least 1; the range must end at or before 2^60
   * @throws PosixException EINVAL for an invalid range; EFBIG if the file would be too long; EBADF
   *     if it is not open for writing
   */
  public void allocate(long offset, long length, boolean keepSize) throws IOException {
    allocate(offset, length, Allocate.How.EXTEND, keepSize);
  }

  /** Turns a range into a hole, which reads as zeros. Keeps the size. See {@link #allocate}. */
  public void punchHole(long offset, long length) throws IOException {
    allocate(offset, length, Allocate.How.PUNCH, true);
  }

  /** Zeroes a range. Extends the file unless {@code keepSize} is set. See {@link #allocate}. */
  public void zeroRange(long offset, long length, boolean keepSize) throws IOException {
    allocate(offset, length, Allocate.How.ZERO, keepSize);
  }

  private void allocate(long offset, long length, Allocate.How how, boolean keepSize)
      throws IOException {
    try (var _ = lock.hold()) {
      guard.check("fallocate", Required.WRITE);
      commands.allocate(offset, length, how, keepSize);
    }
  }

  // --- Locks ---

  /**
   * Locks a byte range against all other handles, including those of this client. Locks are
   * advisory: they block only other lock requests. The new lock replaces this handle's locks in the
   * range, so it can upgrade or downgrade them. Range locks and {@link #flock} are independent.
   *
   * <p>Conflicting waiters are served in arrival order. Closing the handle releases its locks. A
   * client that is out of contact with the cluster for a minute loses its locks on a file if
   * another client then takes a conflicting lock or changes the file. Every later use of the
   * handles that it had open on that file fails with ESTALE, and their unflushed data is discarded.
   * {@link LockFence} extends this to other files.
   *
   * @param start the first byte
   * @param length in bytes; 0 extends the lock to any future end of the file
   * @param shared true for a shared lock, which needs read access; false for an exclusive lock,
   *     which needs write access
   * @param timeout how long to wait; zero means no wait
   * @return false if a conflicting lock was held until the timeout
   * @throws PosixException EDEADLK if waiting would deadlock; ENOLCK if this file or client has too
   *     many locks or waiters (4,096; 256; 65,536); ETIMEDOUT if the cluster does not respond, in
   *     which case the lock may be held until it is unlocked or the handle is closed
   * @throws java.io.InterruptedIOException if the thread is interrupted while it waits; the lock is
   *     then not held
   */
  public boolean lock(long start, long length, boolean shared, Duration timeout)
      throws IOException {
    guard.check("lock", shared ? Required.READ : Required.WRITE);
    return locks.acquire(
        LockFile.newBuilder().setShared(shared).setStart(start).setLength(length), timeout);
  }

  /**
   * Groups this handle with others, of any file, for deadlock detection: waiting for one of them
   * counts as waiting for all. Two programs that each wait for a file that the other has locked
   * then get EDEADLK. As with fcntl(2), which tracks only processes, a program with independent
   * threads may get a spurious EDEADLK.
   *
   * @param party a group ID of this client's choice; 0 removes the handle from its group
   */
  public void waitForLocksAs(long party) {
    locks.waitAs(party);
  }

  /** Like {@link #lock}, without waiting. */
  public boolean tryLock(long start, long length, boolean shared) throws IOException {
    return lock(start, length, shared, Duration.ZERO);
  }

  /** Flushes, then releases this handle's locks in a range. */
  public void unlock(long start, long length) throws IOException {
    unlock(LockFile.newBuilder().setStart(start).setLength(length));
  }

  /**
   * Locks the whole file, like flock(2). It works like {@link #lock}, except that, as on Linux, a
   * lock of the other type is released first and stays released if the request fails.
   */
  public boolean flock(boolean shared, Duration timeout) throws IOException {
    guard.check("lock", Required.ANY);
    return locks.acquire(LockFile.newBuilder().setWhole(true).setShared(shared), timeout);
  }

  /** Flushes, then releases the lock taken by {@link #flock}. */
  public void funlock() throws IOException {
    unlock(LockFile.newBuilder().setWhole(true));
  }

  private void unlock(LockFile.Builder op) throws IOException {
    if (fence.hasFailed()) {
      fence.awaitCommitsIfFailed();
      locks.unlock(op); // There is nothing left to flush, and others may wait.
    }
    guard.check("unlock", Required.ANY);
    sharing.flushLender();
    try (var _ = lock.hold()) {
      writer.flushIfDirty();
    } finally {
      locks.unlock(op);
    }
  }

  /**
   * Verifies that this client still holds the locks that it acquired on the file, if any.
   *
   * @throws PosixException ESTALE if it lost them; EBADF if it is closed
   */
  public void checkLocks() throws IOException {
    guard.check("check the locks of", Required.ANY);
  }

  /**
   * Announces that the handle may be closed in a moment. With an {@link InodeCache}, a conflicting
   * lock request of any client then waits up to a second for that before it is refused.
   */
  public void expectClose() throws IOException {
    locks.expectRelease();
  }

  /** Returns up to 1,000 holders of, and waiters for, locks in a range, across all clients. */
  public List<LockHolder> locks(long start, long length) throws IOException {
    guard.check("list the locks of", Required.ANY);
    return locks.holders(start, length);
  }

  // --- Takeover by another process ---

  /** Continues a handle that a predecessor process opened. */
  void inherit() {
    guard.inherit();
    locks.inherit();
    if (descriptor != null) {
      descriptor.inherit();
    }
    if (mode.writable()) {
      writer.inherit();
    }
  }

  /**
   * Attaches two numbers to the handle for a successor process. The client does not interpret them.
   *
   * @param kind must not be 0
   */
  public void mark(long kind, long value) {
    if (handoverRecord != null) {
      handoverRecord.mark(kind, value);
    }
  }

  /** Returns the kind passed to {@link #mark}, or 0 if the handle is not marked. */
  public long markedKind() {
    return handoverRecord == null ? 0 : handoverRecord.kind();
  }

  /** Returns the value passed to {@link #mark}, or 0 if the handle is not marked. */
  public long markedValue() {
    return handoverRecord == null ? 0 : handoverRecord.value();
  }

  /**
   * Returns true, once, if a predecessor process was killed with unflushed data for this file. If
   * this process is killed before it answers the calling request, its successor returns true again
   * when that request is repeated ({@link SandstoreClient#asked}).
   *
   * @throws PosixException ETIMEDOUT if the cluster does not report in time what it has committed
   */
  public boolean takeLoss() throws IOException {
    return guard.takeLoss();
  }

  /**
   * Returns what {@link #takeLoss} would return, without clearing the loss.
   *
   * @throws PosixException ETIMEDOUT as for {@link #takeLoss}
   */
  public boolean hasLoss() throws IOException {
    return guard.hasLoss();
  }

  // --- State and close ---

  boolean hasPendingBlocks() {
    return writer.hasPendingBlocks();
  }

  int readAheadHeld() {
    return reader.permitsHeld();
  }

  public boolean isOpen() {
    return guard.isOpen();
  }

  /** Flushes and closes the file. A second call does nothing. */
  @Override
  public void close() throws IOException {
    sharing.flushLender();
    try (var _ = lock.hold()) {
      if (!guard.isOpen()) {
        return;
      }
      try {
        writer.close();
      } finally {
        fence.awaitCommitsIfFailed();
        guard.close();
        reader.close();
        locks.close();
        table.remove(this, handoverRecord);
      }
    }
  }
}
