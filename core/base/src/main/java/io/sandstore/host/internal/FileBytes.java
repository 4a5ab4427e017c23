package io.sandstore.host.internal;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads and compares the bytes of open files. */
public final class FileBytes {
  private static final int COMPARED_BYTES = 1 << 20;

  public interface Input {
    int read(ByteBuffer into, long offset) throws IOException;

    /** Returns the end of the hole at an offset, as far as it is known. */
    default long nextData(long offset) throws IOException {
      return offset;
    }
  }

  private FileBytes() {}

  /** Returns the first offset at which two files differ, or -1 if they are equal. */
  public static long mismatch(Input first, Input second) throws IOException {
    ByteBuffer left = ByteBuffer.allocate(COMPARED_BYTES);
    ByteBuffer right = ByteBuffer.allocate(COMPARED_BYTES);
    for (long offset = 0; left.limit() == left.capacity(); offset += left.limit()) {
      fill(first, left.clear(), offset);
      fill(second, right.clear(), offset);
      int index = left.mismatch(right);
      if (index >= 0) {
        return offset + index;
      }
    }
    return -1;
  }

  /** Reads from an offset into a cleared buffer, flips it, and returns the number of bytes. */
  public static int fill(Input from, ByteBuffer buffer, long offset) throws IOException {
    while (buffer.hasRemaining() && from.read(buffer, offset + buffer.position()) > 0) {
      // Until the buffer is full or the file ends.
    }
    return buffer.flip().limit();
  }
}
