package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.util.Optional;
import java.util.stream.Stream;

/** The contents of one path before and after a change. A side is empty if it has no contents. */
public record FilePatch(Optional<Side> before, Optional<Side> after) {
  public static final int FILE_BYTES_MAX = 1 << 20;

  /** Whether there is a diff, or else why not. */
  public enum Form {
    TEXT,
    NO_FILE,
    EMPTY,
    BINARY,
    TOO_LARGE,
    UNREADABLE,
    /** The old file of a clone that does not keep its base. */
    NOT_KEPT
  }

  /** A regular file or a symbolic link. */
  public static final class Side {
    private final String path;
    private final FileStat stat;
    private final byte[] bytes;
    private final Form form;

    private Side(String path, FileStat stat, byte[] bytes, Form form) {
      this.path = path;
      this.stat = stat;
      this.bytes = bytes;
      this.form = form;
    }

    static Side of(String path, FileStat stat, byte[] bytes) {
      if (bytes.length > FILE_BYTES_MAX) {
        return unread(path, stat, Form.TOO_LARGE);
      }
      Form form = bytes.length == 0 ? Form.EMPTY : isText(bytes) ? Form.TEXT : Form.BINARY;
      return new Side(path, stat, bytes, form);
    }

    static Side unread(String path, FileStat stat, Form reason) {
      return new Side(path, stat, new byte[0], reason);
    }

    public FileStat stat() {
      return stat;
    }

    /** Returns the contents or the link's target; nothing if they were not read. Do not modify. */
    public byte[] bytes() {
      return bytes;
    }
  }

  /** A text is compared as text even if the other side is not, so that padding hides nothing. */
  public Form form() {
    return Stream.of(
            Form.UNREADABLE, Form.NOT_KEPT, Form.TOO_LARGE, Form.TEXT, Form.BINARY, Form.EMPTY)
        .filter(form -> files().anyMatch(side -> side.form == form))
        .findFirst()
        .orElse(Form.NO_FILE);
  }

  /** Returns the exact unified diff of the regular files, whose form must be {@code TEXT}. */
  public byte[] diff() {
    Optional<Side> old = before.filter(side -> side.stat.isFile());
    Optional<Side> now = after.filter(side -> side.stat.isFile());
    return UnifiedDiff.of(
        old.map(side -> "a/" + side.path),
        old.map(Side::bytes).orElse(new byte[0]),
        now.map(side -> "b/" + side.path),
        now.map(Side::bytes).orElse(new byte[0]));
  }

  /** Returns true if the files have lines, and each of those ends with CR and LF. */
  public boolean hasOnlyCrlf() {
    boolean any = false;
    for (byte[] bytes : files().map(Side::bytes).toList()) {
      for (int i = 0; i < bytes.length; i++) {
        if (bytes[i] == '\n' && (i == 0 || bytes[i - 1] != '\r')) {
          return false;
        }
        any |= bytes[i] == '\n';
      }
    }
    return any;
  }

  private Stream<Side> files() {
    return Stream.concat(before.stream(), after.stream()).filter(side -> side.stat.isFile());
  }

  /**
   * A file is binary if it has a NUL, more than a quarter of it is NULs and invalid UTF-8, and it
   * is not a script.
   */
  private static boolean isText(byte[] bytes) {
    int stray = 0;
    for (byte each : bytes) {
      stray += each == 0 ? 1 : 0;
    }
    if (stray == 0 || (bytes.length > 1 && bytes[0] == '#' && bytes[1] == '!')) {
      return true;
    }
    CharsetDecoder decoder = UTF_8.newDecoder();
    ByteBuffer rest = ByteBuffer.wrap(bytes);
    CharBuffer valid = CharBuffer.allocate(bytes.length);
    while (decoder.decode(rest, valid, true).isError()) {
      rest.position(rest.position() + 1);
      stray++;
    }
    return stray <= bytes.length / 4;
  }
}
