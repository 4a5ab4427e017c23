package io.sandstore.backup.internal.write;

import static io.sandstore.backup.internal.ScratchTable.high;
import static io.sandstore.backup.internal.ScratchTable.pair;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Bounds;
import io.sandstore.backup.internal.format.RepositoryLock;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupFile;
import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the data of one cluster that a repository already has. A manifest records the lowest and
 * highest block ID of each pack, so an index is read only if it may have a wanted block.
 * Thread-safe.
 *
 * <p>A range of up to 2^n bytes is stored under its block, n, and its start divided by 2^n. A range
 * that contains a given one is then under one of two keys for each n.
 */
final class ReusableRanges implements AutoCloseable {

  // The values of a row.
  private static final int START_AND_LENGTH = 0;
  private static final int PACK_AND_OFFSET = 1;
  private static final int CRC = 2;

  /** Loading one range of an index takes about as long as copying this many bytes. */
  private static final int BYTES_PER_INDEXED_RANGE = 32;

  /** The cost of the indexes that are read before {@link #limitIndexReads} has an effect. */
  private static final long FREE_INDEX_BYTES = 1 << 20;

  private final BackupPlace place;
  private final String cluster;
  private final ScratchTable table = new ScratchTable(3);
  private final List<String> packNames = new ArrayList<>();
  private final Map<String, Integer> packNumbers = new HashMap<>();
  private final Map<String, BackupFile> packs = new TreeMap<>();
  private final Set<String> written = new HashSet<>();

  /** The packs whose index has not been read, by descending last block. */
  private final List<BackupFile> unread = new ArrayList<>();

  /** Bit n is set if the table has a range of that order. */
  private int orders;

  /** The bytes that were searched for in indexes, less the cost of the indexes that were read. */
  private long credit = Long.MAX_VALUE / 2;

  ReusableRanges(BackupPlace place, String cluster) {
    this.place = place;
    this.cluster = cluster;
  }

  /**
   * Adds the packs of the repository. Reads the indexes of those that are not known, such as those
   * of an interrupted backup, and skips a pack if that fails.
   *
   * @param present the size of each pack
   * @param known the files in a manifest of this cluster
   * @param suspect selects the packs to avoid, in addition to those that are known as suspect
   */
  synchronized void addPacks(
      Map<String, Long> present,
      List<BackupFile> known,
      Predicate<String> suspect,
      Parallel parallel)
      throws IOException, InterruptedException {
    for (BackupFile pack : known) {
      if (present.getOrDefault(pack.getName(), -1L) == pack.getSize()) {
        packs.put(pack.getName(), pack);
      }
    }
    unread.addAll(packs.values());
    unread.sort(Comparator.comparingLong(BackupFile::getLastBlock).reversed());
    Map<String, Long> unknown = new TreeMap<>(present);
    unknown.keySet().removeAll(packs.keySet());
    parallel
        .atMost(BackupFiles.LARGE_READS_MAX)
        .inOrder(
            unknown.entrySet(),
            pack -> BackupFiles.tryPack(place, pack.getKey(), pack.getValue()),
            (pack, index) -> addIndex(pack.getKey(), pack.getValue(), index.orElse(null)));
    packs.replaceAll(
        (name, pack) -> suspect.test(name) ? pack.toBuilder().setSuspect(true).build() : pack);
  }

  /**
   * Copies a few small ranges again rather than reading many indexes for them. Otherwise one moved
   * file could make an incremental backup load the location of every file.
   */
  synchronized void limitIndexReads() {
    credit = FREE_INDEX_BYTES;
  }

  private void readIndex(String pack, long size) throws IOException {
    addIndex(pack, size, BackupFiles.tryPack(place, pack, size).orElse(null));
  }

  private void addIndex(String pack, long size, @Nullable BackupPack index) throws IOException {
    if (index == null) {
      return; // Its blocks are copied again.
    }
    String label = index.getClusterId();
    boolean reusable =
        label.equals(cluster) || label.equals(RepositoryLock.packLabel(place, cluster));
    List<BackupBlock> own = reusable ? index.getBlocksList() : List.of();
    credit -= (long) BYTES_PER_INDEXED_RANGE * own.size();
    for (BackupBlock block : own) {
      if (Bounds.fits(block.getSourceOffset(), block.getLength(), Bounds.BLOCK_BYTES_MAX)) {
        add(StoredRange.of(pack, block));
      }
    }
    packs.putIfAbsent(pack, describe(pack, size, own));
  }

  private static BackupFile describe(String pack, long size, List<BackupBlock> blocks) {
    BackupFile.Builder file = BackupFile.newBuilder().setName(pack).setSize(size);
    LongSummaryStatistics ids =
        blocks.stream().mapToLong(b -> StoredRange.of(pack, b).block()).summaryStatistics();
    return blocks.isEmpty()
        ? file.build()
        : file.setFirstBlock(ids.getMin()).setLastBlock(ids.getMax()).build();
  }

  /** Records a pack that this backup has stored. */
  synchronized void addWrittenPack(String pack, long size, BackupPack index) {
    packs.put(pack, describe(pack, size, index.getBlocksList()));
  }

  /** Adds a range that this backup has copied. */
  synchronized void addWritten(StoredRange range) throws IOException {
    written.add(range.pack());
    add(range);
  }

  synchronized void add(StoredRange range) throws IOException {
    int order = order(range.length());
    if (find(range.block(), order, range.start() >> order).contains(range)) {
      return;
    }
    int pack = packNumbers.computeIfAbsent(range.pack(), _ -> packNames.size());
    if (pack == packNames.size()) {
      packNames.add(range.pack());
    }
    long row = table.add(range.block(), pair(order, range.start() >> order));
    table.set(row, START_AND_LENGTH, pair(range.start(), range.length()));
    table.set(row, PACK_AND_OFFSET, pair(pack, (int) range.offset()));
    table.set(row, CRC, range.crc());
    orders |= 1 << order;
  }

  private static int order(int length) {
    return Integer.SIZE - Integer.numberOfLeadingZeros(Math.max(1, length) - 1);
  }

  /** Returns true if this backup has copied the range, so that it needs no verification. */
  synchronized boolean isWritten(StoredRange range) {
    return written.contains(range.pack());
  }

  /** Returns true unless the range's pack is suspect, missing or unknown. */
  synchronized boolean isSound(StoredRange range) {
    BackupFile pack = packs.get(range.pack());
    return pack == null ? isWritten(range) : !pack.getSuspect();
  }

  /** Returns all known packs, for the manifest. */
  synchronized List<BackupFile> packs() {
    return List.copyOf(packs.values());
  }

  /**
   * Returns stored ranges that contain a range of a block, those of later packs first.
   *
   * @param exhaustive ignore {@link #limitIndexReads}
   */
  synchronized List<StoredRange> covering(long block, LiveBlock.Range range, boolean exhaustive)
      throws IOException {
    List<StoredRange> found = search(block, range);
    credit += found.isEmpty() ? range.length() : 0;
    int next = 0;
    while ((exhaustive || credit > 0)
        && found.stream().noneMatch(this::isSound)
        && next < unread.size()
        && unread.get(next).getLastBlock() >= block) {
      if (unread.get(next).getFirstBlock() > block) {
        next++;
      } else {
        BackupFile pack = unread.remove(next);
        readIndex(pack.getName(), pack.getSize());
        found = search(block, range);
      }
    }
    found.sort(Comparator.comparing(StoredRange::pack).reversed());
    return found;
  }

  private List<StoredRange> search(long block, LiveBlock.Range range) {
    List<StoredRange> found = new ArrayList<>();
    for (int order = order(range.length()); orders >> order != 0; order++) {
      if ((orders >> order & 1) != 0) {
        int cell = range.start() >> order;
        found.addAll(find(block, order, cell));
        found.addAll(cell == 0 ? List.of() : find(block, order, cell - 1));
      }
    }
    found.removeIf(s -> s.start() > range.start() || s.start() + s.length() < range.end());
    return found;
  }

  private List<StoredRange> find(long block, int order, int cell) {
    List<StoredRange> found = new ArrayList<>();
    for (long row = table.find(block, pair(order, cell));
        row != ScratchTable.NONE;
        row = table.next(row)) {
      long range = table.get(row, START_AND_LENGTH);
      long location = table.get(row, PACK_AND_OFFSET);
      found.add(
          new StoredRange(
              block,
              high(range),
              (int) range,
              packNames.get(high(location)),
              Integer.toUnsignedLong((int) location),
              (int) table.get(row, CRC)));
    }
    return found;
  }

  @Override
  public synchronized void close() {
    table.close();
  }
}
