package io.sandstore.node.internal.disk;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The identity that a disk carries, in a text file of three lines. The id is in the file's name, so
 * one lookup shows that the same disk is still mounted.
 */
public record DiskLabel(String id, String node, String cluster) {

  private static final int VERSION = 1;
  private static final String PREFIX = "disk-";
  private static final int BYTES_MAX = 4096;
  private static final Pattern TEXT =
      Pattern.compile("sandstore disk (\\d{1,9})\n(?:node (.+)\ncluster (.+)\n)?(?s:.*)");

  /**
   * Returns the label in a directory of a disk, if it has one.
   *
   * @throws ForeignDiskException if it has several, or one that this release cannot read
   */
  public static Optional<DiskLabel> find(Disk disk, String directory) throws IOException {
    List<String> names = names(disk, directory);
    if (names.isEmpty()) {
      return Optional.empty();
    }
    if (names.size() > 1) {
      throw new ForeignDiskException("it has several labels: " + String.join(", ", names));
    }
    try (DiskFile file = disk.open(in(directory, names.getFirst()), false)) {
      byte[] bytes = new byte[(int) Math.min(file.size(), BYTES_MAX)];
      file.readFully(ByteBuffer.wrap(bytes), 0);
      Matcher text = TEXT.matcher(new String(bytes, StandardCharsets.UTF_8));
      if (text.matches() && Integer.parseInt(text.group(1)) != VERSION) {
        throw new ForeignDiskException(
            "its label has format version %s; this release reads version %d"
                .formatted(text.group(1), VERSION));
      }
      if (!text.matches() || text.group(2) == null) {
        throw new ForeignDiskException("its label " + names.getFirst() + " is corrupt");
      }
      return Optional.of(
          new DiskLabel(names.getFirst().substring(PREFIX.length()), text.group(2), text.group(3)));
    }
  }

  private static List<String> names(Disk disk, String directory) throws IOException {
    return disk.list(directory).stream()
        .filter(name -> name.matches(PREFIX + "[0-9a-f]{16}"))
        .toList();
  }

  private static String in(String directory, String name) {
    return directory.isEmpty() ? name : directory + "/" + name;
  }

  /** Gives a directory a new label, durably. Of two concurrent calls, at most one succeeds. */
  static DiskLabel create(Disk disk, String directory, Identity owner, RandomGenerator random)
      throws IOException {
    DiskLabel label =
        new DiskLabel(
            HexFormat.of().toHexDigits(random.nextLong()), owner.getName(), owner.getClusterId());
    String text =
        "sandstore disk %d\nnode %s\ncluster %s\n".formatted(VERSION, label.node, label.cluster);
    String temporary = in(directory, "." + PREFIX + label.id);
    try (DiskFile file = disk.open(temporary, true)) {
      file.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)), 0);
      file.force();
      disk.rename(temporary, label.file(directory));
    } catch (IOException e) {
      disk.delete(temporary);
      throw e;
    }
    if (names(disk, directory).size() > 1) {
      disk.delete(label.file(directory));
      throw new ForeignDiskException("it is also in use under another path, or by another node");
    }
    disk.forceDirectory(directory);
    return label;
  }

  /** Returns the path of the label's file. */
  String file(String directory) {
    return in(directory, PREFIX + id);
  }

  void requireOwner(Identity self) throws ForeignDiskException {
    if (!cluster.equals(self.getClusterId())) {
      throw new ForeignDiskException(
          "it belongs to cluster %s, not %s".formatted(cluster, self.getClusterId()));
    }
    if (!node.equals(self.getName())) {
      throw new ForeignDiskException(
          "it belongs to node '%s', not '%s'".formatted(node, self.getName()));
    }
  }
}
