package io.sandstore.s3.internal.protocol;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Documents that clients send: as many large ones at a time as there is memory for. */
public final class Documents {

  private static final int BYTES_MAX = 4 << 20;

  /** Every request may have so much at any time. */
  private static final int SMALL_BYTES = 64 << 10;

  private final Semaphore bytes;
  private final Duration patience;

  /**
   * @param bytes of all large ones at a time
   * @param patience how long one waits for others
   */
  public Documents(int bytes, Duration patience) {
    this.bytes = new Semaphore(bytes, true);
    this.patience = patience;
  }

  /** Where a document is, and what its reader keeps of it. */
  public interface Room extends AutoCloseable {
    @Override
    void close();
  }

  /**
   * @param root name of the element that it is
   * @param reader gets its children; what it keeps of them may take as much memory as the document
   * @return to be closed when nothing is kept any more
   * @throws S3Exception also SlowDown, if others send large ones all the time
   */
  public Room read(Body body, String root, Xml.Reader reader) throws IOException {
    int length = (int) Math.min(BYTES_MAX, body.length().orElse(BYTES_MAX));
    Room room = reserve(length <= SMALL_BYTES ? 0 : length);
    try {
      Xml.parse(body.readAll(BYTES_MAX), root, reader);
      return room;
    } catch (IOException | RuntimeException | Error e) {
      room.close();
      throw e;
    }
  }

  /** Reserves memory for a request that is not XML, and waits as {@link #read} does. */
  public Room reserve(int count) throws S3Exception {
    try {
      if (count > 0 && !bytes.tryAcquire(count, patience.toMillis(), TimeUnit.MILLISECONDS)) {
        throw S3Error.SLOW_DOWN.with("too many large requests are in flight: retry later");
      }
      return () -> bytes.release(count);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw S3Error.SLOW_DOWN.with("the gateway is shutting down: retry later");
    }
  }
}
