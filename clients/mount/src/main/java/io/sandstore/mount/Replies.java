package io.sandstore.mount;

import io.sandstore.client.FileStat;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** Encodes the responses to the kernel, without their header. */
final class Replies {

  /**
   * @param timeout for how long the kernel may cache them; less than a second
   */
  record Attributes(FileStat stat, long holeBytes, Duration timeout) {}

  static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

  private static final int BLOCK = 512;

  /** What reads and writes are best made of, as programs ask. */
  private static final int PREFERRED_BYTES = 128 << 10;

  private Replies() {}

  static ByteBuffer buffer(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
  }

  /** fuse_attr. */
  private static void put(ByteBuffer out, Attributes attributes) {
    FileStat stat = attributes.stat;
    out.putLong(stat.inode())
        .putLong(stat.size())
        .putLong((stat.size() - attributes.holeBytes + BLOCK - 1) / BLOCK)
        .putLong(Math.floorDiv(stat.atimeMs(), 1000L))
        .putLong(Math.floorDiv(stat.mtimeMs(), 1000L))
        .putLong(Math.floorDiv(stat.ctimeMs(), 1000L))
        .putInt(nanos(stat.atimeMs(), stat.atimeNs()))
        .putInt(nanos(stat.mtimeMs(), stat.mtimeNs()))
        .putInt(nanos(stat.ctimeMs(), stat.ctimeNs()))
        .putInt(stat.unixMode())
        .putInt(stat.links())
        .putInt(stat.uid())
        .putInt(stat.gid())
        .putInt((int) stat.device())
        .putInt(PREFERRED_BYTES)
        .putInt(0);
  }

  private static int nanos(long ms, int beyond) {
    return (int) Math.floorMod(ms, 1000L) * 1_000_000 + beyond;
  }

  /** fuse_entry_out. */
  static ByteBuffer entry(long node, int generation, Attributes attributes, Duration nameTimeout) {
    ByteBuffer out = buffer(Fuse.ENTRY_BYTES);
    out.putLong(node)
        .putLong(Integer.toUnsignedLong(generation))
        .putLong(0)
        .putLong(0)
        .putInt((int) nameTimeout.toNanos())
        .putInt((int) attributes.timeout.toNanos());
    put(out, attributes);
    return out.flip();
  }

  /** fuse_attr_out. */
  static ByteBuffer attributes(Attributes attributes) {
    ByteBuffer out = buffer(16 + Fuse.ATTR_BYTES);
    out.putLong(0).putInt((int) attributes.timeout.toNanos()).putInt(0);
    put(out, attributes);
    return out.flip();
  }

  static ByteBuffer opened(long handle, int flags) {
    return buffer(16).putLong(handle).putInt(flags).putInt(0).flip();
  }

  static ByteBuffer created(ByteBuffer entry, long handle, int flags) {
    return buffer(Fuse.ENTRY_BYTES + 16).put(entry).put(opened(handle, flags)).flip();
  }

  static ByteBuffer number(long value) {
    return buffer(8).putLong(value).flip();
  }

  /** A number of 32 bits and four bytes that mean nothing. */
  static ByteBuffer count(int value) {
    return buffer(8).putInt(value).putInt(0).flip();
  }

  static ByteBuffer text(String value) {
    return ByteBuffer.wrap(value.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Puts an entry of a directory.
   *
   * @param next the offset of the entry behind it
   * @param mode type bits, as in stat
   * @return false if there is no room for it
   */
  static boolean putName(ByteBuffer out, long inode, long next, int mode, String name) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    int size = Math.ceilDiv(Fuse.DIRENT_BYTES + bytes.length, 8) * 8;
    if (out.remaining() < size) {
      return false;
    }
    int end = out.position() + size;
    out.putLong(inode).putLong(next).putInt(bytes.length).putInt((mode & Fuse.S_IFMT) >> 12);
    out.put(bytes);
    while (out.position() < end) {
      out.put((byte) 0);
    }
    return true;
  }
}
