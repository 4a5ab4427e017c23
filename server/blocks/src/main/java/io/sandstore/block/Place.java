package io.sandstore.block;

/**
 * Where a block lies; in an index, 64 bits.
 *
 * @param segment which file
 * @param entry position of what describes it there, a multiple of {@link #ALIGNMENT}
 * @param length of its data, up to 4 MiB
 */
record Place(int segment, int entry, int length) {

  static final int ALIGNMENT = 16;

  /** More files than a disk of 16 TiB has. */
  static final int SEGMENTS_MAX = 1 << 16;

  /** No segment is larger. */
  static final int SEGMENT_BYTES_MAX = 1 << 30;

  private static final int LENGTH_BITS = 22;
  private static final int ENTRY_BITS = 26;

  /** Never 0, for no entry lies at a segment's begin. */
  long packed() {
    return (long) segment << (ENTRY_BITS + LENGTH_BITS)
        | (long) (entry / ALIGNMENT) << LENGTH_BITS
        | (length - 1);
  }

  static Place of(long packed) {
    return new Place(
        (int) (packed >>> (ENTRY_BITS + LENGTH_BITS)),
        (int) (packed >>> LENGTH_BITS & (1 << ENTRY_BITS) - 1) * ALIGNMENT,
        (int) (packed & (1 << LENGTH_BITS) - 1) + 1);
  }
}
