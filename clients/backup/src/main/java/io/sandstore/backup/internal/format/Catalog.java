package io.sandstore.backup.internal.format;

import static java.util.Objects.requireNonNull;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.EncryptedPlace;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The backups of a repository at one point in time. Each manifest is stored twice, because one
 * corrupt byte in a single copy would lose the whole backup. Backups of release 0.2.0 have no spare
 * copy.
 */
public final class Catalog {

  /** Bounds the stored size of the manifests that are read concurrently. */
  private static final long READ_AHEAD_BYTES = 8 << 20;

  private static final int CHOICES_MAX = 20;

  private record Loaded(Optional<Manifest> manifest, List<String> damage) {}

  private final BackupPlace place;
  private final NavigableMap<String, Long> spares;
  private final NavigableMap<String, Long> trees;
  private final NavigableSet<String> names = new TreeSet<>();

  public Catalog(BackupPlace place) throws IOException {
    this.place = place;
    // The reverse of the order of writing, so that a concurrent backup does not look incomplete.
    this.spares = BackupFiles.list(place, BackupFiles.SPARE_TREES);
    this.trees = BackupFiles.list(place, BackupFiles.TREES);
    spares.keySet().forEach(file -> names.add(BackupFiles.nameOf(file)));
    trees.keySet().forEach(file -> names.add(BackupFiles.nameOf(file)));
    if (names.isEmpty()) {
      EncryptedPlace.requireNoKeyNeeded(place);
    }
  }

  public static String fileOf(String name) {
    return BackupFiles.TREES + "/" + name;
  }

  private static String spareOf(String name) {
    return BackupFiles.spareOf(fileOf(name));
  }

  /** Stores both copies of a manifest, which completes the backup. */
  public static void add(BackupPlace place, String name, BackupTree tree) throws IOException {
    byte[] bytes = BackupFiles.end(tree);
    place.put(fileOf(name), bytes, bytes.length);
    place.put(spareOf(name), bytes, bytes.length);
  }

  /** Deletes a manifest. The spare goes first, since a backup without one is still intact. */
  public static void remove(BackupPlace place, String name) throws IOException {
    place.delete(spareOf(name));
    place.delete(fileOf(name));
  }

  /** Returns the names of the backups, oldest first. */
  public NavigableSet<String> names() {
    return names;
  }

  public void requireBackups() throws NoSuchFileException {
    if (names.isEmpty()) {
      throw new NoSuchFileException(
          "backup location",
          null,
          "contains no backups; check the path, or create one with 'sandstore backup'");
    }
  }

  /** Returns the latest backup whose name starts with a prefix. */
  private String latest(String prefix) throws NoSuchFileException {
    if (prefix.isEmpty()) {
      requireBackups();
    }
    String name = names.floor(prefix + Character.MAX_VALUE);
    if (name == null || !name.startsWith(prefix)) {
      throw new NoSuchFileException(prefix, null, "no such backup; see 'sandstore backup --list'");
    }
    return name;
  }

  /** Like {@link #choose(String, String, Predicate)}, without a target. */
  public String choose(String prefix) throws IOException {
    return choose(prefix, "", _ -> false);
  }

  /**
   * Returns the backup with a full name. Among those with a prefix, it returns the latest of the
   * target itself, preferably from its cluster, or else the latest of the only directory.
   *
   * @param isTarget selects the source whose entries would return to their own paths
   * @throws PosixException EINVAL, which lists the choices, if none is evident
   */
  public String choose(String prefix, String cluster, Predicate<List<String>> isTarget)
      throws IOException {
    if (names.contains(prefix)) {
      return prefix;
    }
    String latest = latest(prefix);
    Map<Manifest.Source, String> latestOfEach = new LinkedHashMap<>();
    List<String> unreadable = new ArrayList<>();
    for (String name : names.subSet(prefix, true, latest, true).reversed()) {
      Manifest.Source source = tryRead(name, _ -> {}).map(Manifest::source).orElse(null);
      if (source == null) {
        unreadable.add(name);
      } else if (source.cluster().equals(cluster) && isTarget.test(source.path())) {
        return orNewer(name, unreadable);
      } else {
        latestOfEach.putIfAbsent(source, name);
      }
    }
    List<Manifest.Source> ofTarget =
        latestOfEach.keySet().stream().filter(source -> isTarget.test(source.path())).toList();
    if (ofTarget.size() == 1) {
      return orNewer(requireNonNull(latestOfEach.get(ofTarget.getFirst())), unreadable);
    } else if (unreadable.contains(latest) || (latestOfEach.size() == 1 && unreadable.isEmpty())) {
      return latest;
    }
    List<String> choices = new ArrayList<>();
    latestOfEach.forEach(
        (source, name) ->
            choices.add(
                "%s (/%s of %s)"
                    .formatted(
                        name,
                        String.join("/", source.path()),
                        source.cluster().equals(cluster)
                            ? "this cluster"
                            : "cluster " + source.cluster())));
    unreadable.forEach(name -> choices.add(name + " (corrupt)"));
    throw new PosixException(
        Errno.EINVAL,
        "the repository has backups of several directories; pass one to --backup: "
            + String.join(", ", choices.subList(0, Math.min(choices.size(), CHOICES_MAX)))
            + (choices.size() > CHOICES_MAX ? ", ...; see 'sandstore backup --list'" : ""));
  }

  /** A newer backup that cannot be read may be of the same source, so the caller must report it. */
  private static String orNewer(String name, List<String> unreadable) {
    return unreadable.stream().filter(each -> each.compareTo(name) > 0).findFirst().orElse(name);
  }

  /**
   * Reads a manifest, from its spare copy if necessary.
   *
   * @param damage receives the defect of the first copy if the spare is tried
   * @throws DamagedBackupException if no copy is intact
   */
  public Manifest read(String name, Consumer<String> damage) throws IOException {
    BackupTree tree;
    try {
      tree = readCopy(trees, fileOf(name));
    } catch (DamagedBackupException e) {
      if (!spares.containsKey(spareOf(name))) {
        throw e;
      }
      damage.accept(String.valueOf(e.getMessage()));
      tree = readCopy(spares, spareOf(name));
    }
    return new Manifest(fileOf(name), tree);
  }

  /** Like {@link #read}, but returns nothing if no copy is intact. */
  public Optional<Manifest> tryRead(String name, Consumer<String> damage) throws IOException {
    try {
      return Optional.of(read(name, damage));
    } catch (DamagedBackupException e) {
      damage.accept(String.valueOf(e.getMessage()));
      return Optional.empty();
    }
  }

  /** Overlaps calls of {@link #tryRead}, and reports them in order on the caller's thread. */
  public void readEach(
      Iterable<String> backups,
      Parallel parallel,
      Consumer<String> damage,
      Parallel.Results<String, Optional<Manifest>> results)
      throws IOException, InterruptedException {
    long largest = trees.values().stream().mapToLong(Long::longValue).reduce(1, Math::max);
    parallel
        .atMost(READ_AHEAD_BYTES / largest)
        .inOrder(
            backups,
            name -> {
              List<String> defects = new ArrayList<>();
              return new Loaded(tryRead(name, defects::add), defects);
            },
            (name, loaded) -> {
              loaded.damage.forEach(damage);
              results.take(name, loaded.manifest);
            });
  }

  /** Verifies the spare copy of a manifest, if there is one. */
  public void checkSpare(String name, Consumer<String> damage) throws IOException {
    try {
      if (spares.containsKey(spareOf(name))) {
        readCopy(spares, spareOf(name));
      }
    } catch (DamagedBackupException e) {
      damage.accept(String.valueOf(e.getMessage()));
    }
  }

  private BackupTree readCopy(NavigableMap<String, Long> files, String file) throws IOException {
    Long size = files.get(file);
    if (size == null) {
      throw new DamagedBackupException(file, "is missing");
    }
    return BackupFiles.tree(place, file, size);
  }
}
