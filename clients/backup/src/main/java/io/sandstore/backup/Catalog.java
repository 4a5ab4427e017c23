package io.sandstore.backup;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The backups of a repository at one point in time. Each manifest is stored twice, because one
 * corrupt byte in a single copy would lose the whole backup. Backups of release 0.2.0 have no spare
 * copy.
 */
final class Catalog {

  /** Bounds the stored size of the manifests that are read concurrently. */
  private static final long READ_AHEAD_BYTES = 8 << 20;

  private record Loaded(Optional<Manifest> manifest, List<String> damage) {}

  private final BackupPlace place;
  private final NavigableMap<String, Long> spares;
  private final NavigableMap<String, Long> trees;
  private final NavigableSet<String> names = new TreeSet<>();

  Catalog(BackupPlace place) throws IOException {
    this.place = place;
    // The reverse of the order of writing, so that a concurrent backup does not look incomplete.
    this.spares = BackupFiles.list(place, BackupFiles.SPARE_TREES);
    this.trees = BackupFiles.list(place, BackupFiles.TREES);
    spares.keySet().forEach(file -> names.add(nameOf(file)));
    trees.keySet().forEach(file -> names.add(nameOf(file)));
    if (names.isEmpty()) {
      EncryptedPlace.requireNoKeyNeeded(place);
    }
  }

  static String nameOf(String file) {
    return file.substring(file.indexOf('/') + 1);
  }

  static String fileOf(String name) {
    return BackupFiles.TREES + "/" + name;
  }

  private static String spareOf(String name) {
    return BackupFiles.spareOf(fileOf(name));
  }

  /** Stores both copies of a manifest, which completes the backup. */
  static void add(BackupPlace place, String name, BackupTree tree) throws IOException {
    byte[] bytes = BackupFiles.end(tree);
    place.put(fileOf(name), bytes, bytes.length);
    place.put(spareOf(name), bytes, bytes.length);
  }

  /** Deletes a manifest. The spare goes first, since a backup without one is still intact. */
  static void remove(BackupPlace place, String name) throws IOException {
    place.delete(spareOf(name));
    place.delete(fileOf(name));
  }

  /** Returns the names of the backups, oldest first. */
  NavigableSet<String> names() {
    return names;
  }

  void requireBackups() throws NoSuchFileException {
    if (names.isEmpty()) {
      throw new NoSuchFileException(
          "backup location",
          null,
          "contains no backups; check the path, or create one with 'sandstore backup'");
    }
  }

  /** Returns the latest backup whose name starts with a prefix. */
  String find(String prefix) throws NoSuchFileException {
    if (prefix.isEmpty()) {
      requireBackups();
    }
    String name = names.floor(prefix + Character.MAX_VALUE);
    if (name == null || !name.startsWith(prefix)) {
      throw new NoSuchFileException(prefix, null, "no such backup; see 'sandstore backup --list'");
    }
    return name;
  }

  /**
   * Like {@link #find}, for a restore that replaces files. If the repository has several sources,
   * only a full name selects a backup of another directory than the target.
   *
   * @param below the directory in the backup whose entries go into the target
   * @throws PosixException EINVAL if the choice is ambiguous
   */
  String findToOverwrite(String prefix, String cluster, String target, List<String> below)
      throws IOException {
    if (names.contains(prefix)) {
      return prefix;
    }
    String latest = find(prefix);
    Set<Manifest.Source> sources = new HashSet<>();
    Map<String, String> ofOtherClusters = new HashMap<>();
    for (String name : names.reversed()) {
      Manifest.Source source = tryRead(name, _ -> {}).map(Manifest::source).orElse(null);
      if (source == null) {
        if (name.startsWith(prefix) && ofOtherClusters.isEmpty()) {
          return name; // It may be the target's latest, so the caller must report it.
        }
        continue;
      }
      sources.add(source);
      List<String> original = new ArrayList<>(source.path());
      original.addAll(below);
      if (name.startsWith(prefix) && original.equals(TreePath.names(target))) {
        if (source.cluster().equals(cluster)) {
          return name;
        }
        ofOtherClusters.putIfAbsent(source.cluster(), name);
      }
    }
    if (ofOtherClusters.size() == 1) {
      return ofOtherClusters.values().iterator().next();
    }
    if (sources.size() == 1) {
      return latest;
    }
    throw new PosixException(
        Errno.EINVAL,
        ("cannot choose a backup to overwrite %s: the repository has backups of %d directories;"
                + " pass a full name from 'sandstore backup --list' to --backup")
            .formatted(target, sources.size()));
  }

  /**
   * Reads a manifest, from its spare copy if necessary.
   *
   * @param damage receives the defect of the first copy if the spare is tried
   * @throws DamagedBackupException if no copy is intact
   */
  Manifest read(String name, Consumer<String> damage) throws IOException {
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
  Optional<Manifest> tryRead(String name, Consumer<String> damage) throws IOException {
    try {
      return Optional.of(read(name, damage));
    } catch (DamagedBackupException e) {
      damage.accept(String.valueOf(e.getMessage()));
      return Optional.empty();
    }
  }

  /** Overlaps calls of {@link #tryRead}, and reports them in order on the caller's thread. */
  void readEach(
      Iterable<String> backups,
      int parallel,
      Consumer<String> damage,
      Parallel.Results<String, Optional<Manifest>> results)
      throws IOException, InterruptedException {
    long largest = trees.values().stream().mapToLong(Long::longValue).reduce(1, Math::max);
    Parallel.inOrder(
        Math.clamp(READ_AHEAD_BYTES / largest, 1, parallel),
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
  void checkSpare(String name, Consumer<String> damage) throws IOException {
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
