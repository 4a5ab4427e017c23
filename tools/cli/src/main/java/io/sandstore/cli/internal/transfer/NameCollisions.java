package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.transfer.TreeTransfer.Item;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the files of a download that would overwrite each other, or a local file of another name.
 * Many disks ignore case, Unicode normalization or trailing dots. Names that look alike are only
 * candidates: the disk decides whether they collide. One instance serves one command.
 */
class NameCollisions {

  private static final Pattern IGNORABLE = Pattern.compile("\\p{Cf}|[. ]+$");

  /** Local paths that will be written, by directory and folded name. */
  private final Map<String, List<Path>> claimed = new HashMap<>();

  /** The source of each file that will be written. */
  private final Map<Path, String> sources = new HashMap<>();

  private final Map<Path, Set<String>> listings = new HashMap<>();
  private final List<String> skipped = new ArrayList<>();

  /**
   * Returns a plan without the items that collide and their contents. The first name wins.
   *
   * @param root the source in the cluster
   * @param named whether the user gave the target's own name, which is then not checked
   */
  TreeTransfer.Plan without(TreeTransfer.Plan plan, String root, Path target, boolean named)
      throws IOException {
    listings.clear();
    Set<String> dropped = new HashSet<>();
    List<Item> directories = new ArrayList<>();
    List<Item> files = new ArrayList<>();
    for (boolean directory : new boolean[] {true, false}) {
      for (Item item : directory ? plan.directories() : plan.files()) {
        String path = item.path();
        boolean keep = !dropped.contains(ClusterFiles.parent(path));
        if (keep && !(named && path.isEmpty())) {
          Path local = TreeTransfer.local(target, item).toAbsolutePath().normalize();
          keep = claim(ClusterFiles.join(root, path), local, directory);
        }
        if (keep) {
          (directory ? directories : files).add(item);
        } else {
          dropped.add(path);
        }
      }
    }
    long bytes = files.stream().filter(f -> !f.isLink()).mapToLong(Item::size).sum();
    return new TreeTransfer.Plan(directories, files, plan.skipped(), bytes);
  }

  /** Describes every item that was left out. */
  List<String> skipped() {
    return List.copyOf(skipped);
  }

  private boolean claim(String source, Path local, boolean directory) throws IOException {
    Path parent = local.getParent();
    if (parent == null) {
      return true;
    }
    List<Path> similar =
        claimed.computeIfAbsent(parent + "/" + fold(name(local)), _ -> new ArrayList<>(1));
    Optional<String> other = Optional.ofNullable(sources.get(local)).filter(s -> !s.equals(source));
    if (other.isEmpty()) {
      other = storedUnderAnotherName(parent, local);
    }
    for (Path earlier : similar) {
      if (other.isEmpty()
          && !earlier.equals(local)
          && isSameName(parent, name(earlier), name(local))) {
        other = Optional.of(earlier.toString());
      }
    }
    if (other.isPresent()) {
      skipped.add("%s (collides with %s)".formatted(source, other.get()));
      return false;
    }
    similar.add(local);
    if (!directory) {
      sources.put(local, source);
    }
    return true;
  }

  private Optional<String> storedUnderAnotherName(Path parent, Path local) throws IOException {
    if (!exists(local)) {
      return Optional.empty();
    }
    Set<String> names = listings.get(parent);
    if (names == null) {
      names = list(parent);
      listings.put(parent, names);
    }
    if (names.isEmpty() || names.contains(composed(name(local)))) {
      return Optional.empty();
    }
    String folded = fold(name(local));
    return Optional.of(
        names.stream()
            .filter(name -> fold(name).equals(folded))
            .findFirst()
            .map(name -> parent + "/" + name)
            .orElse("another file in " + parent));
  }

  /** Some disks list a name in another normalization than it was created with. */
  private static Set<String> list(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return new HashSet<>(entries.map(entry -> composed(name(entry))).toList());
    } catch (AccessDeniedException writeOnly) {
      return Set.of();
    }
  }

  boolean exists(Path path) {
    return Files.exists(path, LinkOption.NOFOLLOW_LINKS);
  }

  /** Tries two names in a scratch directory on the disk that will hold {@code directory}. */
  private boolean isSameName(Path directory, String one, String other) throws IOException {
    Set<String> listed = listings.getOrDefault(directory, Set.of());
    if (!composed(one).equals(composed(other))
        && listed.containsAll(List.of(composed(one), composed(other)))) {
      return false; // a trial would change the directory's time, and fail if it is read-only
    }
    Path existing = directory;
    while (!Files.isDirectory(existing) && existing.getParent() != null) {
      existing = existing.getParent();
    }
    Path scratch = Files.createTempDirectory(existing, ".sandstore-get-");
    try {
      Files.createFile(scratch.resolve(one));
      return exists(scratch.resolve(other));
    } finally {
      Files.deleteIfExists(scratch.resolve(one));
      Files.delete(scratch);
    }
  }

  private static String name(Path path) {
    return String.valueOf(path.getFileName());
  }

  private static String composed(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFC);
  }

  private static String fold(String name) {
    String cased = name.toLowerCase(Locale.ROOT).toUpperCase(Locale.ROOT);
    String decomposed = Normalizer.normalize(cased, Normalizer.Form.NFKD);
    return IGNORABLE.matcher(decomposed).replaceAll("");
  }
}
