package io.sandstore.s3;

/**
 * How fast a client sends or takes bytes: what one waits for another cannot have. Counts only the
 * time for which the client is waited for. One that does nothing at all is cut off by the server.
 */
final class Pace {

  private static final long FIRST_NANOS = 30_000_000_000L;
  private static final long BYTES_PER_SECOND_MIN = 1 << 10;

  private long nanos;
  private long bytes;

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
