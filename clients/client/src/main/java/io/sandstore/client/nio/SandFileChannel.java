package io.sandstore.client.nio;

import io.sandstore.client.SandFile;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.Channel;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An open file as a channel. What was written is visible to others after {@link #force}, {@link
 * #close} or the file's own buffer, see {@link SandFile}; this channel sees it at once.
 *
 * <p>A thread that is interrupted in a call gets ClosedByInterruptException and the channel is
 * closed, as the contract has it. What was written before, and by the interrupted call itself, is
 * in the file all the same: calls that write end before the interrupt has its effect.
 *
 * <p>A map is a copy of that part of the file, made at once: READ_ONLY and PRIVATE. READ_WRITE is
 * refused, for it would have to be shared. Locks keep out other programs, as {@link SandFile#lock}
 * says; a thread that waits for one may be interrupted, which leaves the channel open.
 */
final class SandFileChannel extends FileChannel {

  private static final int TRANSFER_BYTES = 1 << 20;

  /** What one gathering write appends in one piece. */
  private static final int GATHERED_BYTES_MAX = 16 << 20;

  /** As on Linux, a program's locks are its own, and not a channel's, to whoever waits for them. */
  private static final long PROGRAM = -1;

  private final Consumer<SandFileChannel> onClose;
  final SandFile file;
  private final boolean readable;
  private final boolean sync;
  private final ChannelLocks locks;

  /**
   * @param sync every write is forced
   */
  SandFileChannel(
      SandFile file,
      ChannelLocks locks,
      boolean readable,
      boolean sync,
      Consumer<SandFileChannel> onClose) {
    this.file = file;
    this.locks = locks;
    this.readable = readable;
    this.sync = sync;
    this.onClose = onClose;
    file.finishDespiteInterrupts();
    file.waitForLocksAs(PROGRAM);
  }

  // --- Calls and interrupts ---

  private void run(IoTask task) throws IOException {
    call(task.asCall());
  }

  private <T> T call(IoCall<T> call) throws IOException {
    checkOpen();
    checkNotInterrupted();
    try {
      T result = call.run();
      checkNotInterrupted();
      return result;
    } catch (InterruptedIOException e) {
      Thread.currentThread().interrupt();
      throw closedByInterrupt(e);
    } catch (PosixException e) {
      if (e.errno() == Errno.EBADF && !file.isOpen()) {
        throw new ClosedChannelException();
      }
      throw e;
    }
  }

  private void checkNotInterrupted() throws IOException {
    if (Thread.currentThread().isInterrupted()) {
      throw closedByInterrupt(null);
    }
  }

  private ClosedByInterruptException closedByInterrupt(@Nullable IOException cause) {
    ClosedByInterruptException closed = new ClosedByInterruptException();
    if (cause != null) {
      closed.initCause(cause);
    }
    try {
      close();
    } catch (IOException e) {
      closed.addSuppressed(e);
    }
    return closed;
  }

  private void checkOpen() throws ClosedChannelException {
    if (!isOpen()) {
      throw new ClosedChannelException();
    }
  }

  private void checkReadable() throws ClosedChannelException {
    checkOpen();
    if (!readable) {
      throw new NonReadableChannelException();
    }
  }

  private void checkWritable() throws ClosedChannelException {
    checkOpen();
    if (!isWritable()) {
      throw new NonWritableChannelException();
    }
  }

  boolean isReadable() {
    return readable;
  }

  boolean isWritable() {
    return file.isWritable();
  }

  static void checkNotNegative(long value, String what) {
    if (value < 0) {
      throw new IllegalArgumentException("Negative " + what);
    }
  }

  static void checkTakes(ByteBuffer buffer) {
    if (buffer.isReadOnly()) {
      throw new IllegalArgumentException("Read-only buffer");
    }
  }

  // --- Reading ---

  @Override
  public int read(ByteBuffer into) throws IOException {
    Objects.requireNonNull(into, "buffer");
    checkReadable();
    checkTakes(into);
    return call(() -> file.read(into));
  }

  @Override
  public int read(ByteBuffer into, long position) throws IOException {
    Objects.requireNonNull(into, "buffer");
    checkNotNegative(position, "position");
    checkReadable();
    checkTakes(into);
    return call(() -> file.read(into, position));
  }

  @Override
  public long read(ByteBuffer[] into, int offset, int length) throws IOException {
    Objects.checkFromIndexSize(offset, length, into.length);
    checkReadable();
    long count = 0;
    for (int i = offset; i < offset + length; i++) {
      while (into[i].hasRemaining()) {
        int part = read(into[i]);
        if (part < 0) {
          return count == 0 ? -1 : count;
        }
        count += part;
      }
    }
    return count;
  }

  // --- Writing ---

  @Override
  public int write(ByteBuffer from) throws IOException {
    Objects.requireNonNull(from, "buffer");
    checkWritable();
    return call(() -> synced(file.write(from)));
  }

  private int synced(int count) throws IOException {
    if (sync) {
      file.fsync();
    }
    return count;
  }

  @Override
  public int write(ByteBuffer from, long position) throws IOException {
    Objects.requireNonNull(from, "buffer");
    checkNotNegative(position, "position");
    checkWritable();
    return call(() -> synced(file.write(from, position)));
  }

  /** What is appended is one piece, up to 16 MiB of it. */
  @Override
  public long write(ByteBuffer[] from, int offset, int length) throws IOException {
    Objects.checkFromIndexSize(offset, length, from.length);
    checkWritable();
    if (file.appends()) {
      return gather(from, offset, length);
    }
    long count = 0;
    for (int i = offset; i < offset + length; i++) {
      count += from[i].hasRemaining() ? write(from[i]) : 0;
    }
    return count;
  }

  private long gather(ByteBuffer[] from, int offset, int length) throws IOException {
    long all = 0;
    for (int i = offset; i < offset + length; i++) {
      all += from[i].remaining();
    }
    ByteBuffer record = ByteBuffer.allocate((int) Math.min(all, GATHERED_BYTES_MAX));
    int[] taken = new int[length];
    for (int i = 0; i < length && record.hasRemaining(); i++) {
      ByteBuffer part = from[offset + i].duplicate();
      taken[i] = Math.min(part.remaining(), record.remaining());
      record.put(part.limit(part.position() + taken[i]));
    }
    int count = write(record.flip());
    for (int i = 0; i < length; i++) {
      from[offset + i].position(from[offset + i].position() + taken[i]);
    }
    return count;
  }

  /**
   * Makes what was written durable and visible: a round trip that ends when a majority of disks
   * have forced it.
   */
  @Override
  public void force(boolean metaData) throws IOException {
    run(file::fsync);
  }

  // --- Place and size ---

  /** Of a channel that appends: the end of the file. */
  @Override
  public long position() throws IOException {
    return file.appends() ? size() : call(file::position);
  }

  @Override
  public FileChannel position(long newPosition) throws IOException {
    checkOpen();
    checkNotNegative(newPosition, "position");
    run(() -> file.seek(newPosition));
    return this;
  }

  @Override
  public long size() throws IOException {
    return call(() -> file.stat().size());
  }

  /** Cuts; never extends, as the interface wants it. */
  @Override
  public FileChannel truncate(long size) throws IOException {
    checkOpen();
    checkNotNegative(size, "size");
    checkWritable();
    run(
        () -> {
          if (size < file.stat().size()) {
            file.truncate(size);
          }
          if (file.position() > size) {
            file.seek(size);
          }
        });
    return this;
  }

  // --- Transfers ---

  @Override
  public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
    checkOpen();
    if (!target.isOpen()) {
      throw new ClosedChannelException();
    }
    checkReadable();
    if (target instanceof SandFileChannel other) {
      other.checkWritable();
    }
    checkNotNegative(position, "position");
    checkNotNegative(count, "count");
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(count, TRANSFER_BYTES));
    long done = 0;
    while (done < count) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), count - done));
      if (read(buffer, position + done) < 0) {
        break;
      }
      buffer.flip();
      int wanted = buffer.remaining();
      int written = target.write(buffer);
      done += written;
      if (written < wanted) {
        break; // it takes no more now
      }
    }
    return done;
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long position, long count)
      throws IOException {
    checkOpen();
    if (!source.isOpen()) {
      throw new ClosedChannelException();
    }
    checkWritable();
    checkNotNegative(position, "position");
    checkNotNegative(count, "count");
    if (position > size()) {
      return 0;
    }
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(count, TRANSFER_BYTES));
    long done = 0;
    while (done < count) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), count - done));
      if (source.read(buffer) <= 0) {
        break;
      }
      done += write(buffer.flip(), position + done);
    }
    return done;
  }

  // --- Maps ---

  /**
   * A copy of a part of the file.
   *
   * @throws UnsupportedOperationException for READ_WRITE
   * @throws IOException if there is no room for it, or the file ends before and cannot be extended
   */
  @Override
  public MappedByteBuffer map(MapMode mode, long position, long size) throws IOException {
    if (size > Integer.MAX_VALUE) {
      throw new IllegalArgumentException("Size exceeds Integer.MAX_VALUE");
    }
    prepareMap(mode, position, size);
    try (FileChannel copy = copied(position, size)) {
      return copy.map(mode, 0, size);
    }
  }

  /** The same in a segment, of any size, until the arena is closed. */
  @Override
  public MemorySegment map(MapMode mode, long offset, long size, Arena arena) throws IOException {
    Objects.requireNonNull(arena, "arena");
    prepareMap(mode, offset, size);
    try (FileChannel copy = copied(offset, size)) {
      return copy.map(mode, 0, size, arena);
    }
  }

  /**
   * A part of the file in a local one without a name, which is there as long as it is mapped. So a
   * map is one for the kernel too, which takes its pages back when it needs the memory, and for
   * programs that ask whether it is loaded. If the file was cut meanwhile, the rest is zeros.
   */
  private FileChannel copied(long position, long size) throws IOException {
    Path name = Files.createTempFile("sandstore-map", "");
    FileChannel copy =
        FileChannel.open(
            name,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE);
    try {
      transferTo(position, size, copy);
      return copy;
    } catch (IOException | RuntimeException e) {
      copy.close();
      throw e;
    }
  }

  private void prepareMap(MapMode mode, long position, long size) throws IOException {
    checkOpen();
    Objects.requireNonNull(mode, "mode");
    if (mode != MapMode.READ_ONLY) {
      checkWritable();
    }
    checkReadable();
    checkNotNegative(position, "position");
    checkNotNegative(size, "size");
    if (position + size < 0) {
      throw new IllegalArgumentException("Position + size overflow");
    }
    if (mode != MapMode.READ_ONLY && mode != MapMode.PRIVATE) {
      throw new UnsupportedOperationException(
          "cannot map in mode "
              + mode
              + ": a mapping is a private copy, so its changes would not reach the file");
    }
    if (size() < position + size) {
      if (!isWritable()) {
        throw new IOException("Channel not open for writing - cannot extend file to required size");
      }
      run(() -> file.allocate(position + size - 1, 1, false)); // others may have extended it
    }
  }

  // --- Locks ---

  @Override
  public FileLock lock(long position, long size, boolean shared) throws IOException {
    return lock(claim(position, size, shared, this));
  }

  @Override
  public @Nullable FileLock tryLock(long position, long size, boolean shared) throws IOException {
    return tryLock(claim(position, size, shared, this));
  }

  /**
   * Notes a lock before it is asked for.
   *
   * @param through this channel, or the asynchronous one that wraps it
   */
  ChannelLocks.Lock claim(long position, long size, boolean shared, Channel through)
      throws ClosedChannelException {
    if (shared) {
      checkReadable();
    } else {
      checkWritable();
    }
    return locks.claim(this, through, position, size, shared);
  }

  /** Waits for a lock. An interrupt ends the wait and leaves the channel open. */
  FileLock lock(ChannelLocks.Lock claimed) throws IOException {
    boolean held = false;
    try {
      if (Thread.currentThread().isInterrupted()) {
        throw new FileLockInterruptionException();
      }
      held = file.lock(claimed.position(), claimed.size(), claimed.isShared(), SandFile.FOREVER);
      return claimed;
    } catch (InterruptedIOException e) {
      throw new FileLockInterruptionException();
    } catch (PosixException e) {
      if (!isOpen()) {
        throw new AsynchronousCloseException();
      }
      throw e;
    } finally {
      if (!held) {
        locks.drop(claimed);
      }
    }
  }

  @Nullable FileLock tryLock(ChannelLocks.Lock claimed) throws IOException {
    boolean held = false;
    try {
      held = call(() -> file.tryLock(claimed.position(), claimed.size(), claimed.isShared()));
      return held ? claimed : null;
    } finally {
      if (!held) {
        locks.drop(claimed);
      }
    }
  }

  // --- The end ---

  @Override
  protected void implCloseChannel() throws IOException {
    onClose.accept(this);
    try {
      file.close();
    } finally {
      locks.dropAllOf(this, file.inode());
    }
  }
}
