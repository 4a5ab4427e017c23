package io.sandstore.backup;

import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The backups of a repository at one point in time. Each manifest is stored twice, because one
 * corrupt byte in a single copy would lose the whole backup. Backups of release 0.2.0 have no spare
 * copy.
 */
final class Catalog {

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
