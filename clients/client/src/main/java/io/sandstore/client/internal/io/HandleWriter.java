package io.sandstore.client.internal.io;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Numbers;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SetAttributes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The write path of one open file. Collects writes in {@link DirtyRanges} of up to one block, hands
 * full buffers to {@link BlockUploads} and commits them in write order through {@link
 * HandleFlusher} and {@link CommitPipeline}. A buffer is committed atomically, so other clients
 * always see a prefix of the written bytes. Once data is lost, every later write and flush fails.
 *
 * <p>The caller must hold the file's lock, except where a method states otherwise.
 */
public final class HandleWriter {

  public static final long FILE_BYTES_MAX = 1L << 60;

  private final ClientConfig config;
  private final Numbers numbers;
  private final WriteBuffers writeBuffers;
  private final BlockUploads uploads;
  private final WriteCommitter committer;

  private final long inode;
  private final boolean append;
  private final HandoverState.@Nullable Open handoverRecord;

  private final CurrentBuffer buffer;
  private final WriteLoss loss;
  private final AppendPosition position = new AppendPosition();
  private final HandleFlusher flusher;

  /**
   * @param handoverRecord tracks unflushed bytes for a successor process; null if there is none
   */
  public HandleWriter(
      Host host,
      ClientConfig config,
      Numbers numbers,
      WriteBuffers writeBuffers,
      BlockUploads uploads,
      WriteCommitter committer,
      long inode,
      boolean append,
      HandoverState.@Nullable Open handoverRecord) {
    this.config = config;
    this.numbers = numbers;
    this.writeBuffers = writeBuffers;
    this.uploads = uploads;
    this.committer = committer;
    this.inode = inode;
    this.append = append;
    this.handoverRecord = handoverRecord;
    this.buffer = new CurrentBuffer(writeBuffers, uploads);
    this.loss = new WriteLoss(committer, inode);
    var pipeline = new CommitPipeline(host, uploads, committer, loss, position, inode, append);
    this.flusher =
        new HandleFlusher(
            host, config.inlineBytes(), numbers, buffer, pipeline, committer, loss, append);
  }

  /** Defers interrupts until each wait has ended. Call this before the first write. */
  public void deferInterrupts() {
    flusher.deferInterrupts();
  }

  /** Keeps small committed writes for later reads. Call this before the first write. */
  public void useSmallReadCache(ReadPieces cache) {
    committer.useSmallReadCache(cache);
  }

  /**
   * Makes the writes fail if the local create or truncation that opened the file is lost.
   *
   * @param losses {@code Journal.losses} before that change
   */
  public void watchLossesAfter(long losses) {
    committer.watchLossesAfter(losses);
  }

  /** Assumes that a predecessor process has written back through this handle. */
  public void inherit() {
    committer.inherit();
  }

  // --- Buffering ---

  /** Accepts all remaining bytes of {@code from} and returns their number. */
  public int write(ByteBuffer from, long offset) throws IOException {
    flusher.checkCommits("write");
    int count = from.remaining();
    checkRange(offset, count);
    if (!numbers.writes(handoverRecord, count)) {
      from.position(from.limit()); // The predecessor process has committed this write.
      return count;
    }
    committer.addCallersFences();
    if (needsNewBuffer(count)) {
      uploadBuffer(true);
    }
    while (from.hasRemaining()) {
      DirtyRanges target = buffer.get();
      target = target == null ? buffer.open(allocate(from.remaining())) : target;
      target.write(from, append ? target.bytes() : offset + count - from.remaining());
      int capacity = target.memory().capacity();
      if (capacity < config.blockBytes() && from.hasRemaining()) {
        writeBuffers.release(target.moveTo(allocate((long) capacity + from.remaining())));
      } else if (target.bytes() == config.blockBytes() || from.hasRemaining()) {
        uploadBuffer(!append || !from.hasRemaining());
      }
    }
    position.accepted(count);
    if (handoverRecord != null) {
      handoverRecord.take(count);
    }
    return count;
  }

  private void checkRange(long offset, int count) throws PosixException {
    if (offset < 0) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot write inode " + inode + ": the offset is " + offset + ", but must be at least 0");
    }
    if (!append && offset > FILE_BYTES_MAX - count) {
      throw new PosixException(
          Errno.EFBIG,
          "cannot write inode "
              + inode
              + " at offset "
              + offset
              + ": a file has at most 2^60 bytes");
    }
  }

  /** An appended record either fits in the current block or starts a new one. */
  private boolean needsNewBuffer(int count) {
    DirtyRanges current = buffer.get();
    return append && current != null && count > config.blockBytes() - current.bytes();
  }

  /** Prefers a small buffer to a block buffer. */
  private ByteBuffer allocate(long bytes) throws IOException {
    Optional<ByteBuffer> small = writeBuffers.small(bytes);
    try {
      return small.isPresent() ? small.get() : flusher.runBlocking(uploads::awaitBuffer);
    } catch (PosixException timedOut) {
      flusher.fail(timedOut);
      throw timedOut;
    }
  }

  /** Records that, with O_APPEND, the handle position follows the bytes accepted so far. */
  public void markAppendPosition() {
    position.mark();
  }

  /** Returns the position that appends reached since the last call, or else {@code current}. */
  public long takeAppendPosition(long current) {
    return position.take(current);
  }

  /**
   * Returns the buffered bytes, at least 1, if this file holds a block buffer, or else 0. Needs no
   * lock, but the result may then be stale.
   */
  public int blockBufferBytes() {
    DirtyRanges current = buffer.get();
    if (current == null || current.memory().capacity() < config.blockBytes()) {
      return 0;
    }
    return Math.max(1, current.bytes());
  }

  /** Frees an idle block buffer if another file waits for one. Call this without the lock. */
  public void yieldBufferIfContended() {
    uploads.yieldBufferIfContended();
  }

  // --- For UnflushedView and BufferSharing ---

  /** Returns false if no unflushed write changes a byte in this range. */
  boolean mayHaveUnflushed(long offset, int length) {
    DirtyRanges current = buffer.get();
    return append
        ? isDirty()
        : (current != null && current.overlaps(offset, length))
            || uploads.countThrough(offset, offset + length) > 0;
  }

  /** See {@link HandleFlusher#whenSettled}. */
  void whenSettled(Consumer<@Nullable IOException> borrower) {
    flusher.whenSettled(borrower);
  }

  /** Records that another handle has lost writes of this one. Needs no lock. */
  void recordLoss(IOException cause) {
    loss.record(cause);
  }

  /**
   * Returns the buffer, after committing the uploaded blocks that overlap a range. The file then
   * has the committed bytes in that range, overlaid with those of the buffer.
   */
  @Nullable DirtyRanges bufferOver(long offset, int length) throws IOException {
    DirtyRanges current = buffer.get();
    if (append) {
      flushIfDirty(); // Only a commit reveals the offsets.
    } else if (current == null || !current.covers(offset, length)) {
      flusher.commitBlocks(uploads.countThrough(offset, offset + length));
    }
    return buffer.get();
  }

  /** Returns true if a file of this size may grow before the unflushed writes are committed. */
  boolean commutesWithGrowthFrom(long size) {
    return !append
        && !committer.writesBack()
        && !committer.isNew()
        && !hasFailed()
        && unflushedEnd() <= size;
  }

  /** Returns the offset after the highest unflushed byte, or 0. Not valid with O_APPEND. */
  long unflushedEnd() {
    DirtyRanges current = buffer.get();
    return Math.max(uploads.end(), current == null ? 0 : current.end());
  }

  /**
   * Returns the buffer if it has all unflushed data and its commit can keep a reported time.
   * Otherwise flushes and returns null. With write-back, a flush usually sends no request.
   */
  @Nullable DirtyRanges bufferForStat() throws IOException {
    if (isDirty()
        && !flusher.deferOnce()
        && (buffer.getIfAlone() == null || committer.writesBack())) {
      flush();
    }
    return buffer.get();
  }

  // --- Uploading ---

  /** Starts to upload a partly filled block buffer, to free it. Returns whether there was one. */
  public boolean uploadEarly() {
    if (blockBufferBytes() == 0) {
      return false;
    }
    buffer.upload(true);
    return true;
  }

  /** Starts to upload the buffer, and waits until the file may fill another. */
  private void uploadBuffer(boolean endsRecord) throws IOException {
    buffer.upload(endsRecord);
    flusher.advance();
  }

  // --- Committing ---

  /** Makes all accepted bytes visible, and durable unless they are written back. */
  public void flush() throws IOException {
    flusher.flush();
  }

  /** Like {@link #flush}, for at least the bytes before an offset. */
  public void flushBefore(long offset) throws IOException {
    DirtyRanges current = buffer.get();
    if (append || (current != null && current.start() < offset)) {
      flush();
    } else {
      flusher.commitAtLeast(uploads.countThrough(0, offset));
    }
  }

  /** See {@link HandleFlusher#defer}. */
  boolean defer() throws IOException {
    return flusher.defer();
  }

  /** Changes the file's size after all accepted bytes. Returns false unless that was local. */
  boolean flushAndResize(Command.Builder command) throws IOException {
    if (!defer()) {
      flush();
    }
    return flusher.resize(command);
  }

  /** See {@link HandleFlusher#flushAndSet}. */
  Optional<FileStat> flushAndSet(SetAttributes change) throws IOException {
    return flusher.flushAndSet(change);
  }

  /** Flushes if there is unflushed data. Unlike {@link #flush}, it ignores an earlier failure. */
  public void flushIfDirty() throws IOException {
    if (isDirty()) {
      flush();
    }
  }

  boolean isDirty() {
    return buffer.get() != null || uploads.count() > 0;
  }

  /** Commits the finished uploads that started before a time. Waits for no upload. */
  public void commitBlocksSentBefore(long nanos) throws IOException {
    flusher.commitBlocks(uploads.countSentBefore(nanos));
  }

  /** Returns whether a block is being uploaded or awaits its commit. Needs no lock. */
  public boolean hasPendingBlocks() {
    return uploads.hasPending();
  }

  /** Returns the lowest block ID that a commit may still reference. Needs no lock. */
  public OptionalLong lowestUncommittedBlock() {
    return !loss.isRecorded() && !committer.isFencedOff()
        ? uploads.lowestUncommitted()
        : OptionalLong.empty();
  }

  // --- Failure and close ---

  /** Returns whether the file is known to have no name. Needs no lock. */
  public boolean isNameless() {
    return committer.isNameless();
  }

  public void setNameless(boolean nameless) {
    committer.setNameless(nameless);
  }

  /** Returns whether accepted data or a lock was lost. Needs no lock. */
  public boolean hasFailed() {
    return hasLostWrites() || committer.isFencedOff();
  }

  /** Returns whether data that this handle accepted was lost. Needs no lock. */
  public boolean hasLostWrites() {
    return loss.find() != null;
  }

  /** Discards unflushed data. If there was any, later writes and flushes report the cause. */
  public void abandon(IOException cause) {
    if (isDirty()) {
      flusher.fail(cause);
    }
  }

  /** Flushes, or reports an earlier failure, and releases the buffer in either case. */
  public void close() throws IOException {
    try {
      if (hasLostWrites() || isDirty() || flusher.hasBorrowers() || committer.isUnfinished()) {
        flush();
      }
    } finally {
      buffer.release();
    }
  }

  /** Throws if data of this handle was lost. Needs no lock. */
  public void checkNotFailed(String operation) throws PosixException {
    loss.check(operation);
  }
}
