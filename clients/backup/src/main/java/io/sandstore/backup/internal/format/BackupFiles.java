package io.sandstore.backup.internal.format;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.wire.BackupPack;
import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * What the files of a backup end with: a message, and behind it 16 bytes, big endian.
 *
 * <pre>
 *   length of the message | its CRC32C | "SANDBAK" | version
 * </pre>
 *
 * <p>The version is 3 for a manifest with snapshots, whose data an earlier release must not prune,
 * 2 for another one with pages, and otherwise 1.
 *
 * <p>So a file that is cut off does not pass for a whole one. Files never change; their names begin
 * with the time when they were made, or of the moment that they show.
 */
public final class BackupFiles {

  public static final String TREES = "trees";
  public static final String SPARE_TREES = "spare-trees";
  public static final String PACKS = "packs";
  public static final String PAGES = "pages";
  public static final String SPARE_PAGES = "spare-pages";
  public static final String SUSPECT_PACKS = "suspect-packs";
  public static final String LOCKS = "locks";

  /** The folders whose files consist of ranges and an index. */
  public static final List<String> INDEXED = List.of(PACKS, PAGES, SPARE_PAGES);

  private static final Pattern NAME = Pattern.compile("([0-9T.]{19}Z)(-[0-9a-f]{8}){1,2}");

  /** The most indexes or spans that are read concurrently. Each takes up to about 4 MiB. */
  public static final int LARGE_READS_MAX = 8;

  static final int END_BYTES = 16;
  private static final long FORMAT =
      ByteBuffer.wrap("SANDBAK\0".getBytes(StandardCharsets.ISO_8859_1)).getLong();
  private static final long VERSION_MASK = 0xFF;

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private BackupFiles() {}

  public static String name(String folder, Instant time, RandomGenerator random) {
    String chance = HexFormat.of().toHexDigits(random.nextInt());
    return folder + "/" + TIME.format(time) + "-" + chance;
  }

  /** Returns the time in a file's name, or nothing if no backup chose that name. */
  public static Optional<Instant> timeOf(String file) {
    Matcher name = NAME.matcher(file.substring(file.indexOf('/') + 1));
    try {
      return name.matches()
          ? Optional.of(Instant.from(TIME.parse(name.group(1))))
          : Optional.empty();
    } catch (DateTimeParseException e) {
      return Optional.empty();
    }
  }

  public static int crc(byte[] bytes, int offset, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
  }

  /** A message as a file ends with it. */
  public static byte[] end(MessageLite message) {
    byte[] bytes = message.toByteArray();
    return ByteBuffer.allocate(bytes.length + END_BYTES)
        .put(bytes)
        .putInt(bytes.length)
        .putInt(crc(bytes, 0, bytes.length))
        .putLong(FORMAT | version(message))
        .array();
  }

  private static int version(MessageLite message) {
    if (message instanceof BackupTree tree && tree.hasTop()) {
      return tree.getKeptSnapshotsCount() > 0 ? 3 : 2;
    }
    return 1;
  }

  /** Returns the name of the second copy of a manifest or page file. */
  public static String spareOf(String file) {
    return "spare-" + file;
  }

  /** Returns true if a name cannot lead out of a directory. */
  static boolean isPlain(String name) {
    return !name.isEmpty()
        && name.indexOf('/') < 0
        && name.indexOf('\0') < 0
        && !name.equals(".")
        && !name.equals("..");
  }

  public static boolean isIn(String folder, String file) {
    return file.startsWith(folder + "/") && isPlain(file.substring(folder.length() + 1));
  }

  static BackupTree tree(BackupPlace place, String name, long size) throws IOException {
    return read(place, name, size, BackupTree.parser());
  }

  /** Lists a folder without hidden files, such as those that a file manager leaves behind. */
  public static NavigableMap<String, Long> list(BackupPlace place, String folder)
      throws IOException {
    NavigableMap<String, Long> files = new TreeMap<>(place.list(folder));
    files.keySet().removeIf(name -> name.equals(folder + "/") || name.startsWith(folder + "/."));
    return files;
  }

  public static BackupPack pack(BackupPlace place, String name, long size) throws IOException {
    return read(place, name, size, BackupPack.parser());
  }

  /** Like {@link #pack}, but returns nothing if the index is corrupt or missing. */
  public static Optional<BackupPack> tryPack(BackupPlace place, String name, long size)
      throws IOException {
    try {
      return Optional.of(pack(place, name, size));
    } catch (DamagedBackupException e) {
      return Optional.empty();
    }
  }

  private static <T extends MessageLite> T read(
      BackupPlace place, String name, long size, Parser<T> parser) throws IOException {
    if (size < END_BYTES) {
      throw new DamagedBackupException(name, "is truncated");
    }
    ByteBuffer end = ByteBuffer.wrap(place.read(name, size - END_BYTES, END_BYTES));
    int length = end.getInt();
    int crc = end.getInt();
    long format = end.getLong();
    if ((format | VERSION_MASK) != (FORMAT | VERSION_MASK)) {
      throw new DamagedBackupException(name, "is truncated or is not a backup file");
    }
    long version = format & VERSION_MASK;
    if (version < 1 || version > 3) {
      throw new DamagedBackupException(
          name,
          "is corrupt or from a later release: its format version is %d, not 1 to 3"
              .formatted(version));
    }
    if (length < 0 || length > size - END_BYTES) {
      throw new DamagedBackupException(name, "has a corrupt footer");
    }
    byte[] message = place.read(name, size - END_BYTES - length, length);
    if (crc(message, 0, length) != crc) {
      throw new DamagedBackupException(name, "has a corrupt index");
    }
    try {
      T parsed = parser.parseFrom(message);
      if (version(parsed) != version) {
        throw new DamagedBackupException(name, "has a corrupt footer");
      }
      return parsed;
    } catch (InvalidProtocolBufferException e) {
      throw new DamagedBackupException(name, "has an index that cannot be parsed");
    }
  }

  /** Returns the name of a file without its folder. */
  public static String nameOf(String file) {
    return file.substring(file.indexOf('/') + 1);
  }
}
