package io.sandstore.health.internal;

/**
 * The heap that a node's state takes.
 *
 * @param indexBytes the block index's part of {@code usedBytes}
 * @param limitBytes at which the cluster rejects commands that grow the state
 */
public record HeapUsage(long usedBytes, long indexBytes, long limitBytes) {

  // A command is admitted by its worst-case cost, so rejections start a little below the limit.
  private static final long MARGIN_BYTES_MIN = 16 << 10;
  private static final long MARGIN_BYTES_MAX = 1 << 20;

  /** Returns true if ordinary writes no longer fit. */
  public boolean isFull() {
    return limitBytes - usedBytes
        < Math.clamp(limitBytes / 100, MARGIN_BYTES_MIN, MARGIN_BYTES_MAX);
  }

  public long availableBytes() {
    return isFull() ? 0 : limitBytes - usedBytes;
  }

  public boolean isMostlyIndex() {
    return indexBytes > usedBytes - indexBytes;
  }

  double fraction() {
    return (double) usedBytes / limitBytes;
  }
}
