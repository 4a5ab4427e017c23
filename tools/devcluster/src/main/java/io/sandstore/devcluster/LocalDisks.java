package io.sandstore.devcluster;

import io.sandstore.host.jvm.MountPoints;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The disks of one node of a local cluster. Its directory remembers them, so a disk that is missing
 * later is not created again.
 */
final class LocalDisks {

  private static final int DISKS_MAX = 16;
  private static final Pattern ENTRY =
      Pattern.compile(
          "(?:([a-z][a-z0-9-]*)=(data|/[^:]*)|([a-z][a-z0-9-]*)|(/[^:]*))(:\\d[^/:]*)?");

  private final Path home;
  private final Path record;

  /**
   * @param home the node's directory, which has its name
   */
  LocalDisks(Path home) {
    this.home = home.toAbsolutePath().normalize();
    this.record = this.home.resolve("disks");
  }

  /** Returns {@code SANDSTORE_DISKS} for a list as in {@link LocalCluster#withDisks}. */
  String setting(String list) {
    if (list.strip().matches("\\d{1,2}") && Integer.parseInt(list.strip()) <= DISKS_MAX) {
      return IntStream.range(0, Integer.parseInt(list.strip()))
          .mapToObj(i -> home.resolve("disk-" + i).toString())
          .collect(Collectors.joining(","));
    }
    List<String> entries = new ArrayList<>();
    for (String text : list.split(",", -1)) {
      Matcher entry = ENTRY.matcher(text.strip());
      if (!entry.matches() || entries.size() == DISKS_MAX) {
        throw new IllegalArgumentException(
            "disks must be a number up to %d, or a list of CLASS, [CLASS=]/DIR or CLASS=data, not '%s'"
                .formatted(DISKS_MAX, list));
      }
      String diskClass = entry.group(1) != null ? entry.group(1) : entry.group(3);
      String parent = entry.group(2) != null ? entry.group(2) : entry.group(4);
      Path path =
          parent == null
              ? home.resolve("disk-" + entries.size())
              : parent.equals("data")
                  ? home.resolve("data")
                  : Path.of(parent).normalize().resolve(home.getFileName());
      entries.add(
          (diskClass == null ? "" : diskClass + "=")
              + path
              + Objects.requireNonNullElse(entry.group(5), ""));
    }
    return String.join(",", entries);
  }

  /** Returns the setting with which the node was last started; empty if it had no disks. */
  String last() throws IOException {
    return Files.exists(record) ? Files.readString(record) : "";
  }

  /** Records a setting, and creates those of its directories that the node has not had. */
  void prepare(String setting) throws IOException {
    List<Path> known = paths(last());
    for (Path path : paths(setting)) {
      if (!known.contains(path) && !Files.isDirectory(path)) {
        create(path);
      }
    }
    Files.writeString(record, setting);
  }

  private void create(Path path) throws IOException {
    if (!path.startsWith(home)) {
      MountPoints.requireMounted(Objects.requireNonNull(path.getParent()), home);
    }
    Files.createDirectory(path);
    if (!path.equals(home.resolve("data"))) {
      Files.createFile(path.resolve(MountPoints.PLAIN));
    }
  }

  /** Returns the directories that the node was last started with. */
  List<Path> paths() throws IOException {
    return paths(last());
  }

  private static List<Path> paths(String setting) {
    return Stream.of(setting.split(","))
        .filter(entry -> !entry.isEmpty())
        .map(entry -> Path.of(entry.replaceAll("^[^/=]*=|:\\d[^/:]*$", "")))
        .toList();
  }
}
