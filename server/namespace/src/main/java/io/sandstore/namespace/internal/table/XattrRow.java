package io.sandstore.namespace.internal.table;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.List;

/**
 * An extended attribute in the form that takes least heap. The form is local to this process: every
 * row returns exactly the name and value from which it was made. Rows are ordered as {@link
 * Keys.Xattr}, whatever their values.
 */
sealed interface XattrRow extends Comparable<XattrRow> {

  /** Names that many files have. All rows share these strings. */
  List<String> COMMON_NAMES = List.of(Keys.SUMS, "user.s3.headers", "user.s3.tags");

  long inode();

  String name();

  ByteString value();

  /** Returns the heap bytes of this row and its entry in a map. */
  long weight();

  static XattrRow of(Keys.Xattr key, ByteString value) {
    int common = COMMON_NAMES.indexOf(key.name());
    Plain plain = new Plain(key.inode(), common < 0 ? key.name() : COMMON_NAMES.get(common), value);
    return key.name().equals(Keys.SUMS) ? Sums.ifEqual(plain) : plain;
  }

  /** Returns a row with which to search for a key. */
  static XattrRow at(Keys.Xattr key) {
    return new Plain(key.inode(), key.name(), ByteString.EMPTY);
  }

  default Keys.Xattr key() {
    return new Keys.Xattr(inode(), name());
  }

  @Override
  default int compareTo(XattrRow other) {
    int byInode = Long.compare(inode(), other.inode());
    return byInode != 0 ? byInode : Keys.compareBytes(name(), other.name());
  }

  /** Any attribute. */
  record Plain(long inode, String name, ByteString value) implements XattrRow {
    @Override
    public long weight() {
      return Weights.xattr(key(), value) - (COMMON_NAMES.contains(name) ? Weights.string(name) : 0);
    }
  }

  /** The 32-bit checksum that follows the MD5. */
  enum Checksum {
    NONE(""),
    CRC32("x-amz-checksum-crc32: "),
    CRC32C("x-amz-checksum-crc32c: ");

    private final String label;

    Checksum(String label) {
      this.label = label;
    }
  }

  /**
   * {@link Keys#SUMS} as the S3 gateway writes it for most objects: a line with the MD5, and at
   * most one with a 32-bit checksum, both in base64.
   */
  record Sums(long inode, long md5High, long md5Low, int crc, Checksum checksum)
      implements XattrRow {
    private static final String MD5_LABEL = "content-md5: ";
    private static final int MD5_BYTES = 16;
    private static final int MD5_LINE = MD5_LABEL.length() + base64Length(MD5_BYTES) + 1;

    private static int base64Length(int bytes) {
      return (bytes + 2) / 3 * 4;
    }

    /** Returns the compact form if it reproduces the value, and otherwise the given row. */
    private static XattrRow ifEqual(Plain row) {
      for (Checksum checksum : Checksum.values()) {
        int crcLine = checksum.label.length() + base64Length(Integer.BYTES) + 1;
        if (row.value.size() != MD5_LINE + (checksum == Checksum.NONE ? 0 : crcLine)) {
          continue;
        }
        ByteBuffer md5 = decode(row.value, MD5_LABEL.length(), MD5_BYTES);
        int crc =
            checksum == Checksum.NONE
                ? 0
                : decode(row.value, MD5_LINE + checksum.label.length(), Integer.BYTES).getInt();
        Sums sums = new Sums(row.inode, md5.getLong(), md5.getLong(), crc, checksum);
        return sums.value().equals(row.value) ? sums : row;
      }
      return row;
    }

    /** Returns zeros for malformed text, which then does not equal the row's value. */
    private static ByteBuffer decode(ByteString text, int from, int bytes) {
      try {
        byte[] decoded =
            Base64.getDecoder()
                .decode(text.substring(from, from + base64Length(bytes)).toByteArray());
        return decoded.length == bytes ? ByteBuffer.wrap(decoded) : ByteBuffer.allocate(bytes);
      } catch (IllegalArgumentException e) {
        return ByteBuffer.allocate(bytes);
      }
    }

    private static String line(String label, byte[] bytes) {
      return label + Base64.getEncoder().encodeToString(bytes) + '\n';
    }

    @Override
    public String name() {
      return Keys.SUMS;
    }

    @Override
    public ByteString value() {
      String md5 =
          line(MD5_LABEL, ByteBuffer.allocate(MD5_BYTES).putLong(md5High).putLong(md5Low).array());
      return ByteString.copyFromUtf8(
          checksum == Checksum.NONE
              ? md5
              : md5 + line(checksum.label, ByteBuffer.allocate(Integer.BYTES).putInt(crc).array()));
    }

    @Override
    public long weight() {
      return Weights.SUMS;
    }
  }
}
