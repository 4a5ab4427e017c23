package io.sandstore.backup.internal.prune;

import static io.sandstore.backup.internal.ScratchTable.pair;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Bounds;
import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.PathSample;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.RepositoryLock;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.Snapshots;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupFile;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One verification of a repository. It reads every pack and page file, and then walks each backup.
 * A subtree that several backups share is walked once.
 */
public final class RepositoryCheck implements AutoCloseable {

  /** The number of incomplete files that are named for each backup. */
  private static final int NAMES_MAX = 20;

  private static final long UNKNOWN = 0;
  private static final long INTACT = 1;
  private static final long CORRUPT = 2;

  /**
   * The result of a verification.
   *
   * @param bytes the total size of the packs
   */
  public record Result(int backups, int restorable, int packs, long bytes, List<String> problems) {}

  private final PrunedPlace place;
  private final SuspectPacks suspects;
  private final Set<String> problems = new LinkedHashSet<>();
  private final NavigableMap<String, Long> files = new TreeMap<>();
  private final Map<String, Integer> fileNumbers = new HashMap<>();
  private final Set<String> reportedFiles = new HashSet<>();
  private final Set<String> claimed = new HashSet<>();

  /**
   * The state of each range of a pack. For a directory's top page, that of the whole subtree, and
   * the last walk that reached it.
   */
  private final ScratchTable states = new ScratchTable(2);

  private long walks;

  public RepositoryCheck(BackupPlace place) {
    this.place = new PrunedPlace(place);
    this.suspects = new SuspectPacks(this.place);
  }

  public Result run(Progress progress) throws IOException, InterruptedException {
    // A concurrent backup writes its manifest last, so list the manifests first.
    Catalog catalog = new Catalog(place);
    catalog.requireBackups();
    claimed.addAll(RepositoryLock.claimed(place));
    NavigableMap<String, Long> packs = BackupFiles.list(place, BackupFiles.PACKS);
    files.putAll(packs);
    files.putAll(BackupFiles.list(place, BackupFiles.PAGES));
    files.putAll(BackupFiles.list(place, BackupFiles.SPARE_PAGES));
    progress.begins(total(files), files.size());
    for (Map.Entry<String, Long> file : files.entrySet()) {
      checkFile(file.getKey(), file.getValue());
      progress.bytes(place.storedSize(file.getKey()));
      progress.file();
    }

    int restorable = 0;
    for (String name : catalog.names()) {
      Optional<Manifest> manifest = catalog.tryRead(name, problems::add);
      catalog.checkSpare(name, problems::add);
      if (manifest.isPresent() && checkBackup(name, manifest.get())) {
        restorable++;
      }
    }
    problems.addAll(place.damage());
    suspects.markFound(problems::add);
    return new Result(
        catalog.names().size(), restorable, packs.size(), total(packs), List.copyOf(problems));
  }

  private long total(Map<String, Long> sizes) {
    return sizes.keySet().stream().mapToLong(place::storedSize).sum();
  }

  private void checkFile(String file, long size) throws IOException {
    List<BackupBlock> index;
    try {
      index = BackupFiles.pack(place, file, size).getBlocksList();
    } catch (DamagedBackupException e) {
      problems.add(String.valueOf(e.getMessage())); // Backups locate their data without the index.
      return;
    }
    boolean pack = BackupFiles.isIn(BackupFiles.PACKS, file);
    List<StoredRange> ranges =
        index.stream()
            .map(block -> StoredRange.of(file, block))
            .filter(range -> Bounds.fits(range.offset(), range.length(), size))
            .toList();
    int failed = index.size() - ranges.size();
    for (List<StoredRange> span : SuspectPacks.spans(ranges)) {
      Set<StoredRange> verified = suspects.readSpan(span).keySet();
      for (StoredRange range : span) {
        boolean intact = verified.contains(range) || verify(range);
        failed += intact ? 0 : 1;
        if (pack) {
          states.set(row(range), 0, intact ? INTACT : CORRUPT);
        }
      }
    }
    if (failed > 0) {
      String unit = pack ? "blocks" : "pages";
      report(file, "%d of %d %s are corrupt".formatted(failed, index.size(), unit));
    }
  }

  private boolean verify(StoredRange range) throws IOException {
    try {
      suspects.read(range);
      return true;
    } catch (DamagedBackupException e) {
      return false;
    }
  }

  private long row(StoredRange range) throws IOException {
    int file = fileNumbers.computeIfAbsent(range.pack(), _ -> fileNumbers.size());
    return states.findOrAdd(pair(file, (int) range.offset()), pair(range.length(), range.crc()));
  }

  private void report(String file, String problem) {
    if (reportedFiles.add(file)) {
      problems.add(file + ": " + problem);
    }
  }

  private boolean isIntact(@Nullable StoredRange range) throws IOException {
    if (range == null) {
      return false;
    }
    if (!files.containsKey(range.pack())) {
      report(range.pack(), "is missing");
      return false;
    }
    long row = row(range);
    if (states.get(row, 0) == UNKNOWN) {
      states.set(row, 0, verify(range) ? INTACT : CORRUPT);
    }
    if (states.get(row, 0) == CORRUPT) {
      report(range.pack(), "has corrupt blocks");
    }
    return states.get(row, 0) == INTACT;
  }

  /** Returns true if the backup can be restored completely. */
  private boolean checkBackup(String name, Manifest manifest)
      throws IOException, InterruptedException {
    for (BackupFile file : manifest.tree().getFilesList()) {
      // Pruning deletes both copies of an unused file. The walk reports the loss of a used one.
      String first = file.getName();
      String spare = BackupFiles.spareOf(first);
      if (BackupFiles.isIn(BackupFiles.PAGES, first)
          && files.containsKey(first) != files.containsKey(spare)
          && !claimed.contains(BackupFiles.nameOf(first))) {
        report(files.containsKey(first) ? spare : first, "is missing");
      }
    }
    walks++;
    Walk walk = new Walk();
    manifest.walk(suspects, new Directory(new TreePath("/"), 0), walk);
    for (Manifest.Snapshot snapshot : manifest.snapshots()) {
      walks++;
      var path = new TreePath(Snapshots.path(snapshot.record().getSourcePath(), snapshot.name()));
      manifest
          .treeOf(snapshot.root())
          .walk(suspects, new Directory(path, walk.incomplete.count()), walk);
    }
    if (walk.incomplete.count() > 0) {
      problems.add(
          "%s: incomplete files: %s"
              .formatted(Catalog.fileOf(name), String.join(", ", walk.incomplete.toList())));
    }
    return walk.incomplete.count() == 0;
  }

  /**
   * @param incompleteBefore the number of incomplete files when the walk entered it
   */
  private record Directory(TreePath path, long incompleteBefore) {}

  private final class Walk implements Manifest.Visitor<Directory> {
    final PathSample incomplete = new PathSample(NAMES_MAX);

    @Override
    public @Nullable Directory enter(Directory parent, Entry directory) throws IOException {
      StoredRange page = directory.contents();
      if (page != null) {
        long row = row(page);
        // A subtree that repeats within one tree is entered, so that the walk rejects it.
        boolean repeated = states.get(row, 1) == walks;
        states.set(row, 1, walks);
        if (!repeated && states.get(row, 0) == INTACT) {
          return null;
        }
      }
      return new Directory(parent.path.resolve(directory.name()), incomplete.count());
    }

    @Override
    public void file(Directory parent, Entry file) throws IOException {
      boolean intact = true;
      for (Entry.Piece piece : file.pieces()) {
        intact &= isIntact(piece.range());
      }
      if (!intact) {
        incomplete.add(parent.path.resolve(file.name()));
      }
    }

    @Override
    public void leave(Directory directory, Entry entry) throws IOException {
      StoredRange page = entry.contents();
      if (page != null && incomplete.count() == directory.incompleteBefore) {
        states.set(row(page), 0, INTACT);
      }
    }

    @Override
    public void damaged(Directory directory, DamagedBackupException error) {
      if (incomplete.count() < NAMES_MAX) {
        problems.add(String.valueOf(error.getMessage()));
      }
      incomplete.add(directory.path.resolve("*"));
    }
  }

  @Override
  public void close() {
    states.close();
  }
}
