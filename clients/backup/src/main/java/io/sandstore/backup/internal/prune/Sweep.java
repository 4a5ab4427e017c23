package io.sandstore.backup.internal.prune;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.PrunedPlace.Copy;
import io.sandstore.backup.internal.format.RepositoryLock;
import io.sandstore.backup.internal.format.UsedRanges;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.Parallel;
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
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Deletes unused packs and page files concurrently. It then shrinks partly used ones one at a time,
 * those with the least used data first, so that a full repository gains space for the next.
 */
public final class Sweep {

  /** A file is rewritten if that leaves at most this share of its size. */
  private static final double REMAINDER_MAX = 0.9;

  private final PrunedPlace place;
  private final UsedRanges used;
  private final RepositoryLock lock;
  private final boolean dryRun;
  private final boolean assumeIdle;
  private final RandomGenerator random;
  private final Parallel parallel;
  private final Consumer<String> warnings;

  /** The files of each name. A page file and its spare change under one claim. */
  private final Map<String, List<Stored>> files = new TreeMap<>();

  private final AtomicLong freedBytes = new AtomicLong();
  private final AtomicLong withheldBytes = new AtomicLong();
  private final boolean hasUnlockedFiles;
  private volatile boolean revoked;

  private record Stored(String file, List<Copy> copies) {
    long size() {
      return copies.stream().mapToLong(Copy::size).sum();
    }

    long remainderMax() {
      return (long) (REMAINDER_MAX * (double) size());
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
  public Sweep(
      PrunedPlace place,
      UsedRanges used,
      RepositoryLock lock,
      boolean dryRun,
      boolean assumeIdle,
      RandomGenerator random,
      Parallel parallel,
      Consumer<String> warnings)
      throws IOException {
    this.place = place;
    this.used = used;
    this.lock = lock;
    this.dryRun = dryRun;
    this.assumeIdle = assumeIdle;
    this.random = random;
    this.parallel = parallel;
    this.warnings = warnings;
    for (String folder : BackupFiles.INDEXED) {
      for (Map.Entry<String, List<Copy>> file : place.copies(folder).entrySet()) {
        if (BackupFiles.timeOf(file.getKey()).isPresent()) {
          files
              .computeIfAbsent(BackupFiles.nameOf(file.getKey()), _ -> new ArrayList<>())
              .add(new Stored(file.getKey(), file.getValue()));
        }
      }
    }
    this.hasUnlockedFiles = !files.keySet().stream().allMatch(RepositoryLock::wasLocked);
  }

  /** Writes a lock or claim, which an idle repository can do without. */
  public static void writeLock(IoTask write, boolean assumeIdle) throws IOException {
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

  public long freedBytes() {
    return freedBytes.get();
  }

  /** Returns the unused bytes that stay because a client without a lock may be reusing them. */
  public long withheldBytes() {
    return withheldBytes.get();
  }

  /** Returns false if it stopped because its lock was revoked. */
  public boolean run() throws IOException, InterruptedException {
    List<List<Change>> deletions = new ArrayList<>();
    List<List<Stored>> sparse = new ArrayList<>();
    for (List<Stored> group : files.values()) {
      if (group.stream().noneMatch(stored -> used.uses(stored.file))) {
        deletions.add(group.stream().map(stored -> new Change(stored, null)).toList());
      } else if (group.stream().anyMatch(this::isSparse)) {
        sparse.add(group.stream().filter(this::isSparse).toList());
      }
    }
    Parallel indexReads = parallel.atMost(BackupFiles.LARGE_READS_MAX);
    (hasUnlockedFiles ? indexReads : parallel).untilFailure(deletions, this::carryOut);
    sparse.sort(Comparator.comparingLong(group -> used.bytesIn(group.getFirst().file)));
    indexReads.inOrder(sparse, this::readIndexes, this::shrink);
    if (!dryRun && !revoked) {
      deleteMarkersOfMissingFiles();
    }
    return !revoked;
  }

  private boolean isSparse(Stored stored) {
    return used.bytesIn(stored.file) <= stored.remainderMax();
  }

  /** Returns the intact indexes by file. */
  private Map<String, BackupPack> readIndexes(List<Stored> group) throws IOException {
    Map<String, BackupPack> indexes = new TreeMap<>();
    for (Stored stored : group) {
      if (!revoked) {
        BackupFiles.tryPack(place, stored.file, stored.copies.getFirst().originalSize())
            .ifPresent(index -> indexes.put(stored.file, index));
      }
    }
    return indexes;
  }

  private void shrink(List<Stored> group, Map<String, BackupPack> indexes) throws IOException {
    if (revoked) {
      return;
    }
    List<Change> changes = new ArrayList<>();
    for (Stored stored : group) {
      try {
        plan(stored, indexes.get(stored.file)).ifPresent(changes::add);
      } catch (DamagedBackupException e) {
        skip(e);
      }
    }
    carryOut(changes);
  }

  /** Changes the files of one name, or counts the gain. Thread-safe for deletions. */
  private void carryOut(List<Change> changes) throws IOException {
    if (revoked || changes.isEmpty()) {
      return;
    }
    Stored first = changes.getFirst().stored;
    long gain = changes.stream().mapToLong(Change::gain).sum();
    if (!assumeIdle && hasUnlockedFiles && !isLabelled(first)) {
      withheldBytes.addAndGet(gain);
    } else if (dryRun) {
      freedBytes.addAndGet(gain);
    } else if (!apply(BackupFiles.nameOf(first.file), changes)) {
      revoked = true;
    }
  }

  /** The name is no proof: the first clients with locks wrote no label. */
  private boolean isLabelled(Stored stored) throws IOException {
    return RepositoryLock.wasLocked(stored.file)
        && BackupFiles.tryPack(place, stored.file, stored.copies.getFirst().originalSize())
            .filter(RepositoryLock::isLabelled)
            .isPresent();
  }

  private Optional<Change> plan(Stored stored, @Nullable BackupPack index) throws IOException {
    if (!used.uses(stored.file)) {
      return Optional.of(new Change(stored, null));
    }
    if (index == null) {
      throw new DamagedBackupException(stored.file, "has an unreadable index");
    }
    BackupPack remainder = used.usedPart(stored.file, index);
    if (PrunedPlace.dataBytes(remainder) != used.bytesIn(stored.file)) {
      throw new DamagedBackupException(stored.file, "has an index that omits used data");
    }
    return PrunedPlace.sizeOf(remainder) > stored.remainderMax()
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
        freedBytes.addAndGet(change.gain());
      }
    }
    lock.unclaim(name);
    return true;
  }

  private boolean writeCopy(String name, Stored stored, BackupPack remainder) throws IOException {
    try {
      place.putCopy(stored.file, stored.copies.getLast(), remainder, random, parallel);
      return true;
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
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
      markers.put(marker, BackupFiles.nameOf(marker));
    }
    Set<String> present = new HashSet<>();
    for (String folder : BackupFiles.INDEXED) {
      place.list(folder).keySet().forEach(file -> present.add(BackupFiles.nameOf(file)));
    }
    for (Map.Entry<String, String> marker : markers.entrySet()) {
      if (!present.contains(marker.getValue())) {
        place.delete(marker.getKey());
      }
    }
  }
}
