package io.sandstore.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The packs in which a check, a restore or a backup found corrupt data. The repository has a marker
 * file for each, and backups verify whatever they reuse from a marked pack. Thread-safe.
 */
final class SuspectPacks {

  private static final byte[] MARKER =
      "The pack of this name had corrupt data. Backups verify it before reuse.\n".getBytes(UTF_8);

  private final BackupPlace place;
  private final Set<String> found = ConcurrentHashMap.newKeySet();

  SuspectPacks(BackupPlace place) {
    this.place = place;
  }

  /** Returns the names of the packs that are marked in the repository. */
  Set<String> marked() throws IOException {
    Set<String> packs = new HashSet<>();
    for (String marker : BackupFiles.list(place, BackupFiles.SUSPECT_PACKS).keySet()) {
      packs.add(BackupFiles.PACKS + "/" + Catalog.nameOf(marker));
    }
    return packs;
  }

  /** Reads and verifies a range. Records a corrupt or missing pack for {@link #markFound}. */
  byte[] read(StoredRange range) throws IOException {
    try {
      byte[] bytes = place.read(range.pack(), range.offset(), range.length());
      if (BackupFiles.crc(bytes, 0, range.length()) != range.crc()) {
        throw new DamagedBackupException(
            range.pack(), "checksum mismatch at offset " + range.offset());
      }
      return bytes;
    } catch (DamagedBackupException e) {
      found.add(range.pack());
      throw e;
    }
  }

  /**
   * Marks the packs that {@link #read} found corrupt.
   *
   * @param failure receives a message if the repository is not writable
   */
  void markFound(Consumer<String> failure) {
    if (found.isEmpty()) {
      return;
    }
    try {
      Set<String> marked = marked();
      for (String pack : found.stream().sorted().toList()) {
        if (!marked.contains(pack)) {
          place.put(BackupFiles.SUSPECT_PACKS + "/" + Catalog.nameOf(pack), MARKER, MARKER.length);
        }
      }
    } catch (IOException e) {
      failure.accept(
          "cannot mark the corrupt packs (%s); run the next backup with --verify"
              .formatted(e.getMessage()));
    }
  }
}
