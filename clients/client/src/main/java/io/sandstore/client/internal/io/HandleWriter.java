package io.sandstore.client.internal.io;

import static io.sandstore.rpc.internal.Waits.interrupted;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.GroupCommit;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Numbers;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The write buffer of one open file. Collects writes in a buffer of up to one block, uploads full
 * buffers concurrently and commits the uploaded blocks to the file in write order. Once data is
 * lost, every later write and flush fails.
 *
 * <p>A record is a run of blocks that one command commits, so that it becomes visible atomically.
 * With O_APPEND each write is a record; otherwise each block is.
 *
 * <p>The caller must hold the file's lock, except where a method states otherwise.
 */
public final class HandleWriter {

  private static final int EXTENTS_PER_COMMAND = 500;

  /** The extents of a record must fit in one command, which is limited to 256 KiB. */
  private static final int RECORD_BLOCKS_MAX = 4096;

  /** How often a writer that waits for a buffer checks for files that have become idle. */
  private static final Duration RECLAIM_INTERVAL = Duration.ofMillis(50);

  private static final long NO_POSITION = -1;

  /**
   * A block that is being uploaded, or is uploaded but not committed.
   *
   * @param endsRecord whether it can be committed without the blocks that follow it
   */
  private record PendingBlock(
      long offset,
      boolean endsRecord,
      long sentNanos,
      CompletableFuture<NewExtent.Builder> reply) {}

  private final Host host;
  private final ClientConfig config;
  private final ClusterClient cluster;
  private final Numbers numbers;
  private final WriteBuffers writeBuffers;
  private final GroupCommit groupCommit;
  private final MetadataClient metadata;
  private final BufferReclaimer reclaimer;
  private final HandleLocks locks;
  private final LayoutSource layouts;

  private final long inode;
  private final boolean append;
  private final HandoverState.@Nullable Open handoverRecord;

  /** Written under the file's lock. Other threads read it to find idle buffers. */
  private volatile @Nullable ByteBuffer buffer;

  /** The file offset of the buffer's first byte. */
  private long bufferStart;

  private final ArrayDeque<PendingBlock> pendingBlocks = new ArrayDeque<>();
  private volatile boolean hasPendingBlocks;

  /** IDs of the uploaded blocks that no command references yet. The cluster must retain them. */
  private final NavigableSet<Long> uncommittedBlocks = new ConcurrentSkipListSet<>();

  /** The number of blocks sent since the last record ended. */
  private int recordBlocks;

  private volatile @Nullable IOException failure;
  private boolean uninterruptible;

  /** Whether the file had no name at its creation or its last commit. */
  private volatile boolean nameless;

  /** {@code Journal.losses} before this file first wrote back; negative if it never has. */
  private volatile long lossesBefore = -1;

  // With O_APPEND only the commit reveals the file offset of a write. These count the bytes that
  // were accepted, accepted up to the last write that moves the position, and committed.
  private long acceptedBytes;
  private long acceptedBytesAtPosition;
  private long committedBytes;

  /** The handle position that a commit revealed and the file has not taken yet. */
  private long appendPosition = NO_POSITION;

  /**
   * @param locks commits fail if the session that holds these locks has expired
   * @param layouts is notified of each commit
   * @param handoverRecord tracks unflushed bytes for a successor process; null if there is none
   */
  public HandleWriter(
      Host host,
      ClientConfig config,
      ClusterClient cluster,
      Numbers numbers,
      WriteBuffers writeBuffers,
      GroupCommit groupCommit,
      MetadataClient metadata,
      BufferReclaimer reclaimer,
      HandleLocks locks,
      LayoutSource layouts,
      long inode,
      boolean append,
      HandoverState.@Nullable Open handoverRecord) {
    this.host = host;
    this.config = config;
    this.cluster = cluster;
    this.numbers = numbers;
    this.writeBuffers = writeBuffers;
    this.groupCommit = groupCommit;
    this.metadata = metadata;
    this.reclaimer = reclaimer;
    this.locks = locks;
    this.layouts = layouts;

    this.inode = inode;
    this.append = append;
    this.handoverRecord = handoverRecord;
  }

  /** Defers interrupts until each wait has ended. Call this before the first write. */
  public void deferInterrupts() {
    uninterruptible = true;
  }

  /** Assumes that a predecessor process has written back through this handle. */
  public void inherit() {
    lossesBefore = 0;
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

  // --- Buffering ---

  /** Accepts all remaining bytes of {@code from} and returns their number. */
  public int write(ByteBuffer from, long offset) throws IOException {
    checkNotFailed("write");
    if (offset < 0) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot write inode " + inode + ": the offset is " + offset + ", but must be at least 0");
    }
    int count = from.remaining();
    if (!numbers.writes(handoverRecord, count)) {
      from.position(from.limit()); // The predecessor process has committed this write.
      return count;
    }
    if (append && buffer != null && buffer.position() + count > config.blockBytes()) {
      uploadBuffer(true); // A record either fits in the current block or starts a new one.
    }
    while (from.hasRemaining()) {
      long at = offset + count - from.remaining();
      if (buffer != null && !append && at != bufferStart + buffer.position()) {
        uploadBuffer(true);
      }
      ByteBuffer target = bufferWithSpace(at, from.remaining());
      int part = Math.min(from.remaining(), target.remaining());
      target.put(from.slice(from.position(), part));
      from.position(from.position() + part);
      if (target.position() == config.blockBytes()) {
        uploadBuffer(!append || !from.hasRemaining());
      }
    }
    acceptedBytes += count;
    if (handoverRecord != null) {
      handoverRecord.take(count);
    }
    return count;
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

  /** Returns the buffer with at least one free byte. Prefers a small buffer to a block buffer. */
  private ByteBuffer bufferWithSpace(long at, int wanted) throws IOException {
    ByteBuffer current = buffer;
    if (current != null && current.hasRemaining()) {
      return current;
    }
    if (current == null) {
      bufferStart = at;
    }
    long needed = (current == null ? 0L : current.capacity()) + wanted;
    ByteBuffer next = writeBuffers.small(needed).orElse(null);
    next = next == null ? runBlocking(this::awaitBlockBuffer) : next;
    if (current != null) {
      next.put(current.flip());
      writeBuffers.release(current);
    }
    buffer = next;
    return next;
  }

  /** Waits for a block buffer, and meanwhile makes idle files upload theirs. */
  private ByteBuffer awaitBlockBuffer() throws IOException {
    CompletableFuture<ByteBuffer> ticket = writeBuffers.block();
    long since = host.clock().nanos();
    Duration timeout = cluster.timeout();
    Deadline deadline = cluster.deadline();
    try {
      while (!ticket.isDone() && !deadline.passed()) {
        reclaimer.reclaimWriteBuffer();
        try {
          host.clock().await(ticket, deadline.leftAtMost(RECLAIM_INTERVAL));
        } catch (TimeoutException e) {
          deadline = cluster.uploads().withoutProgress(since, timeout);
        }
      }
      if (ticket.isDone()) {
        return ticket.get();
      }
    } catch (InterruptedException e) {
      writeBuffers.cancel(ticket);
      throw interrupted(e);
    } catch (ExecutionException e) {
      throw new IllegalStateException(e); // A ticket never completes exceptionally.
    }
    writeBuffers.cancel(ticket);
    PosixException timedOut =
        new PosixException(
            Errno.ETIMEDOUT,
            "cannot write inode "
                + inode
                + ": all write buffers are in use and uploads made no progress for "
                + timeout.toMillis()
                + " ms");
    fail(timedOut);
    throw timedOut;
  }

  /**
   * Returns the buffered bytes, at least 1, if this file holds a block buffer, or else 0. Needs no
   * lock, but the result may then be stale.
   */
  public int blockBufferBytes() {
    ByteBuffer current = buffer;
    if (current == null || current.capacity() < config.blockBytes()) {
      return 0;
    }
    return Math.max(1, current.position());
  }

  /** Frees an idle block buffer if another file waits for one. Call this without the lock. */
  public void yieldBufferIfContended() {
    if (writeBuffers.isContended()) {
      reclaimer.reclaimWriteBuffer();
    }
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
    int limit = config.blocksInFlight();
    if (pendingBlocks.size() >= limit) {
      commitBlocks(pendingBlocks.size() - limit + 1);
    }
  }

  private void startUpload(boolean endsRecord) {
    ByteBuffer data = buffer;
    if (data == null) {
      return;
    }
    buffer = null;
    data.flip();
    writeBuffers.uploading(data);
    recordBlocks++;
    boolean ends = endsRecord || recordBlocks == RECORD_BLOCKS_MAX;
    recordBlocks = ends ? 0 : recordBlocks;
    hasPendingBlocks = true;
    Deadline deadline = cluster.deadline();
    var reply = Uninterrupted.start(host, "block", () -> upload(data, deadline));
    pendingBlocks.addLast(new PendingBlock(bufferStart, ends, host.clock().nanos(), reply));
  }

  /** Runs on its own thread, without the file's lock. */
  private NewExtent.Builder upload(ByteBuffer data, Deadline deadline) throws IOException {
    try {
      NewExtent.Builder stored = cluster.store(WriteBlock.getDefaultInstance(), data, deadline);
      uncommittedBlocks.add(stored.getBlock());
      return stored;
    } finally {
      writeBuffers.release(data);
    }
  }

  private NewExtent.Builder awaitUpload(CompletableFuture<NewExtent.Builder> reply)
      throws IOException {
    Duration timeout = cluster.timeout().multipliedBy(2);
    try {
      return cluster.uploads().await(reply, timeout);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException rejected) {
        throw PosixException.of(rejected.fault());
      }
      throw new IOException(
          "cannot upload a block of inode " + inode + ": " + Failures.describe(e), e);
    } catch (TimeoutException e) {
      throw new PosixException(
          Errno.ETIMEDOUT,
          "cannot upload a block of inode "
              + inode
              + ": timed out after "
              + timeout.toMillis()
              + " ms");
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  // --- Committing ---

  /** Makes all accepted bytes visible, and durable unless they are written back. */
  public void flush() throws IOException {
    checkNotFailed("flush");
    ByteBuffer rest = pendingBlocks.isEmpty() ? buffer : null;
    if (rest != null && writeBack(rest)) {
      return;
    }
    if (rest != null && rest.position() <= config.inlineBytes()) {
      Write.Builder write = takeInline(rest);
      commit(write, write.getInlineData().size());
    } else if (rest != null && !append && isShareable(rest) && metadata.combinesCommands()) {
      flushWithOthers(rest);
    } else {
      flushBlocks();
    }
  }

  private void flushBlocks() throws IOException {
    uploadBuffer(true);
    commitBlocks(pendingBlocks.size());
  }

  private Write.Builder takeInline(ByteBuffer rest) {
    Write.Builder write = inline(ByteString.copyFrom(rest.duplicate().flip()));
    releaseBuffer();
    return write;
  }

  private Write.Builder inline(ByteString data) {
    return newWrite().setInlineOffset(append ? 0 : bufferStart).setInlineData(data);
  }

  /** A write under a lock must run in that lock's session, which a shared command may not. */
  private boolean isShareable(ByteBuffer rest) {
    return rest.position() <= CompoundPacker.WRITE_BYTES_MAX && locks.session() == Session.ANY;
  }

  private void flushWithOthers(ByteBuffer rest) throws IOException {
    if (numbers.isNoted()) {
      flushBlocks(); // A successor can tell whether this commit happened, but not a shared one.
      return;
    }
    boolean alone = groupCommit.beginFlush();
    try {
      if (alone) {
        flushBlocks();
      } else {
        flushInGroup(rest);
      }
    } finally {
      groupCommit.endFlush();
    }
  }

  private void flushInGroup(ByteBuffer rest) throws IOException {
    layouts.recordLocalChange();
    try {
      groupCommit.write(
          metadata, inline(UnsafeByteOperations.unsafeWrap(rest.duplicate().flip())).build());
    } catch (IOException e) {
      fail(e);
      throw e;
    }
    handedOver(rest.position());
  }

  private void handedOver(int bytes) {
    releaseBuffer();
    if (handoverRecord != null) {
      handoverRecord.setStored(handoverRecord.stored() + bytes);
    }
  }

  /**
   * Flushes a small buffer and changes the file's attributes with one command.
   *
   * @return empty if that is not possible; nothing was done then
   */
  public Optional<FileStat> flushAndSet(SetAttributes change) throws IOException {
    checkNotFailed("flush");
    ByteBuffer rest = pendingBlocks.isEmpty() ? buffer : null;
    if (rest == null
        || rest.position() > config.inlineBytes()
        || append
        || !metadata.combinesCommands()) {
      return Optional.empty();
    }
    int bytes = rest.position();
    Compound.Builder both =
        Compound.newBuilder()
            .addSteps(Compound.Step.newBuilder().setWrite(takeInline(rest)))
            .addSteps(Compound.Step.newBuilder().setSetAttributes(change));
    Outcome outcome = send(Command.newBuilder().setCompound(both), bytes);
    if (outcome.hasStepFault()) {
      PosixException refused = PosixException.of(outcome.getStepFault());
      if (outcome.getValue() == 0) {
        fail(refused);
      }
      throw refused;
    }
    return Optional.of(FromWire.stat(outcome.getAttributes()));
  }

  /** Hands a small buffer over to write-back. Returns false if it must be committed instead. */
  private boolean writeBack(ByteBuffer rest) throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    int bytes = rest.position();
    if (writeBack == null || !isShareable(rest)) {
      return false;
    }
    Write.Builder write = inline(ByteString.copyFrom(rest.duplicate().flip()));
    Command command = Command.newBuilder().setWrite(write).build();
    long losses = writeBack.journal().losses();
    Optional<Outcome> outcome = runOrFail(() -> writeBack.complete(metadata, command));
    if (outcome.isPresent()) {
      lossesBefore = lossesBefore < 0 ? losses : lossesBefore;
      committed(outcome.get(), bytes);
      handedOver(bytes);
    }
    return outcome.isPresent();
  }

  /** Flushes if there is unflushed data. Unlike {@link #flush}, it ignores an earlier failure. */
  public void flushIfDirty() throws IOException {
    if (isDirty()) {
      flush();
    }
  }

  private boolean isDirty() {
    return buffer != null || !pendingBlocks.isEmpty();
  }

  /** Commits the finished uploads that started before a time. Waits for no upload. */
  public void commitBlocksSentBefore(long nanos) throws IOException {
    int count = 0;
    for (PendingBlock block : pendingBlocks) {
      if (!block.reply.isDone() || block.sentNanos - nanos > 0) {
        break;
      }
      count++;
    }
    commitBlocks(count);
  }

  /** Waits for the {@code count} oldest uploads and commits the complete records among them. */
  private void commitBlocks(int count) throws IOException {
    List<PendingBlock> oldest = pendingBlocks.stream().limit(count).toList();
    int complete = 0;
    for (int i = 0; i < oldest.size(); i++) {
      var reply = oldest.get(i).reply;
      runOrFail(() -> awaitUpload(reply));
      complete = oldest.get(i).endsRecord ? i + 1 : complete;
    }
    Write.Builder write = newWrite();
    long bytes = 0;
    for (PendingBlock block : oldest.subList(0, complete)) {
      pendingBlocks.removeFirst();
      NewExtent.Builder stored = block.reply.resultNow();
      write.addExtents(stored.setOffset(append ? bytes : block.offset));
      bytes += stored.getLength();
      if (block.endsRecord && write.getExtentsCount() >= EXTENTS_PER_COMMAND) {
        commit(write, bytes);
        write = newWrite();
        bytes = 0;
      }
    }
    if (write.getExtentsCount() > 0) {
      commit(write, bytes);
    }
    hasPendingBlocks = !pendingBlocks.isEmpty();
  }

  private Write.Builder newWrite() {
    return Write.newBuilder().setInode(inode).setAppend(append);
  }

  private void commit(Write.Builder write, long bytes) throws IOException {
    try {
      committed(send(Command.newBuilder().setWrite(write), bytes), bytes);
    } finally {
      write.getExtentsList().forEach(extent -> uncommittedBlocks.remove(extent.getBlock()));
    }
  }

  private Outcome send(Command.Builder command, long bytes) throws IOException {
    layouts.recordLocalChange();
    Outcome outcome =
        runOrFail(
            () -> {
              awaitWrittenBack();
              return metadata.mutate(
                  command, locks.session(), handoverRecord, bytes, cluster.deadline());
            });
    if (outcome.hasAttributes()) {
      nameless = outcome.getAttributes().getLinks() == 0;
    }
    return outcome;
  }

  /** A write must not be committed if an earlier one of this handle is lost. */
  private void awaitWrittenBack() throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null && lossesBefore >= 0) {
      writeBack.drain();
      checkNotFailed("write");
    }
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
    return hasPendingBlocks;
  }

  /** Returns the lowest block ID that a commit may still reference. Needs no lock. */
  public OptionalLong lowestUncommittedBlock() {
    Iterator<Long> ids = uncommittedBlocks.iterator();
    return failure == null && ids.hasNext() ? OptionalLong.of(ids.next()) : OptionalLong.empty();
  }

  // --- Failure and close ---

  /** Returns whether the file is known to have no name. Needs no lock. */
  public boolean isNameless() {
    return nameless;
  }

  public void setNameless(boolean nameless) {
    this.nameless = nameless;
  }

  /** Returns whether accepted data was lost. Needs no lock. */
  public boolean hasFailed() {
    return failure() != null;
  }

  private @Nullable IOException failure() {
    WriteBackCache writeBack = metadata.writeBack();
    return (failure != null || writeBack == null || lossesBefore < 0)
        ? failure
        : writeBack.journal().lossSince(inode, lossesBefore);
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
      if (hasFailed() || isDirty()) {
        flush();
      }
    } finally {
      releaseBuffer();
    }
  }

  private void fail(IOException cause) {
    failure = cause;
    pendingBlocks.clear();
    recordBlocks = 0;
    hasPendingBlocks = false;
    releaseBuffer();
  }

  private void releaseBuffer() {
    ByteBuffer current = buffer;
    buffer = null;
    if (current != null) {
      writeBuffers.release(current);
    }
  }

  private void checkNotFailed(String operation) throws PosixException {
    IOException earlier = failure();
    if (earlier != null) {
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
      throw error;
    }
  }
}
