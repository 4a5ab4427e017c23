package io.sandstore.backup.internal.format;

import static io.sandstore.backup.internal.ScratchTable.pair;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupFile;
import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** The pages and data that some backups refer to. A page that they share is read once. */
public final class UsedRanges implements AutoCloseable {

  private final PrunedPlace place;
  private final SuspectPacks pages;
  private final Parallel parallel;
  private final NavigableMap<String, List<PrunedPlace.Copy>> packs;
  private final ScratchTable ranges = new ScratchTable(0);
  private final Map<String, Integer> numbers = new HashMap<>();
  private final Map<String, Long> bytes = new HashMap<>();

  /** The ranges that remain in the pruned packs in {@link #indexed}. */
  private final ScratchTable remaining = new ScratchTable(0);

  private final Set<String> indexed = new HashSet<>();

  /** Lists the packs, so call it after listing the manifests. */
  public UsedRanges(PrunedPlace place, Parallel parallel) throws IOException {
    this.place = place;
    this.pages = new SuspectPacks(place);
    this.parallel = parallel.atMost(BackupFiles.LARGE_READS_MAX);
    this.packs = place.copies(BackupFiles.PACKS);
  }

  /**
   * Adds a backup, without reading its data.
   *
   * @throws DamagedBackupException if a page is unreadable or data is missing
   */
  public void add(Manifest manifest) throws IOException, InterruptedException {
    readIndexes(manifest);
    for (Manifest tree : manifest.trees()) {
      tree.walk(pages, true, new Marker(), this::mark);
    }
  }

  /** Overlaps the reads that {@link #isPresent} would make one by one. It reports any damage. */
  private void readIndexes(Manifest manifest) throws IOException, InterruptedException {
    Map<String, PrunedPlace.Copy> unread = new TreeMap<>();
    for (BackupFile file : manifest.tree().getFilesList()) {
      List<PrunedPlace.Copy> copies = packs.get(file.getName());
      if (copies != null
          && copies.getFirst().generation() > 0
          && !indexed.contains(file.getName())) {
        unread.put(file.getName(), copies.getFirst());
      }
    }
    parallel.inOrder(
        unread.entrySet(),
        pack -> tryIndex(pack.getValue()),
        (pack, index) -> {
          if (index.isPresent()) {
            addIndex(pack.getKey(), index.get());
          }
        });
  }

  private Optional<BackupPack> tryIndex(PrunedPlace.Copy copy) throws IOException {
    try {
      return Optional.of(place.index(copy));
    } catch (DamagedBackupException e) {
      return Optional.empty();
    }
  }

  private void addIndex(String pack, BackupPack index) throws IOException {
    indexed.add(pack);
    for (BackupBlock block : index.getBlocksList()) {
      StoredRange stored = StoredRange.of(pack, block);
      remaining.findOrAdd(location(stored), contents(stored));
    }
  }

  /** Returns the used bytes of a pack, a page file or a spare page file. */
  public long bytesIn(String file) {
    return bytes.getOrDefault(primary(file), 0L);
  }

  public boolean uses(String file) {
    return bytes.containsKey(primary(file));
  }

  /** Returns the index of a file without its unused ranges. */
  public BackupPack usedPart(String file, BackupPack index) {
    BackupPack.Builder used = index.toBuilder().clearBlocks();
    for (BackupBlock block : index.getBlocksList()) {
      if (contains(ranges, StoredRange.of(primary(file), block))) {
        used.addBlocks(block);
      }
    }
    return used.build();
  }

  private static String primary(String file) {
    return BackupFiles.isIn(BackupFiles.SPARE_PAGES, file)
        ? BackupFiles.PAGES + "/" + BackupFiles.nameOf(file)
        : file;
  }

  private long location(StoredRange range) {
    return pair(numbers.computeIfAbsent(range.pack(), _ -> numbers.size()), (int) range.offset());
  }

  /** The mask keeps the key of a malformed length from being negative. */
  private static long contents(StoredRange range) {
    return pair(range.length(), range.crc()) & Long.MAX_VALUE;
  }

  private boolean contains(ScratchTable table, StoredRange range) {
    return table.find(location(range), contents(range)) != ScratchTable.NONE;
  }

  /** Returns false if the range was marked before. */
  private boolean mark(StoredRange range) throws IOException {
    if (contains(ranges, range)) {
      return false;
    }
    ranges.add(location(range), contents(range));
    bytes.merge(range.pack(), (long) range.length(), Long::sum);
    return true;
  }

  private boolean isPresent(StoredRange range) throws IOException {
    List<PrunedPlace.Copy> copies = packs.get(range.pack());
    if (copies == null) {
      return false;
    }
    PrunedPlace.Copy copy = copies.getFirst();
    if (copy.generation() == 0) {
      return range.packEnd() <= copy.size();
    }
    if (!indexed.contains(range.pack())) {
      addIndex(range.pack(), place.index(copy));
    }
    return contains(remaining, range);
  }

  private final class Marker implements Manifest.Visitor<Boolean> {
    @Override
    public Boolean enter(Boolean parent, Entry directory) {
      return true;
    }

    @Override
    public void file(Boolean parent, Entry file) throws IOException {
      for (Entry.Piece piece : file.pieces()) {
        StoredRange range = piece.range();
        if (range != null && mark(range) && !isPresent(range)) {
          throw new DamagedBackupException(range.pack(), "is missing or incomplete");
        }
      }
    }

    @Override
    public void leave(Boolean directory, Entry entry) {}

    @Override
    public void damaged(Boolean directory, DamagedBackupException error) throws IOException {
      throw error;
    }
  }

  @Override
  public void close() {
    ranges.close();
    remaining.close();
  }
}
