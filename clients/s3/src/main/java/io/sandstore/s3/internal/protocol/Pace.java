package io.sandstore.s3.internal.protocol;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import org.eclipse.jetty.io.Content;

/**
 * How fast a client sends or takes bytes: what one waits for another cannot have. Counts only the
 * time for which the client is waited for. One that does nothing at all is cut off by the server.
 */
public final class Pace {

  private static final long FIRST_NANOS = 30_000_000_000L;
  private static final long BYTES_PER_SECOND_MIN = 1 << 10;

  private long nanos;
  private long bytes;

  /** Reads as {@link InputStream#read(byte[], int, int)} does, and fails as {@link #add} does. */
  public int read(InputStream in, byte[] into, int offset, int most) throws IOException {
    long begin = System.nanoTime();
    int count = in.read(into, offset, most);
    if (count > 0) {
      add(System.nanoTime() - begin, count);
    }
    return count;
  }

  /** Sends a buffer, and fails as {@link #add} does. */
  public void write(Content.Sink response, boolean last, ByteBuffer buffer) throws IOException {
    int count = buffer.remaining();
    long begin = System.nanoTime();
    Content.Sink.write(response, last, buffer);
    add(System.nanoTime() - begin, count);
  }

  /**
   * @throws S3Exception RequestTimeout after half a minute at less than 1 KiB/s
   */
  void add(long waitedNanos, int moved) throws S3Exception {
    nanos += waitedNanos;
    bytes += moved;
    if (nanos > FIRST_NANOS && bytes < nanos / 1_000_000_000 * BYTES_PER_SECOND_MIN) {
      throw S3Error.REQUEST_TIMEOUT.with(
          "the transfer is slower than the minimum of %d bytes per second"
              .formatted(BYTES_PER_SECOND_MIN));
    }
  }
}
