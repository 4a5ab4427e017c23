package io.sandstore.backup;

import io.sandstore.backup.PrunedPlace.Copy;
import io.sandstore.client.internal.Attempts;
import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Deletes unused packs and page files, and shrinks partly used ones. It works on one file at a
 * time, those with the least used data first, so that a full repository gains space for the next.
 */
final class Sweep {

  /** A file is rewritten if that leaves at most this share of its size. */
  private static final double REMAINDER_MAX = 0.9;

  private final PrunedPlace place;
  private final UsedRanges used;
  private final RepositoryLock lock;
  private final boolean dryRun;
  private final boolean assumeIdle;
  private final RandomGenerator random;
  private final Consumer<String> warnings;

  /** The files of each name. A page file and its spare change under one claim. */
  private final Map<String, List<Stored>> files = new TreeMap<>();

  private long freedBytes;
  private long withheldBytes;

  private record Stored(String file, List<Copy> copies) {
    long size() {
      return copies.stream().mapToLong(Copy::size).sum();
    }
  }

  /**
   * A file to delete or shrink.
   *
   * @param remainder null if it is deleted
   */
  private record Change(Stored stored, @Nullable BackupPack remainder) {
    long gain() {
      return stored.size() - (remainder == null ? 0 : PrunedPlace.sizeOf(remainder));
    }
  }

  /** Lists the files. Later ones, and those that no backup has named, are left alone. */
  Sweep(
      PrunedPlace place,
      UsedRanges used,
      RepositoryLock lock,
      Set<Prune.Option> options,
      RandomGenerator random,
      Consumer<String> warnings)
      throws IOException {
    this.place = place;
    this.used = used;
    this.lock = lock;
    this.dryRun = options.contains(Prune.Option.DRY_RUN);
    this.assumeIdle = options.contains(Prune.Option.ASSUME_IDLE);
    this.random = random;
    this.warnings = warnings;
    for (String folder : BackupFiles.INDEXED) {
      for (Map.Entry<String, List<Copy>> file : place.copies(folder).entrySet()) {
        if (BackupFiles.timeOf(file.getKey()).isPresent()) {
          files
              .computeIfAbsent(Catalog.nameOf(file.getKey()), _ -> new ArrayList<>())
              .add(new Stored(file.getKey(), file.getValue()));
        }
      }
    }
  }

  /** Writes a lock or claim, which an idle repository can do without. */
  static void writeLock(Attempts.Task write, boolean assumeIdle) throws IOException {
    try {
      write.run();
    } catch (IOException e) {
      if (!assumeIdle) {
        throw new IOException(
            "cannot lock the repository (%s); if it is full, stop all backups and use --assume-idle"
                .formatted(e.getMessage()),
            e);
      }
    }
  }

  long freedBytes() {
    return freedBytes;
  }

  /** Returns the unused bytes that stay because a client without a lock may be reusing them. */
  long withheldBytes() {
    return withheldBytes;
  }

  /** Returns false if it stopped because its lock was revoked. */
  boolean run() throws IOException {
    List<List<Stored>> groups = new ArrayList<>(files.values());
    groups.sort(Comparator.comparingLong(group -> used.bytesIn(group.getFirst().file)));
    for (List<Stored> group : groups) {
      List<Change> changes = new ArrayList<>();
      for (Stored stored : group) {
        try {
          plan(stored).ifPresent(changes::add);
        } catch (DamagedBackupException e) {
          skip(e);
        }
      }
      if (!assumeIdle && !RepositoryLock.wasLocked(group.getFirst().file)) {
        withheldBytes += changes.stream().mapToLong(Change::gain).sum();
      } else if (dryRun) {
        freedBytes += changes.stream().mapToLong(Change::gain).sum();
      } else if (!changes.isEmpty() && !apply(Catalog.nameOf(group.getFirst().file), changes)) {
        return false;
      }
    }
    if (!dryRun) {
      deleteMarkersOfMissingFiles();
    }
    return true;
  }

  private Optional<Change> plan(Stored stored) throws IOException {
    if (!used.uses(stored.file)) {
      return Optional.of(new Change(stored, null));
    }
    double limit = REMAINDER_MAX * (double) stored.size();
    if (used.bytesIn(stored.file) > limit) {
      return Optional.empty();
    }
    long size = stored.copies.getFirst().originalSize();
    BackupPack remainder = used.usedPart(stored.file, BackupFiles.pack(place, stored.file, size));
    if (PrunedPlace.dataBytes(remainder) != used.bytesIn(stored.file)) {
      throw new DamagedBackupException(stored.file, "has an index that omits used data");
    }
    return PrunedPlace.sizeOf(remainder) > limit
        ? Optional.empty()
        : Optional.of(new Change(stored, remainder));
  }

  /** The claim stays after a failed deletion, which may still take effect. */
  private boolean apply(String name, List<Change> changes) throws IOException {
    writeLock(() -> lock.claim(name), assumeIdle);
    if (lock.isRevoked()) {
      lock.unclaim(name);
      return false;
    }
    for (Change change : changes) {
      BackupPack remainder = change.remainder;
      if (remainder == null || writeCopy(name, change.stored, remainder)) {
        // Readers use the oldest copy, so it goes last.
        for (Copy copy : change.stored.copies.reversed()) {
          place.delete(copy.name());
        }
        freedBytes += change.gain();
      }
    }
    lock.unclaim(name);
    return true;
  }

  private boolean writeCopy(String name, Stored stored, BackupPack remainder) throws IOException {
    try {
      place.putCopy(stored.file, stored.copies.getLast(), remainder, random);
      return true;
    } catch (DamagedBackupException e) {
      skip(e);
      return false;
    } catch (IOException e) {
      lock.unclaim(name);
      throw new IOException(
          "cannot shrink %s (%s); if the repository is full, free %d bytes or keep fewer backups"
              .formatted(stored.file, e.getMessage(), PrunedPlace.sizeOf(remainder)),
          e);
    }
  }

  private void skip(DamagedBackupException error) {
    warnings.accept(error.getMessage() + "; left it unchanged: run 'sandstore backup --check'");
  }

  private void deleteMarkersOfMissingFiles() throws IOException {
    Map<String, String> markers = new TreeMap<>(RepositoryLock.claims(place));
    for (String marker : BackupFiles.list(place, BackupFiles.SUSPECT_PACKS).keySet()) {
      markers.put(marker, Catalog.nameOf(marker));
    }
    Set<String> present = new HashSet<>();
    for (String folder : BackupFiles.INDEXED) {
      place.list(folder).keySet().forEach(file -> present.add(Catalog.nameOf(file)));
    }
    for (Map.Entry<String, String> marker : markers.entrySet()) {
      if (!present.contains(marker.getValue())) {
        place.delete(marker.getKey());
      }
    }
  }
}
