package io.sandstore.mount.internal.files;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** A file that a program has open. What it wrote is part of the file after a flush. */
public final class OpenFile {

  /** Opens the file once more, with O_APPEND or without. */
  public interface Again {
    SandFile open(SandFile file, boolean append) throws IOException;
  }

  /** Marks what a program has open; with the request that opened it, or a completed append. */
  public static final long OPENED = 1;

  /** Marks a second one of the same file, with the first one's id. */
  private static final long OTHER = 2;

  public static final int UNKNOWN_PROCESS = -1;

  private final SandFile file;
  private final boolean appends;
  private final @Nullable SandstoreClient opener;
  private final Again again;

  /** For writes after fcntl(2) changed O_APPEND. */
  private volatile @Nullable SandFile other;

  // Bytes that were taken, and how many of them are durable. What is being flushed is not yet.
  private final AtomicLong taken = new AtomicLong();
  private final AtomicLong durable = new AtomicLong();

  /** The bytes that were taken before the last change of attributes. They have left the buffer. */
  private volatile long ordered;

  /** Whether it has ever written into the buffer of another open file. */
  private volatile boolean borrowed;

  private volatile int process = UNKNOWN_PROCESS;

  /** Null until the kernel has written mapped pages through it. */
  private volatile @Nullable SandstoreClient pageWriter;

  /** The others that have the file open know of its loss, or will. */
  private final AtomicBoolean spread = new AtomicBoolean();

  /** The next fsync has to tell of another one's loss. */
  private final AtomicBoolean owed = new AtomicBoolean();

  /**
   * @param opener the identity that the file was opened as; null if that is not known
   */
  public OpenFile(SandFile file, @Nullable SandstoreClient opener, Again again) {
    this.opener = opener;
    this.file = file;
    this.appends = file.appends();
    this.again = again;
    file.finishDespiteInterrupts(); // what a program was told to be written must not be lost
  }

  public long inode() {
    return file.inode();
  }

  public SandFile file() {
    return file;
  }

  /** Returns the process that opened it. */
  public int process() {
    return process;
  }

  public void setProcess(int opening) {
    process = opening;
  }

  /** Records that the kernel writes mapped pages through it, for a mount with this client. */
  public void setMapped(SandstoreClient client) {
    pageWriter = client;
  }

  public boolean isMapped() {
    return pageWriter != null;
  }

  /**
   * Precedes a flush that no program waits for. The kernel writes the pages of an idle program at
   * any time, and a commit that starts during a long outage would lose them.
   */
  void awaitCluster() throws IOException {
    SandstoreClient client = pageWriter;
    if (client != null) {
      client.statfs();
    }
  }

  /** Accepts mapped pages, even while the cluster is unreachable. */
  public void writePages(ByteBuffer from, long offset) throws IOException {
    if (appends) {
      write(from, offset, false);
      return;
    }
    int bytes = from.remaining();
    try {
      afterOther().writeUnconfirmed(from, offset);
    } finally {
      taken.addAndGet(bytes);
    }
  }

  boolean isDirty() {
    return taken.get() != durable.get();
  }

  /** Returns true if closing a descriptor has something to commit or to report. */
  public boolean needsFlush() {
    return isDirty() || borrowed || (hasFailed() && file.isWritable());
  }

  /** Returns the bytes that its buffer has ever accepted. */
  long writtenBytes() {
    return taken.get();
  }

  /** Returns the bytes written since the last {@link #flush}, an upper bound of those buffered. */
  long unflushedBytes() {
    return taken.get() - durable.get();
  }

  /** Returns true if {@link #file} has received all writes. */
  boolean hasOneHandle() {
    return other == null;
  }

  /** True of what others can flush, so that all see it. */
  boolean isUnseen() {
    return isDirty() && !hasFailed();
  }

  /** What the process before this one had opened once more. */
  public static boolean isOther(SandFile file) {
    return file.markedKind() == OTHER;
  }

  public synchronized void inheritOther(SandFile opened) {
    opened.finishDespiteInterrupts();
    other = opened;
  }

  /**
   * Tells a program that what it wrote is lost, with the process that had it.
   *
   * @param once it does not need to hear it again. Not so when a copy of the file's descriptor is
   *     closed: whatever a program starts does that, and listens to no error
   * @throws KernelException EIO
   */
  public void tellLoss(boolean once) throws IOException {
    SandFile opened;
    synchronized (this) {
      opened = other;
    }
    boolean here = once ? file.takeLoss() : file.hasLoss(); // both are told, if both lost something
    boolean there = opened != null && (once ? opened.takeLoss() : opened.hasLoss());
    if (here || there) {
      throw new PosixException(
          Errno.EIO, "buffered writes were lost when the mount process exited");
    }
  }

  /** True if something is lost of which each later write, flush and close says so. */
  public boolean hasFailed() {
    SandFile opened = other;
    return file.hasFailed() || (opened != null && opened.hasFailed());
  }

  /**
   * True if something that was written through it is lost, and its own fsync did not say so yet.
   *
   * @throws IOException if nobody can say now
   */
  boolean hasLoss() throws IOException {
    SandFile opened = other;
    return file.hasLostWrites()
        || (opened != null && opened.hasLostWrites())
        || file.hasLoss()
        || (opened != null && opened.hasLoss());
  }

  /** True the first time that others are to be told of its loss. */
  boolean spreadsLoss() {
    return spread.compareAndSet(false, true);
  }

  void oweLoss() {
    owed.set(true);
  }

  /** True once if another one lost something. */
  boolean takeOwedLoss() {
    return owed.getAndSet(false);
  }

  public void write(ByteBuffer from, long offset, boolean append) throws IOException {
    SandFile to = append == appends ? afterOther() : other(append);
    int bytes = from.remaining();
    try {
      to.write(from, offset);
    } finally {
      taken.addAndGet(bytes); // afterwards, since a flush at the same time may have missed it
    }
  }

  /**
   * Takes a write of another open file into this one's buffer, or returns false. An append is
   * marked as completed before this file can be closed, because the record by which a successor
   * would recognize it ends with that.
   */
  synchronized boolean tryWriteFor(
      OpenFile borrower, ByteBuffer from, long offset, boolean append, long request)
      throws IOException {
    int bytes = from.remaining();
    if (append != borrower.appends
        || !borrower.hasOneHandle()
        || !borrower.file.tryWriteThrough(file, from, offset)) {
      return false;
    }
    borrower.borrowed = true;
    taken.addAndGet(bytes);
    if (append) {
      borrower.file.mark(OPENED, request);
    }
    return true;
  }

  private synchronized SandFile other(boolean append) throws IOException {
    file.flush(); // both in the order of writing
    SandFile opened = other;
    if (opened == null) {
      opened = again.open(file, append);
      opened.mark(OTHER, file.id());
      opened.finishDespiteInterrupts();
      other = opened;
    }
    return opened;
  }

  /**
   * Reads as much as there is, up to the buffer's end.
   *
   * @param writer the open file whose unflushed writes are included; may be this one
   */
  public void read(ByteBuffer into, long offset, OpenFile writer) throws IOException {
    flushOther();
    long at = offset;
    while (into.hasRemaining()) {
      int count = file.readThrough(writer.file, into, at);
      if (count <= 0) {
        return;
      }
      at += count;
    }
  }

  /** Returns {@link #file} for a call that must follow all writes of this descriptor. */
  public SandFile afterOther() throws IOException {
    flushOther();
    return file;
  }

  private void flushOther() throws IOException {
    SandFile opened = other;
    if (opened != null) {
      opened.flush();
    }
  }

  /** Makes what was written visible to all, and durable unless it is written back. */
  public void flush() throws IOException {
    long before = taken.get();
    file.flush();
    flushOther();
    durable.accumulateAndGet(before, Math::max);
  }

  /** Returns true if nothing was written since {@link #flushAndSet}. */
  boolean isOrdered() {
    return ordered == taken.get();
  }

  boolean isOpenedBy(SandstoreClient caller) {
    return opener == caller;
  }

  /**
   * Flushes and then changes the attributes, with one commit if possible.
   *
   * @param isNew whether that commit may be deferred, so that the file stays dirty
   */
  FileStat flushAndSet(AttributeChange change, boolean isNew) throws IOException {
    long before = taken.get();
    FileStat stat = file.setattr(change);
    ordered = before;
    if (other == null && !isNew) {
      durable.accumulateAndGet(before, Math::max);
    }
    return stat;
  }

  public synchronized void close() throws IOException {
    SandFile opened = other;
    try {
      file.close();
    } finally {
      if (opened != null) {
        opened.close();
      }
    }
  }
}
