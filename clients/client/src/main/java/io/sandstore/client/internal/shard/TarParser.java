package io.sandstore.client.internal.shard;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.tar.TarUtils;

/**
 * Parses the headers of an untrusted, uncompressed tar archive as Python's tarfile does. Unlike the
 * library's parser, it keeps the bytes of names, which need not be UTF-8.
 */
public final class TarParser {

  public static final int BLOCK_BYTES = 512;

  /** The limit on all headers of one entry. */
  public static final int HEADER_BYTES_MAX = 64 << 10;

  private static final byte[] END = new byte[BLOCK_BYTES];
  private static final String PATH = "path";
  private static final String LINK = "linkpath";
  private static final String SIZE = "size";
  private static final Set<String> USED_RECORDS = Set.of(PATH, LINK, SIZE);

  /** Copies at least one byte from an offset in the archive. */
  public interface Source {
    void read(ByteBuffer into, long offset) throws IOException;
  }

  /**
   * An entry, whose name and link target have one character per byte.
   *
   * @param type tar's type flag
   * @param start the offset of its first header
   * @param offset the offset of its data
   */
  public record Entry(String name, byte type, String link, long start, long offset, long size) {
    /** Returns the offset of the next entry. */
    long end() {
      return offset + padded(size);
    }
  }

  private final Source source;
  private final long size;
  private final boolean trimsPaxPaths;
  private long position;

  /**
   * @param trimsPaxPaths whether to remove the slashes at the end of a pax path, as tarfile does
   */
  public TarParser(Source source, long size, boolean trimsPaxPaths) {
    this.trimsPaxPaths = trimsPaxPaths;
    this.source = source;
    this.size = size;
  }

  public static boolean isFile(byte type) {
    return type == TarConstants.LF_NORMAL
        || type == TarConstants.LF_OLDNORM
        || type == TarConstants.LF_CONTIG;
  }

  /** Returns a name as text, with a replacement character for bytes that are not UTF-8. */
  public static String decode(String name) {
    return new String(name.getBytes(ISO_8859_1), UTF_8);
  }

  /**
   * Returns the next entry, or empty at the end-of-archive marker.
   *
   * @throws PosixException EINVAL if the archive is compressed, corrupt or truncated
   */
  public Optional<Entry> next() throws IOException {
    long start = position;
    Map<String, String> extended = new HashMap<>();
    try {
      for (byte[] header; !Arrays.equals(header = read(start, BLOCK_BYTES), END); ) {
        require(TarUtils.verifyCheckSum(header));
        byte type = header[TarConstants.LF_OFFSET];
        if ("xXgLK".indexOf(type) < 0) {
          return Optional.of(entry(start, header, extended));
        }
        long length = size(header);
        require(length <= HEADER_BYTES_MAX);
        byte[] data = read(start, (int) padded(length));
        switch (type) {
          case 'L' -> extended.putIfAbsent(PATH, text(data, 0, (int) length));
          case 'K' -> extended.putIfAbsent(LINK, text(data, 0, (int) length));
          case 'g' -> require(pax(data, (int) length).isEmpty());
          default -> pax(data, (int) length).forEach(extended::putIfAbsent);
        }
      }
      require(extended.isEmpty());
      return Optional.empty();
    } catch (IllegalArgumentException e) {
      throw new PosixException(
          Errno.EINVAL,
          "invalid tar entry at offset "
              + start
              + ": the archive must be complete, uncompressed and without sparse files");
    }
  }

  private Entry entry(long start, byte[] header, Map<String, String> extended) {
    String name = extended.getOrDefault(PATH, name(header));
    byte type = header[TarConstants.LF_OFFSET];
    require(type != TarConstants.LF_GNUTYPE_SPARSE);
    if (type == TarConstants.LF_OLDNORM && name.endsWith("/")) {
      type = TarConstants.LF_DIR;
    }
    long length = 0;
    if (type < TarConstants.LF_LINK || type > TarConstants.LF_FIFO) { // Those never have data.
      String large = extended.get(SIZE);
      length = large == null ? size(header) : Long.parseLong(large);
    }
    require(length >= 0 && length <= size - position);
    String link = extended.getOrDefault(LINK, text(header, 157, TarConstants.NAMELEN));
    Entry entry = new Entry(name, type, link, start, position, length);
    position = entry.end();
    return entry;
  }

  private static String name(byte[] header) {
    String name = text(header, 0, TarConstants.NAMELEN);
    String prefix = text(header, 345, TarConstants.PREFIXLEN);
    boolean posix = text(header, TarConstants.MAGIC_OFFSET, TarConstants.MAGICLEN).equals("ustar");
    return posix && !prefix.isEmpty() ? prefix + "/" + name : name;
  }

  private static long size(byte[] header) {
    long length = TarUtils.parseOctalOrBinary(header, 124, TarConstants.SIZELEN);
    require(length >= 0);
    return length;
  }

  /** Returns the records that change an entry. Each is "LENGTH NAME=VALUE\n". */
  private Map<String, String> pax(byte[] data, int length) {
    String records = new String(data, 0, length, ISO_8859_1);
    Map<String, String> values = new HashMap<>();
    for (int at = 0; at < length && data[at] != 0; ) {
      int space = records.indexOf(' ', at);
      require(space > at);
      long end = (long) at + Integer.parseInt(records, at, space, 10);
      int equals = records.indexOf('=', space);
      require(space < equals && equals < end - 1 && end <= length);
      String name = records.substring(space + 1, equals);
      require(!name.startsWith("GNU.sparse."));
      int valueEnd = (int) end - 1;
      while (trimsPaxPaths && name.equals(PATH) && data[valueEnd - 1] == '/') {
        valueEnd--;
      }
      if (USED_RECORDS.contains(name)) {
        values.put(name, records.substring(equals + 1, valueEnd));
      }
      at = (int) end;
    }
    return values;
  }

  private static String text(byte[] bytes, int offset, int lengthMax) {
    int length = 0;
    while (length < lengthMax && bytes[offset + length] != 0) {
      length++;
    }
    return new String(bytes, offset, length, ISO_8859_1);
  }

  private byte[] read(long start, int length) throws IOException {
    require(length <= size - position && position + length - start <= HEADER_BYTES_MAX);
    ByteBuffer into = ByteBuffer.allocate(length);
    while (into.hasRemaining()) {
      source.read(into, position + into.position());
    }
    position += length;
    return into.array();
  }

  private static long padded(long length) {
    return Math.ceilDiv(length, BLOCK_BYTES) * BLOCK_BYTES;
  }

  private static void require(boolean valid) {
    if (!valid) {
      throw new IllegalArgumentException();
    }
  }
}
