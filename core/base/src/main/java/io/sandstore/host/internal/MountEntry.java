package io.sandstore.host.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A line of the kernel's mount table. Reading it never accesses the mounted file system, which may
 * be dead or waiting for the cluster.
 *
 * @param device identifies the FUSE connection; its bind mounts have the same
 * @param root the directory of the file system that is mounted here
 * @param point where it is mounted
 */
public record MountEntry(
    long id, String device, String root, String point, List<String> options, String type) {
  private static final Pattern ESCAPE = Pattern.compile("\\\\[0-7]{3}");

  /** Returns the topmost mount on a directory. */
  public static Optional<MountEntry> at(Path directory) throws IOException {
    Path parent = directory.getParent();
    if (parent == null || !Files.isDirectory(parent)) {
      return Optional.empty();
    }
    return atRealPath(parent.toRealPath().resolve(directory.getFileName()).toString());
  }

  /** Like {@link #at}, for an absolute path without links. */
  public static Optional<MountEntry> atRealPath(String real) throws IOException {
    return all().stream().filter(mount -> mount.point.equals(real)).reduce((lower, upper) -> upper);
  }

  /** Returns the mounts of this process's namespace, each after those that it covers. */
  public static List<MountEntry> all() throws IOException {
    // Other mount points may have names that are not UTF-8.
    return new String(Files.readAllBytes(Path.of("/proc/self/mountinfo")), UTF_8)
        .lines()
        .map(line -> List.of(line.split(" ", -1)))
        .filter(fields -> fields.size() > 9)
        .map(MountEntry::parse)
        .toList();
  }

  private static MountEntry parse(List<String> fields) {
    // The kernel adds this suffix whenever it has dropped the directory entry from its cache.
    String root = unescape(fields.get(3)).replaceFirst("//deleted$", "");
    return new MountEntry(
        Long.parseLong(fields.getFirst()),
        fields.get(2),
        root,
        unescape(fields.get(4)),
        List.of(fields.get(5).split(",")),
        fields.get(fields.indexOf("-") + 1));
  }

  /** Decodes the octal escapes of blanks and other special characters. */
  public static String unescape(String field) {
    return ESCAPE
        .matcher(field)
        .replaceAll(octal -> Matcher.quoteReplacement(octal.group().translateEscapes()));
  }

  public boolean isSandstore() {
    return type.equals("fuse.sandstore");
  }
}
