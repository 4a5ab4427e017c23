package io.sandstore.client.internal.io;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.ScopedLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Lets a handle read and write through the unflushed buffer of another handle of the same file, the
 * lender. One buffer keeps the writes of all handles in order without a commit between them. Until
 * the lender has flushed, the borrower's flush includes it, and its loss is also the borrower's.
 *
 * <p>Thread-safe. Call it without the file's lock: no thread may hold the locks of two handles.
 */
public final class BufferSharing {

  private final ScopedLock lock;
  private final MetadataClient metadata;
  private final HandleLocks locks;
  private final HandleWriter writer;
  private final UnflushedView view;
  private final HandoverState.@Nullable Open handoverRecord;

  /** The handle whose buffer has writes of this one. It changes under that handle's lock. */
  private final AtomicReference<@Nullable BufferSharing> lender = new AtomicReference<>();

  /**
   * @param lock the file's lock
   * @param handoverRecord null if there will be no successor process
   */
  public BufferSharing(
      ScopedLock lock,
      MetadataClient metadata,
      HandleLocks locks,
      HandleWriter writer,
      UnflushedView view,
      HandoverState.@Nullable Open handoverRecord) {
    this.lock = lock;
    this.metadata = metadata;
    this.locks = locks;
    this.writer = writer;
    this.view = view;
    this.handoverRecord = handoverRecord;
  }

  /**
   * Reads the file with this handle's unflushed writes, for another handle.
   *
   * @param committed the same read through the other handle. It serves a range without unflushed
   *     bytes, so that such readers wait neither for each other nor for the writer
   */
  public int read(ByteBuffer into, long offset, IoCall<Integer> committed) throws IOException {
    long unflushedEnd;
    try (var _ = lock.hold()) {
      if (writer.mayHaveUnflushed(offset, UnflushedView.wanted(into, offset))) {
        return view.read(into, offset);
      }
      unflushedEnd = writer.unflushedEnd();
    }
    int count = committed.run();
    if (count >= 0 || offset >= unflushedEnd) {
      return count;
    }
    try (var _ = lock.hold()) { // A hole between the committed end and an unflushed write.
      if (writer.isDirty()) {
        return view.read(into, offset);
      }
    }
    return committed.run();
  }

  /**
   * Writes into another handle's buffer. Returns false, and does nothing, if that is not possible.
   */
  public boolean tryWrite(BufferSharing target, ByteBuffer from, long offset) throws IOException {
    assert !lock.isHeldByCurrentThread() : "the locks of two handles could deadlock";
    try (var _ = target.lock.hold()) {
      if (!mayBorrow(target)) {
        return false;
      }
      if (lender.compareAndSet(null, target)) {
        record(true);
        target.writer.whenSettled(this::settled);
      } else if (lender.get() != target) {
        return false;
      }
      target.writer.write(from, offset);
      assert lender.get() == target : "a write never flushes all that it accepts";
      return true;
    } finally {
      target.writer.yieldBufferIfContended();
    }
  }

  /**
   * A commit has one identity, and is tied to the locks of one handle. With write-back a flush
   * sends no request, and each handle must learn of its own losses afterwards.
   */
  private boolean mayBorrow(BufferSharing target) {
    return target.writer.isDirty()
        && !target.writer.hasFailed()
        && !writer.hasFailed()
        && !metadata.writesBack()
        && metadata.credentials().equals(target.metadata.credentials())
        && locks.session() == Session.ANY
        && target.locks.session() == Session.ANY;
  }

  /** Flushes the lender, if there is one. A failure becomes that of this handle's writer. */
  public void flushLender() {
    BufferSharing target = lender.get();
    if (target == null) {
      return;
    }
    assert !lock.isHeldByCurrentThread() : "the locks of two handles could deadlock";
    try (var _ = target.lock.hold()) {
      if (lender.get() == target) {
        target.writer.flush();
      }
    } catch (IOException e) {
      writer.recordLoss(e);
    }
  }

  private void settled(@Nullable IOException loss) {
    if (loss == null) {
      record(false);
    } else {
      writer.recordLoss(loss);
    }
    lender.set(null);
  }

  private void record(boolean borrows) {
    if (handoverRecord != null) {
      handoverRecord.setBorrows(borrows);
    }
  }
}
