package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The tool {@code read}. Its cursor holds an offset and the version of the file. */
final class ReadTool {
  private static final int BYTES_MAX = 48 << 10;

  /** With an explicit length. Leaves 8 KiB of a response for the envelope and the cursor. */
  private static final int RESULT_BYTES_MAX = 56 << 10;

  /** The longest UTF-8 sequence, so that every call makes progress. */
  private static final int BYTES_MIN = 4;

  private static final long LARGEST_JSON_INTEGER = (1L << 53) - 1;
  private static final Pattern POSITION = Pattern.compile("(\\d{1,18}):(\\d+\\.\\d+.*)");

  private final Cluster cluster;

  ReadTool(Cluster cluster) {
    this.cluster = cluster;
  }

  Tool tool() {
    return Tool.reading(
        "read",
        "Read part of a file, as UTF-8 text or else as base64. Select lines with line and lines."
            + " Continue with next_cursor.",
        this::read,
        Parameter.text("path", "File"),
        Parameter.number("line", "First line, counted from 1 as in search", 1, Integer.MAX_VALUE),
        Parameter.number("lines", "Number of lines (default: all)", 1, Integer.MAX_VALUE),
        Parameter.number(
            "offset", "First byte, if there is no cursor (default 0)", 0, LARGEST_JSON_INTEGER),
        Parameter.number(
            "length",
            "Maximum bytes. Omit it: many hosts truncate more than the default, " + Page.BYTES_MAX,
            BYTES_MIN,
            BYTES_MAX),
        Page.CURSOR);
  }

  private ObjectNode read(Arguments arguments) throws IOException {
    String path = cluster.resolve(arguments.text("path"));
    WholeFiles.Opened opened = cluster.files().open(path, WholeFiles.OVERWRITES);
    try (SandFile file = opened.file()) {
      long overwrites = WholeFiles.overwrites(opened.xattrs());
      file.failReadsAfterOverwrite(overwrites);
      String version = file.inode() + "." + overwrites + "." + cluster.client().clusterId();
      LineRange range = range(arguments, file);
      long offset = offset(arguments, version, range.start());
      long size = file.statWhenOpened().size();
      int length = (int) arguments.number("length", 0);
      int wanted = Math.clamp(range.end() - offset, 0, length == 0 ? Page.BYTES_MAX : length);
      ByteBuffer bytes = FileText.read(file, offset, wanted);
      int budget = length == 0 ? Page.BYTES_MAX : RESULT_BYTES_MAX;
      ObjectNode result = encode(bytes, offset + bytes.limit() >= range.end());
      while (Json.wireSize(result) > budget) {
        result = encode(bytes.rewind().limit(bytes.limit() * 9 / 10), false);
      }
      long end = offset + bytes.position();
      result.put("offset", offset).put("size", size);
      if (end < range.end()) {
        result.put("next_cursor", Page.cursor(end + ":" + version));
      } else if (end < size) {
        result.put("next_line", arguments.number("line", 1) + arguments.number("lines", 0));
      }
      return result;
    }
  }

  private static LineRange range(Arguments arguments, SandFile file) throws IOException {
    long line = arguments.number("line", 0);
    long lines = arguments.number("lines", 0);
    if (line == 0 && lines == 0) {
      return new LineRange(arguments.number("offset", 0), file.statWhenOpened().size());
    }
    if (arguments.number("offset", 0) != 0) {
      throw Arguments.invalid("argument offset cannot be combined with line or lines");
    }
    return LineRange.find(file, Math.max(1, line), lines);
  }

  private static long offset(Arguments arguments, String version, long first)
      throws PosixException {
    String position = Page.position(arguments);
    if (position.isEmpty()) {
      return first;
    }
    Matcher parts = POSITION.matcher(position);
    if (!parts.matches()) {
      throw Page.invalidCursor();
    }
    if (!parts.group(2).equals(version)) {
      throw new PosixException(
          Errno.ESTALE, "the file has changed since the last call: read it again without a cursor");
    }
    return Long.parseLong(parts.group(1));
  }

  /** Advances the buffer past the bytes that the result contains. */
  private static ObjectNode encode(ByteBuffer bytes, boolean atEnd) {
    Optional<String> text = FileText.decode(bytes, atEnd);
    return Json.object()
        .put("encoding", text.isPresent() ? "utf-8" : "base64")
        .put(
            "content",
            text.orElseGet(
                () -> UTF_8.decode(Base64.getEncoder().encode(bytes.rewind())).toString()));
  }
}
