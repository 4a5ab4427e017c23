package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.Map;
import org.eclipse.jgit.diff.Sequence;

/** A text of any encoding, split after each line feed. Equal lines have equal numbers. */
final class Lines extends Sequence {
  /** Git looks for a zero byte this far into a file. */
  private static final int BINARY_PROBE_BYTES = 8000;

  private final byte[] bytes;
  private final int[] offsets;
  private final int[] ids;

  /**
   * @param dictionary numbers the lines of all texts that are compared with each other
   */
  Lines(byte[] bytes, Map<String, Integer> dictionary) {
    this.bytes = bytes;
    this.ids = new int[count(bytes)];
    this.offsets = new int[ids.length + 1];
    int line = 0;
    for (int end = 1; end <= bytes.length; end++) {
      if (endsLine(bytes, end)) {
        String text = new String(bytes, offsets[line], end - offsets[line], ISO_8859_1);
        ids[line] = dictionary.computeIfAbsent(text, _ -> dictionary.size());
        offsets[++line] = end;
      }
    }
  }

  static int count(byte[] bytes) {
    int lines = 0;
    for (int end = 1; end <= bytes.length; end++) {
      if (endsLine(bytes, end)) {
        lines++;
      }
    }
    return lines;
  }

  private static boolean endsLine(byte[] bytes, int end) {
    return end == bytes.length || bytes[end - 1] == '\n';
  }

  static boolean isBinary(byte[] bytes) {
    for (int i = 0; i < Math.min(bytes.length, BINARY_PROBE_BYTES); i++) {
      if (bytes[i] == 0) {
        return true;
      }
    }
    return false;
  }

  @Override
  public int size() {
    return ids.length;
  }

  int[] ids(int begin, int end) {
    return Arrays.copyOfRange(ids, begin, end);
  }

  boolean hasLineFeed(int line) {
    return bytes[offsets[line + 1] - 1] == '\n';
  }

  /** Returns true if the first line ends with a line feed without a carriage return. */
  boolean startsWithUnixLine() {
    return size() > 0 && hasLineFeed(0) && (offsets[1] == 1 || bytes[offsets[1] - 2] != '\r');
  }

  void write(int begin, int end, ByteArrayOutputStream out) {
    out.write(bytes, offsets[begin], offsets[end] - offsets[begin]);
  }
}
