package io.sandstore.config;

import static io.sandstore.config.NodeConfig.require;

import io.sandstore.text.Units;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One entry of {@code SANDSTORE_DISKS}: {@code [CLASS=]DIR[:SIZE]}.
 *
 * @param diskClass empty if it has none
 * @param path normalized
 * @param capacityBytes the size of the directory at which writes stop; 0: no limit
 */
public record DiskSetting(String diskClass, String path, long capacityBytes) {

  public static final String VARIABLE = "SANDSTORE_DISKS";

  /** Stands for the data directory. */
  public static final String DATA = "data";

  /** Each disk has buffers of its own, which must fit into a node's direct memory. */
  public static final int DISKS_MAX = 16;

  private static final long CAPACITY_MB_MIN = 1024;

  /** A class has no slash, and a size starts with a digit, so most paths may contain = and :. */
  private static final Pattern ENTRY =
      Pattern.compile("(?:([^/=]*)=)?(.*?)(?::\\s*(\\d[^/:]*))?", Pattern.DOTALL);

  /**
   * Parses a comma-separated list, which may be empty.
   *
   * @throws IllegalArgumentException if an entry is malformed, or two overlap
   */
  public static List<DiskSetting> parse(String list) {
    List<DiskSetting> disks =
        Stream.of(list.split(",")).filter(text -> !text.isBlank()).map(DiskSetting::of).toList();
    require(
        disks.size() <= DISKS_MAX,
        "%s must have at most %d disks, not %d".formatted(VARIABLE, DISKS_MAX, disks.size()));
    requireApart(disks);
    return disks;
  }

  private static void requireApart(List<DiskSetting> disks) {
    for (int i = 0; i < disks.size(); i++) {
      for (DiskSetting earlier : disks.subList(0, i)) {
        disks.get(i).requireApartFrom(earlier.path);
      }
    }
  }

  /**
   * Reads the disks from a node's environment, with absolute paths.
   *
   * @throws IllegalArgumentException also if one overlaps with the data directory
   */
  public static List<DiskSetting> of(Map<String, String> environment) {
    String data = absolute(environment.getOrDefault("SANDSTORE_DATA_DIR", "").strip());
    List<DiskSetting> disks =
        parse(environment.getOrDefault(VARIABLE, "")).stream()
            .map(disk -> disk.at(disk.path.equals(DATA) ? data : absolute(disk.path)))
            .toList();
    disks.forEach(disk -> disk.requireValidBeside(data));
    requireApart(disks);
    return disks;
  }

  /**
   * Parses one entry.
   *
   * @throws IllegalArgumentException if it is malformed
   */
  public static DiskSetting of(String entry) {
    Matcher parts = ENTRY.matcher(entry.strip());
    require(
        parts.matches() && !parts.group(2).isBlank() && parts.group(2).matches("\\P{Cc}*"),
        "a disk must be [CLASS=]DIR[:SIZE], such as hdd=/mnt/a, not '%s'".formatted(entry));
    String diskClass = Objects.requireNonNullElse(parts.group(1), "").strip();
    String path = parts.group(2).strip();
    require(
        diskClass.matches("([a-zA-Z][a-zA-Z0-9-]{0,31})?"),
        "the class of disk %s must be a word of at most 32 letters, digits and hyphens, not '%s'"
            .formatted(path, diskClass));
    require(
        !path.matches("(?s)[~$\"'“‘„].*|.*\\$[{(].*"),
        "disk %s contains shell syntax that was not expanded: give the final path".formatted(path));
    require(
        !path.matches("(?s).*[\\s;:]([a-zA-Z][a-zA-Z0-9-]*=)?/.*"),
        "'%s' looks like several disks, or a class without =: write hdd=/mnt/a,hdd=/mnt/b"
            .formatted(entry.strip()));
    long megabytes =
        parts.group(3) == null
            ? 0
            : Units.MEBIBYTES.parse(
                "the size of disk " + path,
                parts.group(3),
                CAPACITY_MB_MIN,
                MemberSettings.WEIGHT_MAX);
    String normal = Path.of(path).normalize().toString();
    return new DiskSetting(
        diskClass.toLowerCase(Locale.ROOT), normal.equals(DATA) ? path : normal, megabytes << 20);
  }

  /** Returns a path as a node compares it with others. */
  public static String absolute(String path) {
    return Path.of(path).toAbsolutePath().normalize().toString();
  }

  /** Returns the same disk at another path. */
  public DiskSetting at(String otherPath) {
    return new DiskSetting(diskClass, otherPath, capacityBytes);
  }

  /** Rejects an overlap with the data directory, other than being that directory. */
  public void requireValidBeside(String dataDirectory) {
    if (path.equals(dataDirectory)) {
      require(capacityBytes == 0, "set the size of the data directory with SANDSTORE_CAPACITY_MB");
    } else {
      requireApartFrom(dataDirectory);
    }
  }

  /** Rejects a path that is, contains or is inside this disk's. */
  public void requireApartFrom(String other) {
    require(
        !Path.of(path).startsWith(other) && !Path.of(other).startsWith(path),
        "the directories %s and %s overlap: each disk needs its own".formatted(other, path));
  }

  /** Returns the entry. A final slash keeps the end of a path from being read as a size. */
  @Override
  public String toString() {
    return (diskClass.isEmpty() ? "" : diskClass + "=")
        + path
        + (path.matches("(?s).*(:\\s*\\d[^/:]*|\\p{javaWhitespace})") ? "/" : "")
        + (capacityBytes == 0 ? "" : ":" + (capacityBytes >> 20) + "MiB");
  }
}
