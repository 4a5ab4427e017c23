package io.sandstore.client.internal.io;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Numbers;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The write path of one open file. Collects writes in {@link DirtyRanges} of up to one block, hands
 * full buffers to {@link BlockUploads} and commits them in write order through {@link
 * WriteCommitter}. A buffer is committed atomically, so other clients always see a prefix of the
 * written bytes. Once data is lost, every later write and flush fails.
 *
 * <p>The caller must hold the file's lock, except where a method states otherwise.
 */
public final class HandleWriter {

  public static final long FILE_BYTES_MAX = 1L << 60;

  private static final long NO_POSITION = -1;

  private final Host host;
  private final ClientConfig config;
  private final ClusterLevel level;
  private final Numbers numbers;
  private final WriteBuffers writeBuffers;
  private final BlockUploads uploads;
  private final WriteCommitter committer;

  private final long inode;
  private final boolean append;
  private final HandoverState.@Nullable Open handoverRecord;

  /**
   * Never empty between calls. With O_APPEND its offsets start at 0. Written under the file's lock;
   * other threads read it to find idle buffers.
   */
  private volatile @Nullable DirtyRanges buffer;

  private volatile @Nullable IOException failure;
  private boolean uninterruptible;

  /** See {@link #whenSettled}. At most one for each other handle of the file. */
  private final List<Consumer<@Nullable IOException>> borrowers = new ArrayList<>();

  /** Caches a positive result of {@link #supportsRanges}. */
  private boolean supportsRanges;

  // With O_APPEND only the commit reveals the file offset of a write. These count the bytes that
  // were accepted, accepted up to the last write that moves the position, and committed.
  private long acceptedBytes;
  private long acceptedBytesAtPosition;
  private long committedBytes;

  /** The handle position that a commit revealed and the file has not taken yet. */
  private long appendPosition = NO_POSITION;

  /**
   * @param handoverRecord tracks unflushed bytes for a successor process; null if there is none
   */
  public HandleWriter(
      Host host,
      ClientConfig config,
      ClusterLevel level,
      Numbers numbers,
      WriteBuffers writeBuffers,
      BlockUploads uploads,
      WriteCommitter committer,
      long inode,
      boolean append,
      HandoverState.@Nullable Open handoverRecord) {
    this.host = host;
    this.config = config;
    this.level = level;
    this.numbers = numbers;
    this.writeBuffers = writeBuffers;
    this.uploads = uploads;
    this.committer = committer;
    this.inode = inode;
    this.append = append;
    this.handoverRecord = handoverRecord;
  }

  /** Defers interrupts until each wait has ended. Call this before the first write. */
  public void deferInterrupts() {
    uninterruptible = true;
  }

  /** Keeps small committed writes for later reads. Call this before the first write. */
  public void useSmallReadCache(ReadPieces cache) {
    committer.useSmallReadCache(cache);
  }

  /**
   * Makes the writes fail if a written-back truncation is lost, since they would leave the old
   * tail.
   *
   * @param losses {@code Journal.losses} before the truncation
   */
  public void truncatedAfter(long losses) {
    committer.truncatedAfter(losses);
  }

  /** Assumes that a predecessor process has written back through this handle. */
  public void inherit() {
    committer.inherit();
  }

  private <T> T runBlocking(Uninterrupted.Action<T> action) throws IOException {
    return uninterruptible ? Uninterrupted.run(host, action) : action.run();
  }

  /** Runs a step whose failure loses accepted data. */
  private <T> T runOrFail(Uninterrupted.Action<T> action) throws IOException {
    try {
      return runBlocking(action);
    } catch (IOException e) {
      fail(e);
      throw e;
    }
  }

  /** Returns true if a write command may have several ranges per block, and a time. */
  private boolean supportsRanges() throws IOException {
    supportsRanges = supportsRanges || runBlocking(() -> level.includes(ClusterLevel.RELEASE_0_4));
    return supportsRanges;
  }

  // --- Buffering ---

  /** Accepts all remaining bytes of {@code from} and returns their number. */
  public int write(ByteBuffer from, long offset) throws IOException {
    checkNotFailed("write");
    int count = from.remaining();
    checkRange(offset, count);
    if (!numbers.writes(handoverRecord, count)) {
      from.position(from.limit()); // The predecessor process has committed this write.
      return count;
    }
    committer.addCallersFences();
    if (needsNewBuffer(offset, count)) {
      uploadBuffer(true);
    }
    while (from.hasRemaining()) {
      DirtyRanges target = buffer;
      target = target == null ? new DirtyRanges(allocate(from.remaining())) : target;
      buffer = target;
      target.write(from, append ? target.bytes() : offset + count - from.remaining());
      int capacity = target.memory().capacity();
      if (capacity < config.blockBytes() && from.hasRemaining()) {
        writeBuffers.release(target.moveTo(allocate((long) capacity + from.remaining())));
      } else if (target.bytes() == config.blockBytes() || from.hasRemaining()) {
        uploadBuffer(!append || !from.hasRemaining());
      }
    }
    acceptedBytes += count;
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

  private boolean needsNewBuffer(long offset, int count) throws IOException {
    DirtyRanges current = buffer;
    if (current == null) {
      return false;
    }
    // A record either fits in the current block or starts a new one.
    return append
        ? count > config.blockBytes() - current.bytes()
        : (offset < current.start() || offset > current.end()) && !supportsRanges();
  }

  /** Prefers a small buffer to a block buffer. */
  private ByteBuffer allocate(long bytes) throws IOException {
    Optional<ByteBuffer> small = writeBuffers.small(bytes);
    try {
      return small.isPresent() ? small.get() : runBlocking(uploads::awaitBuffer);
    } catch (PosixException timedOut) {
      fail(timedOut);
      throw timedOut;
    }
  }

  /** Records that, with O_APPEND, the handle position follows the bytes accepted so far. */
  public void markAppendPosition() {
    acceptedBytesAtPosition = acceptedBytes;
  }

  /** Returns the position that appends reached since the last call, or else {@code current}. */
  public long takeAppendPosition(long current) {
    long position = appendPosition == NO_POSITION ? current : appendPosition;
    appendPosition = NO_POSITION;
    return position;
  }

  /**
   * Returns the buffered bytes, at least 1, if this file holds a block buffer, or else 0. Needs no
   * lock, but the result may then be stale.
   */
  public int blockBufferBytes() {
    DirtyRanges current = buffer;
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
    DirtyRanges current = buffer;
    return append
        ? isDirty()
        : (current != null && current.overlaps(offset, length))
            || uploads.countThrough(offset, offset + length) > 0;
  }

  /** Calls a borrower once: with null after the next flush, or with the cause of a loss. */
  void whenSettled(Consumer<@Nullable IOException> borrower) {
    borrowers.add(borrower);
  }

  private void settle(@Nullable IOException loss) {
    borrowers.forEach(borrower -> borrower.accept(loss));
    borrowers.clear();
    committer.flushed();
  }

  /** Records that another handle has lost writes of this one. Needs no lock. */
  void recordLoss(IOException cause) {
    failure = cause;
  }

  /**
   * Returns the buffer, after committing the uploaded blocks that overlap a range. The file then
   * has the committed bytes in that range, overlaid with those of the buffer.
   */
  @Nullable DirtyRanges bufferOver(long offset, int length) throws IOException {
    DirtyRanges current = buffer;
    if (append) {
      flushIfDirty(); // Only a commit reveals the offsets.
    } else if (current == null || !current.covers(offset, length)) {
      commitBlocks(uploads.countThrough(offset, offset + length));
    }
    return buffer;
  }

  /** Returns true if a file of this size may grow before the unflushed writes are committed. */
  boolean commutesWithGrowthFrom(long size) {
    return !append && !committer.writesBack() && !hasFailed() && unflushedEnd() <= size;
  }

  /** Returns the offset after the highest unflushed byte, or 0. Not valid with O_APPEND. */
  long unflushedEnd() {
    DirtyRanges current = buffer;
    return Math.max(uploads.end(), current == null ? 0 : current.end());
  }

  /**
   * Returns the buffer if it has all unflushed data and its commit can keep a reported time.
   * Otherwise flushes and returns null. With write-back, a flush usually sends no request.
   */
  @Nullable DirtyRanges bufferForStat() throws IOException {
    if (buffer == null || uploads.count() > 0 || committer.writesBack() || !supportsRanges()) {
      flushIfDirty();
    }
    return buffer;
  }

  // --- Uploading ---

  /** Starts to upload a partly filled block buffer, to free it. Returns whether there was one. */
  public boolean uploadEarly() {
    if (blockBufferBytes() == 0) {
      return false;
    }
    startUpload(true);
    return true;
  }

  /** Starts to upload the buffer. If too many blocks are in flight, commits the oldest. */
  private void uploadBuffer(boolean endsRecord) throws IOException {
    startUpload(endsRecord);
    commitBlocks(uploads.count() - config.blocksInFlight() + 1);
  }

  private void startUpload(boolean endsRecord) {
    DirtyRanges full = buffer;
    if (full != null) {
      uploads.start(full, endsRecord);
      buffer = null;
    }
  }

  // --- Committing ---

  /** Makes all accepted bytes visible, and durable unless they are written back. */
  public void flush() throws IOException {
    checkNotFailed("flush");
    flushData();
    settle(null);
  }

  private void flushData() throws IOException {
    DirtyRanges rest = uploads.count() == 0 ? buffer : null;
    if (rest == null) {
      flushBlocks();
      return;
    }
    if (fitsInStep(rest) && committer.mayWriteBack(rest.bytes()) && writeBack(rest)) {
      return;
    }
    boolean shareable = fitsInStep(rest) && committer.isShareable(rest.bytes());
    if (rest.bytes() <= config.inlineBytes()) {
      Write.Builder write = inline(rest, true);
      releaseBuffer();
      commit(write, rest.writtenBytes());
    } else if (shareable && !append && committer.combinesCommands() && !numbers.isNoted()) {
      // A successor cannot tell whether a shared commit happened, so a noted write has its own.
      flushWithOthers(rest);
    } else {
      flushBlocks();
    }
  }

  /** A step of a compound command has one range, and no time of its own. */
  private static boolean fitsInStep(DirtyRanges data) {
    return data.isContiguous() && data.reportedMs() == 0;
  }

  private void flushBlocks() throws IOException {
    startUpload(true);
    commitBlocks(uploads.count());
  }

  /**
   * @param copy false if the command is not used after the buffer is released
   */
  private Write.Builder inline(DirtyRanges data, boolean copy) {
    List<FileRange> ranges = data.sort();
    ByteBuffer bytes = data.memory().duplicate().flip();
    Write.Builder write = newWrite().setTimeMs(data.reportedMs());
    write.setInlineData(copy ? ByteString.copyFrom(bytes) : UnsafeByteOperations.unsafeWrap(bytes));
    return ranges.size() == 1
        ? write.setInlineOffset(data.start())
        : write.addAllInlineRanges(ranges);
  }

  private void flushWithOthers(DirtyRanges rest) throws IOException {
    boolean alone = committer.beginFlush();
    try {
      if (alone) {
        flushBlocks();
      } else {
        committer.sendInGroup(inline(rest, false).build(), rest.writtenBytes());
        releaseBuffer();
      }
    } catch (IOException e) {
      fail(e);
      throw e;
    } finally {
      committer.endFlush();
    }
  }

  /** Hands a small buffer over to write-back. Returns false if it must be committed instead. */
  private boolean writeBack(DirtyRanges rest) throws IOException {
    Write write = inline(rest, true).build();
    Optional<Outcome> outcome;
    try {
      outcome = committer.writeBack(write, rest.writtenBytes());
    } catch (IOException e) {
      fail(e);
      throw e;
    }
    if (outcome.isPresent()) {
      committed(outcome.get(), rest.writtenBytes());
      releaseBuffer();
    }
    return outcome.isPresent();
  }

  /**
   * Flushes a buffer of up to 1 MiB and changes the file's attributes with one command.
   *
   * @return empty if that is not possible; nothing was done then
   */
  public Optional<FileStat> flushAndSet(SetAttributes change) throws IOException {
    checkNotFailed("flush");
    DirtyRanges rest = uploads.count() == 0 ? buffer : null;
    if (rest == null
        || rest.bytes() > CompoundPacker.WRITE_BYTES_MAX
        || !(change.hasMtimeMs() ? rest.isContiguous() : fitsInStep(rest))
        || append
        || !committer.combinesCommands()) {
      return Optional.empty();
    }
    committer.addCallersFences();
    boolean small = rest.bytes() <= config.inlineBytes();
    Write write = inline(rest, small).clearTimeMs().build();
    Command.Builder both = runOrFail(() -> committer.combine(write, change));
    releaseBuffer();
    Outcome outcome = send(both, rest.writtenBytes());
    if (outcome.hasStepFault() && outcome.getValue() == 0) {
      fail(PosixException.of(outcome.getStepFault()));
    }
    settle(null);
    if (outcome.hasStepFault()) {
      throw PosixException.of(outcome.getStepFault());
    }
    if (small) {
      committer.cache(write, outcome);
    }
    return Optional.of(FromWire.stat(outcome.getAttributes()));
  }

  /** Flushes if there is unflushed data. Unlike {@link #flush}, it ignores an earlier failure. */
  public void flushIfDirty() throws IOException {
    if (isDirty()) {
      flush();
    }
  }

  boolean isDirty() {
    return buffer != null || uploads.count() > 0;
  }

  /** Commits the finished uploads that started before a time. Waits for no upload. */
  public void commitBlocksSentBefore(long nanos) throws IOException {
    commitBlocks(uploads.countSentBefore(nanos));
  }

  /** Waits for the {@code count} oldest uploads and commits the complete records among them. */
  private void commitBlocks(int count) throws IOException {
    int left = count <= 0 ? 0 : runOrFail(() -> uploads.await(count));
    while (left > 0) {
      Write.Builder write = newWrite();
      long bytes = uploads.take(left, write);
      left -= write.getExtentsCount();
      commit(write, bytes);
    }
  }

  private Write.Builder newWrite() {
    return Write.newBuilder().setInode(inode).setAppend(append);
  }

  private void commit(Write.Builder write, long bytes) throws IOException {
    try {
      Write built = write.build();
      Outcome outcome = send(Command.newBuilder().setWrite(built), bytes);
      committed(outcome, bytes);
      committer.cache(built, outcome);
    } finally {
      uploads.forget(write);
    }
  }

  private Outcome send(Command.Builder command, long bytes) throws IOException {
    return runOrFail(
        () -> {
          committer.awaitWrittenBack();
          checkNotFailed("write"); // A write must not be committed if an earlier one is lost.
          return committer.send(command, bytes);
        });
  }

  private void committed(Outcome outcome, long bytes) {
    if (append && acceptedBytesAtPosition > committedBytes) {
      appendPosition =
          outcome.getValue() + Math.min(bytes, acceptedBytesAtPosition - committedBytes);
    }
    committedBytes += bytes;
  }

  /** Returns whether a block is being uploaded or awaits its commit. Needs no lock. */
  public boolean hasPendingBlocks() {
    return uploads.hasPending();
  }

  /** Returns the lowest block ID that a commit may still reference. Needs no lock. */
  public OptionalLong lowestUncommittedBlock() {
    return failure == null && !committer.isFencedOff()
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
    return failure() != null;
  }

  private @Nullable IOException failure() {
    IOException own = failure;
    IOException writtenBack = own == null ? committer.writeBackLoss() : null;
    if (writtenBack != null) {
      committer.dataLost(writtenBack);
    }
    return own != null ? own : writtenBack;
  }

  /** Discards unflushed data. If there was any, later writes and flushes report the cause. */
  public void abandon(IOException cause) {
    if (isDirty()) {
      fail(cause);
    }
  }

  /** Flushes, or reports an earlier failure, and releases the buffer in either case. */
  public void close() throws IOException {
    try {
      if (hasLostWrites() || isDirty() || !borrowers.isEmpty()) {
        flush();
      }
    } finally {
      releaseBuffer();
    }
  }

  private void fail(IOException cause) {
    committer.dataLost(cause);
    failure = cause;
    uploads.discard();
    releaseBuffer();
    settle(cause);
  }

  private void releaseBuffer() {
    DirtyRanges current = buffer;
    buffer = null;
    if (current != null) {
      writeBuffers.release(current.memory());
    }
  }

  /** Throws if data of this handle was lost. Needs no lock. */
  public void checkNotFailed(String operation) throws PosixException {
    IOException earlier = failure();
    if (earlier != null) {
      throw earlierLoss(operation, inode, earlier);
    }
  }

  static PosixException earlierLoss(String operation, long inode, IOException earlier) {
    Errno cause = earlier instanceof PosixException e ? e.errno() : Errno.EIO;
    PosixException error =
        new PosixException(
            cause == Errno.EDQUOT || cause == Errno.ENOSPC ? cause : Errno.EIO,
            "cannot "
                + operation
                + " inode "
                + inode
                + ": earlier data was not written: "
                + earlier.getMessage());
    error.initCause(earlier);
    return error;
  }
}
