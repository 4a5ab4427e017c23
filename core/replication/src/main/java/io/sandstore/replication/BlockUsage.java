package io.sandstore.replication;

/**
 * A number of blocks and their size.
 *
 * @param smallBytes the part of {@code bytes} that is in {@linkplain #isSmall small} blocks
 */
public record BlockUsage(long blocks, long bytes, long smallBytes) {
  public static final BlockUsage NONE = new BlockUsage(0, 0, 0);

  /** Returns true for a block of under 64 KiB, which usually arrived inline in the log. */
  public static boolean isSmall(int length) {
    return length < 64 << 10;
  }

  /** Returns the usage of one block. */
  public static BlockUsage of(int length) {
    return new BlockUsage(1, length, isSmall(length) ? length : 0);
  }

  public BlockUsage plus(BlockUsage other) {
    return new BlockUsage(
        blocks + other.blocks, bytes + other.bytes, smallBytes + other.smallBytes);
  }

  public BlockUsage minus(BlockUsage other) {
    return new BlockUsage(
        blocks - other.blocks, bytes - other.bytes, smallBytes - other.smallBytes);
  }

  public long largeBytes() {
    return bytes - smallBytes;
  }
}
