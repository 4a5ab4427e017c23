package io.sandstore.trees.copy;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.util.Objects.requireNonNull;

import io.sandstore.tree.internal.ClusterPaths;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the entries of a download that would overwrite each other, or a local file of another name.
 * Many disks ignore case, Unicode normalization or trailing dots. Sorting brings names together
 * that look alike, and the disk decides whether they collide. One instance serves one source.
 */
class NameCollisions implements Closeable {
  private static final Pattern IGNORABLE = Pattern.compile("\\p{Cf}|[. ]+$");

  /** Where a name exists. Among names that collide, the first in this order wins. */
  enum Origin {
    KEPT,
    TO_DELETE,
    /** Stays because of an exclude pattern. */
    PARTLY_DELETED,
    NEW_DIRECTORY,
    NEW_FILE,
    /** In a new directory, whose path may lead to another one until that is deleted. */
    INSIDE_NEW
  }

  /** A top that is not among so many entries of its directory needs its own search. */
  private static final int STORED_MAX = 100_000;

  private static final Origin[] ORIGINS = Origin.values();

  private record Name(Origin origin, Path local) {
    boolean isNew() {
      return origin.compareTo(Origin.NEW_DIRECTORY) >= 0;
    }
  }

  private final CopyStep.Root root;
  private final CopyPlan plan;
  private final EntryFailures failures;

  /** Each is a directory, a folded name, NUL, an origin and the name. */
  private final SortedNames keys = new SortedNames(16 << 20);

  private boolean anyNew;

  NameCollisions(CopyStep.Root root, CopyPlan plan, EntryFailures failures) {
    this.root = root;
    this.plan = plan;
    this.failures = failures;
  }

  void add(String path, Origin origin) throws IOException {
    String name = ClusterPaths.name(path);
    keys.add(
        ClusterPaths.prefix(path) + fold(name) + '\0' + (char) ('0' + origin.ordinal()) + name);
    anyNew |= origin.compareTo(Origin.NEW_DIRECTORY) >= 0;
  }

  /** Drops the colliding entries from the plan. */
  void resolve() throws IOException {
    if (!anyNew) {
      return;
    }
    boolean targetExists = exists(LocalSource.path(root.to()));
    Spool.Cursor<String> sorted = keys.sorted();
    List<Name> similar = new ArrayList<>();
    String previous = "";
    for (String key = sorted.next(); key != null; key = sorted.next()) {
      int split = key.indexOf('\0') + 1;
      if (!key.regionMatches(0, previous, 0, split)) {
        similar.clear();
      }
      previous = key;
      String path = ClusterPaths.prefix(key) + key.substring(split + 1);
      Name name =
          new Name(
              ORIGINS[key.charAt(split) - '0'],
              LocalSource.path(ClusterPaths.join(root.to(), path)));
      Optional<String> other =
          name.isNew()
              ? rival(path, name.local, similar, targetExists && name.origin != Origin.INSIDE_NEW)
              : Optional.empty();
      if (other.isPresent()) {
        drop(path, other.get());
      } else {
        similar.add(name);
      }
    }
  }

  /**
   * Checks the top, whose directory has not been listed. Returns false if it collides.
   *
   * @param stored the paths in that directory. The first existing top fills it for the later ones
   */
  boolean admitsTop(Set<Path> stored) throws IOException {
    Path local = LocalSource.path(root.to()).toAbsolutePath();
    if (!exists(local)) {
      return true;
    }
    if (stored.isEmpty()) {
      try (Stream<Path> entries = Files.list(requireNonNull(local.getParent()))) {
        entries.limit(STORED_MAX).forEach(stored::add);
      } catch (AccessDeniedException writeOnly) {
        return true;
      } catch (UncheckedIOException e) {
        throw requireNonNull(e.getCause());
      }
    }
    Optional<String> other = stored.contains(local) ? Optional.empty() : storedName(local);
    other.ifPresent(name -> drop("", name));
    return other.isEmpty();
  }

  void drop(String path, String other) {
    failures.add(
        new NotCopiedException(
            "%s (collides with %s)".formatted(ClusterPaths.join(root.from(), path), other),
            "skipped: the target disk cannot hold both names"));
    plan.dropped.add(ClusterPaths.join(root.to(), path));
  }

  private Optional<String> rival(String path, Path local, List<Name> similar, boolean targetExists)
      throws IOException {
    for (Name other : similar) {
      if (other.isNew()
          ? isSameName(other.local, local)
          : other.origin == Origin.KEPT && exists(local)) {
        return Optional.of(other.local.toString());
      }
    }
    if (!targetExists || !exists(local)) {
      return Optional.empty();
    }
    String directory = ClusterPaths.prefix(ClusterPaths.join(root.to(), path));
    List<Name> deleted =
        similar.stream().filter(other -> other.origin == Origin.TO_DELETE).toList();
    deleted.forEach(other -> plan.removedFirst.add(directory + name(other.local)));
    if (!deleted.isEmpty()) {
      return Optional.empty();
    }
    // The stored entry stays, and so must its contents: nothing replaces them, or this copy does.
    Optional<String> stored = storedName(local);
    similar.stream()
        .filter(other -> other.origin == Origin.PARTLY_DELETED)
        .forEach(other -> plan.dropped.add(directory + name(other.local)));
    return stored;
  }

  /** Returns the other name under which an existing path is stored. Normalization may differ. */
  private static Optional<String> storedName(Path local) throws IOException {
    Path parent = requireNonNull(local.toAbsolutePath().getParent());
    String composed = composed(local);
    String folded = fold(composed);
    String other = "another file in " + parent;
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(parent)) {
      for (Path entry : entries) {
        if (composed(entry).equals(composed)) {
          return Optional.empty();
        } else if (fold(name(entry)).equals(folded)) {
          other = entry.toString();
        }
      }
    } catch (AccessDeniedException writeOnly) {
      return Optional.empty();
    }
    return Optional.of(other);
  }

  boolean exists(Path path) {
    return Files.exists(path, NOFOLLOW_LINKS);
  }

  /** Tries two names in a scratch directory on the disk that will hold them. */
  private boolean isSameName(Path first, Path second) throws IOException {
    Path existing = requireNonNull(first.toAbsolutePath().getParent());
    while (!Files.isDirectory(existing) && existing.getParent() != null) {
      existing = existing.getParent();
    }
    Path scratch = Files.createTempDirectory(existing, ".sandstore-get-");
    try {
      Files.createFile(scratch.resolve(name(first)));
      return exists(scratch.resolve(name(second)));
    } finally {
      Files.deleteIfExists(scratch.resolve(name(first)));
      Files.delete(scratch);
    }
  }

  private static String name(Path path) {
    return String.valueOf(path.getFileName());
  }

  private static String composed(Path path) {
    return Normalizer.normalize(name(path), Normalizer.Form.NFC);
  }

  static String fold(String name) {
    boolean plain = !name.endsWith(".") && !name.endsWith(" ");
    for (int i = 0; plain && i < name.length(); i++) {
      plain = name.charAt(i) < 128;
    }
    if (plain) {
      return name.toUpperCase(Locale.ROOT);
    }
    String cased = name.toLowerCase(Locale.ROOT).toUpperCase(Locale.ROOT);
    String decomposed = Normalizer.normalize(cased, Normalizer.Form.NFKD);
    return IGNORABLE.matcher(decomposed).replaceAll("").replace('/', '_');
  }

  @Override
  public void close() throws IOException {
    keys.close();
  }
}
