package io.sandstore.crash;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The content of a simulated file: an endless run of bytes that are zero until written. Zeros at
 * the end take no memory, because every node starts by filling its log's reserve with them.
 */
final class SparseBytes {

  private static final ByteBuffer ZEROS = ByteBuffer.allocate(1 << 20);

  private byte[] stored = new byte[0];

  /** Another instance may read the same array. */
  private boolean shared;

  void read(ByteBuffer into, int at, int count) {
    int present = storedOf(at, count);
    into.put(stored, Math.min(at, stored.length), present);
    for (int left = count - present; left > 0; left -= ZEROS.capacity()) {
      into.put(ZEROS.array(), 0, Math.min(left, ZEROS.capacity()));
    }
  }

  /** Consumes the buffer. */
  void write(ByteBuffer from, int at) {
    int count = from.remaining();
    if (isZeros(from)) {
      clear(at, count);
      from.position(from.limit());
    } else {
      makeWritable(at + count);
      from.get(stored, at, count);
    }
  }

  /** Makes a range equal to the same range of the source. */
  void copy(SparseBytes source, int at, int count) {
    int present = source.storedOf(at, count);
    if (present > 0) {
      makeWritable(at + present);
      System.arraycopy(source.stored, at, stored, at, present);
    }
    clear(at + present, count - present);
  }

  /** Takes constant time: the first change to either side copies the bytes. */
  SparseBytes duplicate() {
    SparseBytes copy = new SparseBytes();
    copy.stored = stored;
    copy.shared = true;
    shared = true;
    return copy;
  }

  static boolean isZeros(ByteBuffer bytes) {
    for (int at = bytes.position(); at < bytes.limit(); at += ZEROS.capacity()) {
      int length = Math.min(bytes.limit() - at, ZEROS.capacity());
      if (!bytes.slice(at, length).equals(ZEROS.slice(0, length))) {
        return false;
      }
    }
    return true;
  }

  void clear(int at, int count) {
    int present = storedOf(at, count);
    if (present > 0) {
      makeWritable(at + present);
      Arrays.fill(stored, at, at + present, (byte) 0);
    }
  }

  private int storedOf(int at, int count) {
    return Math.clamp(stored.length - at, 0, count);
  }

  private void makeWritable(int length) {
    if (length > stored.length) {
      stored =
          Arrays.copyOf(stored, Math.max(length, stored.length + Math.min(stored.length, 4 << 20)));
    } else if (shared) {
      stored = stored.clone();
    }
    shared = false;
  }
}
