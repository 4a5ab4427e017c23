package io.sandstore.backup.internal.format;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Presents pruned packs and page files under their original names, sizes and offsets, so that no
 * page or manifest has to change. Removed ranges read as zeros and are absent from the index.
 * Thread-safe.
 *
 * <p>The pruned copy of {@code F} is {@code pruned-F~GENERATION~ID~SIZE~INDEX_BYTES~v1}. It
 * consists of the index, the remaining ranges in the index's order, and the index again. If an
 * interrupted prune has left several copies of a file, the oldest is read.
 */
public final class PrunedPlace implements BackupPlace {

  private static final String PREFIX = "pruned-";
  private static final Pattern NAME =
      Pattern.compile(PREFIX + "(.+)~(\\d{9})~[0-9a-f]{8}~(\\d{1,10})~(\\d{1,9})~v\\d+");
  private static final String VERSION = "~v1";
  private static final int LAYOUTS_MAX = 64;

  /**
   * A stored version of a file.
   *
   * @param generation 0 for the original
   */
  public record Copy(String name, long size, int generation, long originalSize, int indexBytes) {}

  /** The original offset of each range and its offset in a copy. The last range is the index. */
  private static final class Layout {
    final long[] original;

    /** Has one more element, the end of the copy. */
    final long[] stored;

    Layout(Copy copy, BackupPack index) throws DamagedBackupException {
      int count = index.getBlocksCount();
      original = new long[count + 1];
      stored = new long[count + 2];
      stored[0] = copy.indexBytes;
      for (int i = 0; i < count; i++) {
        original[i] = Integer.toUnsignedLong(index.getBlocks(i).getOffset());
        stored[i + 1] = stored[i] + Integer.toUnsignedLong(index.getBlocks(i).getLength());
      }
      original[count] = copy.originalSize - copy.indexBytes;
      stored[count + 1] = stored[count] + copy.indexBytes;
      for (int i = 0; i < count; i++) {
        if (end(i) == original[i] || end(i) > original[i + 1]) {
          throw new DamagedBackupException(copy.name, "has empty or overlapping ranges");
        }
      }
    }

    long end(int range) {
      return original[range] + stored[range + 1] - stored[range];
    }

    /** Returns the last range that starts at or before an offset, or else the first. */
    int rangeAt(long offset) {
      int found = Arrays.binarySearch(original, offset);
      return found >= 0 ? found : Math.max(0, -found - 2);
    }

    /** Returns the place in the copy of the first remaining byte from an original offset on. */
    long position(long offset) {
      int range = rangeAt(offset);
      return stored[range] + Math.max(0, Math.min(offset, end(range)) - original[range]);
    }
  }

  private final BackupPlace place;
  private final Map<String, Copy> current = new ConcurrentHashMap<>();
  private final Set<String> failed = new HashSet<>();
  private final Set<String> damage = ConcurrentHashMap.newKeySet();
  private final LruMap<Copy, Layout> layouts = new LruMap<>(LAYOUTS_MAX);

  public PrunedPlace(BackupPlace place) {
    this.place = place;
  }

  /** Lists the copies of each file in one of {@link BackupFiles#INDEXED}, oldest first. */
  public synchronized NavigableMap<String, List<Copy>> copies(String folder) throws IOException {
    NavigableMap<String, List<Copy>> files = new TreeMap<>();
    // Originals first: a concurrent prune deletes one only after it has written the copy.
    for (Map.Entry<String, Long> file : place.list(folder).entrySet()) {
      Copy original = new Copy(file.getKey(), file.getValue(), 0, file.getValue(), 0);
      files.put(file.getKey(), new ArrayList<>(List.of(original)));
    }
    for (Map.Entry<String, Long> file : place.list(PREFIX + folder).entrySet()) {
      Matcher name = NAME.matcher(file.getKey());
      if (name.matches()) {
        Copy copy =
            new Copy(
                file.getKey(),
                file.getValue(),
                Integer.parseInt(name.group(2)),
                Long.parseLong(name.group(3)),
                Integer.parseInt(name.group(4)));
        files.computeIfAbsent(name.group(1), _ -> new ArrayList<>()).add(copy);
      }
    }
    files.forEach((name, copies) -> current.put(name, copies.getFirst()));
    return files;
  }

  /** Returns the size of a copy with the ranges of an index. */
  public static long sizeOf(BackupPack index) {
    return dataBytes(index) + 2L * (index.getSerializedSize() + BackupFiles.END_BYTES);
  }

  public static long dataBytes(BackupPack index) {
    return index.getBlocksList().stream().mapToLong(BackupBlock::getLength).sum();
  }

  /**
   * Stores a copy of a file that has only the ranges of an index.
   *
   * @throws DamagedBackupException if one of them is corrupt; nothing is stored then
   */
  public void putCopy(
      String file, Copy newest, BackupPack index, RandomGenerator random, Parallel parallel)
      throws IOException, InterruptedException {
    byte[] footer = BackupFiles.end(index);
    int generation = newest.generation + 1;
    String name =
        String.format(
            Locale.ROOT,
            "%s~%09d~%08x~%d~%d%s",
            PREFIX + file,
            generation,
            random.nextInt(),
            newest.originalSize,
            footer.length,
            VERSION);
    Copy copy = new Copy(name, sizeOf(index), generation, newest.originalSize, footer.length);
    Layout layout = new Layout(copy, index);
    ByteBuffer out = ByteBuffer.allocate(Math.toIntExact(copy.size)).put(footer);
    SuspectPacks reader = new SuspectPacks(this);
    List<StoredRange> ranges =
        index.getBlocksList().stream().map(block -> StoredRange.of(file, block)).toList();
    parallel
        .atMost(BackupFiles.LARGE_READS_MAX)
        .inOrder(
            SuspectPacks.spans(ranges),
            reader::readSpan,
            (span, intact) -> {
              for (StoredRange range : span) {
                byte[] bytes = intact.get(range);
                int at = (int) layout.position(range.offset());
                out.put(at, bytes == null ? reader.read(range) : bytes);
              }
            });
    out.put(out.capacity() - footer.length, footer);
    place.put(name, out.array(), out.capacity());
  }

  /** Returns the bytes that a listed file takes in the repository. */
  public long storedSize(String file) {
    Copy copy = current.get(file);
    return copy == null ? 0 : copy.size;
  }

  /** Returns the defects of first indexes, for which reads have used the second. */
  public List<String> damage() {
    return damage.stream().sorted().toList();
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    if (!BackupFiles.INDEXED.contains(folder)) {
      return place.list(folder);
    }
    NavigableMap<String, Long> sizes = new TreeMap<>();
    copies(folder).forEach((name, copies) -> sizes.put(name, copies.getFirst().originalSize));
    return sizes;
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    place.put(name, bytes, length);
  }

  @Override
  public boolean supportsDelete() {
    return place.supportsDelete();
  }

  /** Deletes one stored file, and none of its other copies. */
  @Override
  public void delete(String name) throws IOException {
    place.delete(name);
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    while (true) {
      Copy copy = current.get(name);
      try {
        return copy == null || copy.generation == 0
            ? place.read(name, offset, length)
            : readCopy(copy, offset, length);
      } catch (DamagedBackupException e) {
        if (!wasReplaced(name, copy == null ? name : copy.name)) {
          throw e;
        }
      }
    }
  }

  /** Lists the folder again, once for each copy that fails. */
  private synchronized boolean wasReplaced(String file, String tried) throws IOException {
    String folder = file.substring(0, file.indexOf('/'));
    if (BackupFiles.INDEXED.contains(folder) && failed.add(tried)) {
      copies(folder);
    }
    Copy copy = current.get(file);
    return copy != null && !copy.name.equals(tried);
  }

  private byte[] readCopy(Copy copy, long offset, int length) throws IOException {
    if (!Bounds.fits(offset, length, copy.originalSize)) {
      throw new DamagedBackupException(copy.name, "is truncated");
    }
    Layout layout = layout(copy);
    long end = offset + length;
    long start = layout.position(offset);
    byte[] stored = place.read(copy.name, start, (int) (layout.position(end) - start));
    if (stored.length == length) {
      return stored;
    }
    byte[] bytes = new byte[length];
    for (int range = layout.rangeAt(offset); range <= layout.rangeAt(end); range++) {
      long from = Math.max(offset, layout.original[range]);
      long to = Math.min(end, layout.end(range));
      if (from < to) {
        int at = (int) (layout.position(from) - start);
        System.arraycopy(stored, at, bytes, (int) (from - offset), (int) (to - from));
      }
    }
    return bytes;
  }

  private Layout layout(Copy copy) throws IOException {
    Optional<Layout> cached = layouts.get(copy);
    return cached.isPresent()
        ? cached.get()
        : layouts.getOrPut(copy, new Layout(copy, index(copy)));
  }

  /** Reads the first intact index of a pruned copy. */
  BackupPack index(Copy copy) throws IOException {
    if (!copy.name.endsWith(VERSION)) {
      throw new DamagedBackupException(copy.name, "is from a later release: its version is not 1");
    }
    try {
      return BackupFiles.pack(place, copy.name, copy.indexBytes);
    } catch (DamagedBackupException e) {
      BackupPack second = BackupFiles.pack(place, copy.name, copy.size);
      damage.add(String.valueOf(e.getMessage()));
      return second;
    }
  }
}
