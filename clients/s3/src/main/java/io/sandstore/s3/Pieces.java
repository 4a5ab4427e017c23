package io.sandstore.s3;

import io.sandstore.client.SandFile;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;

/**
 * A range of a file, piece by piece: the next one is read while somebody sends the one before, but
 * for requests beyond a number. Not thread-safe.
 */
final class Pieces implements AutoCloseable {

  /** Each read asks what is in the file now: a quarter of this has half the rate. */
  private static final int BYTES = 1 << 20;

  /** Of those that have to do with less, be they as many as may ask at a time. */
  private static final int FEW_BYTES = 128 << 10;

  private final Semaphore fast;
  private final boolean isFast;
  private final SandFile file;
  private final long end;
  private byte[] free;

  /** What the piece that was given last is in, if there are two. */
  private Optional<byte[]> used;

  private Optional<FutureTask<ByteBuffer>> ahead = Optional.empty();
  private long at;

  /**
   * @param fast those that may have two large pieces; clients that are slow do not keep others out
   */
  Pieces(Semaphore fast, SandFile file, Objects.Range range) {
    this.fast = fast;
    this.file = file;
    this.at = range.start();
    this.end = range.end();
    long length = end - at;
    this.isFast = length > FEW_BYTES && fast.tryAcquire();
    int size = (int) Math.min(isFast ? BYTES : FEW_BYTES, length);
    this.free = new byte[size];
    this.used = isFast && size < length ? Optional.of(new byte[size]) : Optional.empty();
  }

  /** The next piece, which stays as it is until somebody asks for another one. */
  ByteBuffer next() throws IOException {
    ByteBuffer piece = ahead.isPresent() ? await(ahead.get()) : read(free, at);
    ahead = Optional.empty();
    at += piece.remaining();
    if (used.isPresent()) {
      byte[] into = used.get();
      used = Optional.of(free);
      free = into;
      if (at < end) {
        long from = at;
        FutureTask<ByteBuffer> task = new FutureTask<>(() -> read(into, from));
        ahead = Optional.of(task);
        Thread.ofVirtual().name("s3 ahead").start(task);
      }
    }
    return piece;
  }

  private ByteBuffer read(byte[] into, long from) throws IOException {
    ByteBuffer piece = ByteBuffer.wrap(into, 0, (int) Math.min(into.length, end - from));
    if (file.read(piece, from) <= 0) {
      throw new IOException("the file was truncated during the read");
    }
    return piece.flip();
  }

  private static ByteBuffer await(FutureTask<ByteBuffer> task) throws IOException {
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    }
  }

  /** Waits for what is being read: the file is closed afterwards. */
  @Override
  public void close() {
    if (ahead.isPresent()) {
      try {
        await(ahead.get());
      } catch (IOException e) {
        // Nobody wants it.
      }
    }
    if (isFast) {
      fast.release();
    }
  }
}
