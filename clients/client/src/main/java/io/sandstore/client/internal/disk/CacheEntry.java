package io.sandstore.client.internal.disk;

import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * The location of a cached range. After its segment is evicted, the entry remains as a
 * <em>ghost</em>, which records when the range was read.
 *
 * <pre>
 * block 8 | cluster 8 | offset 4 | length 4 | segment 4 | crc 4 | position 8 | witness 8 |
 * read at 8 | read before 8 | check 8
 * </pre>
 *
 * @param crc CRC32C of the data
 * @param position of the data in the segment
 * @param witness a node process that was running when the cluster last confirmed the data
 * @param readAt the time of the last miss, in microseconds since 1970
 * @param readBefore the time of the miss before that, or 0
 */
record CacheEntry(
    BlockRange range,
    int segment,
    int crc,
    long position,
    long witness,
    long readAt,
    long readBefore) {

  static final int BYTES = 72;

  /** A hit reads and verifies whole entries, so this bounds the cost of a small one. */
  static final int DATA_BYTES_MAX = 128 << 10;

  private static final int CHECK_AT = BYTES - Long.BYTES;

  /** Tests an encoded entry without validating it, which is cheaper than {@link #decode}. */
  static boolean overlapsAt(ByteBuffer page, int at, BlockRange range) {
    return page.getLong(at) == range.block()
        && page.getLong(at + 8) == range.cluster()
        && page.getInt(at + 16) < range.end()
        && page.getInt(at + 16) + page.getInt(at + 20) > range.offset();
  }

  /** Returns the segment of an encoded entry, without validating it. It is 0 in an empty slot. */
  static int segmentAt(ByteBuffer page, int at) {
    return page.getInt(at + 24);
  }

  /** Returns empty for an empty, torn or corrupt slot. */
  static Optional<CacheEntry> decode(ByteBuffer page, int at) {
    int length = page.getInt(at + 20);
    if (page.getLong(at + CHECK_AT) != hash(page, at, CHECK_AT)
        || length <= 0
        || length > DATA_BYTES_MAX) {
      return Optional.empty();
    }
    return Optional.of(
        new CacheEntry(
            new BlockRange(page.getLong(at + 8), page.getLong(at), page.getInt(at + 16), length),
            segmentAt(page, at),
            page.getInt(at + 28),
            page.getLong(at + 32),
            page.getLong(at + 40),
            page.getLong(at + 48),
            page.getLong(at + 56)));
  }

  ByteBuffer encode() {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    bytes.putLong(range.block()).putLong(range.cluster());
    bytes.putInt(range.offset()).putInt(range.length()).putInt(segment).putInt(crc);
    bytes.putLong(position).putLong(witness).putLong(readAt).putLong(readBefore);
    return bytes.putLong(hash(bytes, 0, CHECK_AT)).flip();
  }

  CacheEntry confirmedBy(long newWitness) {
    return new CacheEntry(range, segment, crc, position, newWitness, readAt, readBefore);
  }

  CacheEntry missedAt(long now) {
    return new CacheEntry(range, segment, crc, position, witness, now, readAt);
  }

  /** Returns true if this entry continues another one, in the block and on the disk. */
  boolean follows(CacheEntry previous) {
    return range.offset() == previous.range.end()
        && segment == previous.segment
        && position == previous.position + previous.range.length();
  }

  /** Hashes a multiple of 8 bytes. */
  static long hash(ByteBuffer bytes, int from, int length) {
    long hash = 0;
    for (int at = from; at < from + length; at += Long.BYTES) {
      hash = mix(hash ^ bytes.getLong(at));
    }
    return hash;
  }

  /** One step of SplitMix64. */
  static long mix(long value) {
    long z = value + 0x9e3779b97f4a7c15L;
    z = (z ^ (z >>> 30)) * 0xbf58476d1ce4e5b9L;
    z = (z ^ (z >>> 27)) * 0x94d049bb133111ebL;
    return z ^ (z >>> 31);
  }
}
