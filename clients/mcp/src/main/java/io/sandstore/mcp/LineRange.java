package io.sandstore.mcp;

import io.sandstore.client.SandFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The bytes of some lines of a file. As in {@code search}, a line ends with LF, CRLF or CR.
 *
 * @param end exclusive
 */
record LineRange(long start, long end) {
  /** How far into a file lines are counted. */
  static final int SCAN_BYTES_MAX = 64 << 20;

  private static final int CHUNK_BYTES = 1 << 20;

  /**
   * @param first counted from 1
   * @param count 0 for all remaining lines
   * @throws PosixException EINVAL if the file has no such line; EFBIG beyond the scanned part
   */
  static LineRange find(SandFile file, long first, long count) throws IOException {
    long size = file.statWhenOpened().size();
    long start = 0;
    long line = 0;
    byte previous = '\n';
    ByteBuffer chunk = ByteBuffer.allocate(0);
    for (long at = 0; at < size; at++) {
      if (!chunk.hasRemaining()) {
        chunk = next(file, at);
      }
      byte current = chunk.get();
      if (previous == '\n' || (previous == '\r' && current != '\n')) {
        line++;
        start = line == first ? at : start;
        if (line == first + count) {
          return new LineRange(start, count == 0 ? size : at);
        }
      }
      previous = current;
    }
    if (first > Math.max(1, line)) {
      throw Arguments.invalid("argument line is %d, but the file has %d".formatted(first, line));
    }
    return new LineRange(start, size);
  }

  private static ByteBuffer next(SandFile file, long offset) throws IOException {
    if (offset >= SCAN_BYTES_MAX) {
      throw new PosixException(
          Errno.EFBIG,
          "lines are counted only in the first " + SCAN_BYTES_MAX + " bytes: use offset instead");
    }
    ByteBuffer chunk = FileText.read(file, offset, CHUNK_BYTES);
    if (!chunk.hasRemaining()) {
      throw new PosixException(Errno.ESTALE, "the file has been truncated: read it again");
    }
    return chunk;
  }
}
