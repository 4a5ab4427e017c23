package io.sandstore.client.internal.io;

/**
 * Limits the concurrent uploads of one file. The limit grows while it delays the writer and uploads
 * are quick, which hides round trips and fsyncs. It shrinks when they are slow: more blocks would
 * then only queue in front of other files' data. Not thread-safe.
 */
final class UploadWindow {

  private static final int BLOCKS_MIN = 4;
  private static final int BLOCKS_AT_FIRST = 8;

  /** Block buffers that a grown window leaves to other files. */
  private static final int SPARE_BUFFERS = 1;

  private static final long SLOW_NANOS = 250_000_000;

  private final int min;
  private final int max;
  private int blocks;

  /**
   * @param configured the client's limit for one file
   * @param buffers the number of the client's block buffers
   */
  UploadWindow(int configured, long buffers) {
    this.min = Math.min(BLOCKS_MIN, configured);
    this.max = Math.clamp(buffers - SPARE_BUFFERS, min, configured);
    this.blocks = Math.min(BLOCKS_AT_FIRST, max);
  }

  int blocks() {
    return blocks;
  }

  /**
   * Records that the writer has waited for an upload, which took this long in total.
   *
   * @param disks of a node. Each needs a block to write, and the next one on its way
   */
  void waited(long uploadNanos, int disks) {
    int least = Math.clamp(2L * disks, min, max);
    blocks = Math.clamp(blocks + (uploadNanos < SLOW_NANOS ? 2L : -1L), least, max);
  }
}
