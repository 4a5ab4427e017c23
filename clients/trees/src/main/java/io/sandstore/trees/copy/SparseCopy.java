package io.sandstore.trees.copy;

import io.sandstore.host.internal.FileBytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.function.LongConsumer;

/** Copies the bytes of open files. Long runs of zeros become holes. */
final class SparseCopy {
  /** Files in /proc report a size of 0. */
  private static final int BUFFER_BYTES_MIN = 64 << 10;

  private static final int BUFFER_BYTES_MAX = 4 << 20;

  /** Shorter runs are written, because each hole costs the cluster an extent. */
  static final int HOLE_BYTES = 1 << 20;

  /** A file that is written in ascending order. */
  interface Output {
    /** Writes all remaining bytes. */
    void write(ByteBuffer from, long offset) throws IOException;

    /** Cuts the file, or extends it with a hole. */
    void setSize(long size) throws IOException;

    /** Returns true if the written bytes are known to equal the start of another file. */
    default boolean isStartOf(FileBytes.Input other) throws IOException {
      return false;
    }

    /** Returns false for a pipe or device, which can neither have holes nor start again. */
    default boolean isRegular() {
      return true;
    }
  }

  private SparseCopy() {}

  static Output to(FileChannel file, boolean regular) {
    return new Output() {
      @Override
      public void write(ByteBuffer from, long offset) throws IOException {
        long at = offset;
        while (from.hasRemaining()) {
          at += regular ? file.write(from, at) : file.write(from);
        }
      }

      @Override
      public void setSize(long size) throws IOException {
        if (file.truncate(size).size() < size) {
          write(ByteBuffer.allocate(1), size - 1);
        }
      }

      @Override
      public boolean isRegular() {
        return regular;
      }
    };
  }

  /** Copies from an offset to the end. The output must end at that offset. */
  static void copy(CopySource.Reader in, Output out, long start, LongConsumer reached)
      throws IOException {
    ByteBuffer buffer = buffer(in.version().size() + 1);
    long offset = start;
    boolean hole = false;
    do {
      int length = FileBytes.fill(in, buffer.clear(), offset);
      hole = length == 0 ? hole : write(buffer, out, offset);
      offset = hole ? in.nextData(offset + length) : offset + length;
      reached.accept(offset);
    } while (buffer.limit() == buffer.capacity());
    if (hole) {
      out.setSize(offset);
    }
  }

  static void write(byte[] bytes, Output out) throws IOException {
    if (write(ByteBuffer.wrap(bytes), out, 0)) {
      out.setSize(bytes.length);
    }
  }

  /** Returns true if the bytes end with a hole, which is not part of the output yet. */
  private static boolean write(ByteBuffer bytes, Output out, long offset) throws IOException {
    boolean hole = false;
    for (int at = 0; at < bytes.limit(); at += HOLE_BYTES) {
      ByteBuffer chunk = bytes.slice(at, Math.min(bytes.limit() - at, HOLE_BYTES));
      hole = out.isRegular() && isHole(chunk);
      if (!hole) {
        out.write(chunk, offset + at);
      }
    }
    return hole;
  }

  private static ByteBuffer buffer(long size) {
    int bytes = Math.clamp(size, BUFFER_BYTES_MIN, BUFFER_BYTES_MAX);
    return bytes < HOLE_BYTES ? ByteBuffer.allocate(bytes) : ByteBuffer.allocateDirect(bytes);
  }

  static boolean hasHole(byte[] bytes) {
    for (int at = 0; at + HOLE_BYTES <= bytes.length; at += HOLE_BYTES) {
      if (isHole(ByteBuffer.wrap(bytes).slice(at, HOLE_BYTES))) {
        return true;
      }
    }
    return false;
  }

  private static boolean isHole(ByteBuffer chunk) {
    return chunk.limit() == HOLE_BYTES && isZero(chunk);
  }

  /** The bytes are all zero if the first one is, and each equals the next. */
  static boolean isZero(ByteBuffer bytes) {
    int rest = bytes.limit() - 1;
    return bytes.get(0) == 0 && bytes.slice(0, rest).mismatch(bytes.slice(1, rest)) < 0;
  }
}
