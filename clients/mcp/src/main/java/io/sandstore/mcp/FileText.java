package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.SandFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.Optional;

/** Reads bounded parts of files and distinguishes text from binary data. */
final class FileText {
  /** The largest file that is searched or edited. */
  static final int BYTES_MAX = 4 << 20;

  private FileText() {}

  /** Returns a file's text, or empty if it is binary or larger than {@link #BYTES_MAX}. */
  static Optional<String> of(Cluster cluster, String path) throws IOException {
    try (SandFile file = cluster.files().open(path).file()) {
      return file.statWhenOpened().size() > BYTES_MAX
          ? Optional.empty()
          : decode(read(file, 0, BYTES_MAX), true);
    }
  }

  static Optional<String> of(BatchEntry file) throws IOException {
    return file.size() > BYTES_MAX
        ? Optional.empty()
        : decode(ByteBuffer.wrap(file.readAll()), true);
  }

  static ByteBuffer read(SandFile file, long offset, int length) throws IOException {
    ByteBuffer bytes =
        ByteBuffer.allocate(Math.clamp(file.statWhenOpened().size() - offset, 0, length));
    while (bytes.hasRemaining()) {
      if (file.read(bytes, offset + bytes.position()) <= 0) {
        break;
      }
    }
    return bytes.flip();
  }

  /**
   * Decodes UTF-8, or returns empty for invalid bytes or NUL.
   *
   * @param atEnd if false, an incomplete last character remains in the buffer
   */
  static Optional<String> decode(ByteBuffer bytes, boolean atEnd) {
    CharBuffer chars = CharBuffer.allocate(bytes.remaining());
    return UTF_8.newDecoder().decode(bytes, chars, atEnd).isError()
        ? Optional.empty()
        : Optional.of(chars.flip().toString()).filter(text -> text.indexOf(0) < 0);
  }
}
