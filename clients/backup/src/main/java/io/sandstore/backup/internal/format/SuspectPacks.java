package io.sandstore.backup.internal.format;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.wire.BackupFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Reads packs and page files, and tracks those with corrupt data. The repository has a marker file
 * for each. A backup uses a marked file only for data that the cluster has lost. Thread-safe.
 */
public final class SuspectPacks {

  private static final byte[] MARKER =
      "The pack or page file of this name had corrupt data.\n".getBytes(UTF_8);

  /** Reading this many unwanted bytes costs less than another request. */
  private static final int GAP_BYTES_MAX = 16 << 10;

  private static final int SPAN_BYTES_MAX = 1 << 20;

  private static final Comparator<StoredRange> BY_LOCATION =
      Comparator.comparing(StoredRange::pack).thenComparingLong(StoredRange::offset);

  private final BackupPlace place;
  private final PageChunks pages;
  private final Set<String> found = ConcurrentHashMap.newKeySet();

  public SuspectPacks(BackupPlace place) {
    this.place = place;
    this.pages = new PageChunks(place);
  }

  /** Returns the names, without a folder, of the files that are marked in the repository. */
  public Set<String> marked() throws IOException {
    Set<String> packs = new HashSet<>();
    for (String marker : BackupFiles.list(place, BackupFiles.SUSPECT_PACKS).keySet()) {
      packs.add(BackupFiles.nameOf(marker));
    }
    return packs;
  }

  /** Reads and verifies a range. Records a corrupt or missing pack for {@link #markFound}. */
  public byte[] read(StoredRange range) throws IOException {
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
   * Groups ranges into spans for {@link #readSpan}. A span has ranges that are close together
   * within 1 MiB of a file, or one larger range.
   */
  public static List<List<StoredRange>> spans(List<StoredRange> ranges) {
    List<List<StoredRange>> spans = new ArrayList<>();
    List<StoredRange> span = List.of();
    for (StoredRange range : ranges.stream().sorted(BY_LOCATION).toList()) {
      if (span.isEmpty()
          || !range.pack().equals(span.getFirst().pack())
          || range.offset() > span.getLast().packEnd() + GAP_BYTES_MAX
          || Math.max(range.packEnd(), span.getLast().packEnd())
              > span.getFirst().offset() + SPAN_BYTES_MAX) {
        span = new ArrayList<>();
        spans.add(span);
      }
      span.add(range);
    }
    return spans;
  }

  /**
   * Reads one of the {@link #spans} with one request, and returns the ranges that it has verified.
   * An omitted range may be intact: {@link #read} decides that, and records the corruption.
   */
  public Map<StoredRange, byte[]> readSpan(List<StoredRange> span) throws IOException {
    long start = span.getFirst().offset();
    long end = span.stream().mapToLong(StoredRange::packEnd).max().orElseThrow();
    byte[] bytes;
    try {
      bytes = place.read(span.getFirst().pack(), start, (int) (end - start));
    } catch (DamagedBackupException e) {
      return Map.of();
    }
    Map<StoredRange, byte[]> intact = HashMap.newHashMap(span.size());
    for (StoredRange range : span) {
      int at = (int) (range.offset() - start);
      if (BackupFiles.crc(bytes, at, range.length()) == range.crc()) {
        intact.put(
            range,
            range.length() == bytes.length
                ? bytes
                : Arrays.copyOfRange(bytes, at, at + range.length()));
      }
    }
    return intact;
  }

  /** Lets {@link #readPage} read ahead in the files of a manifest. */
  public void expectPages(List<BackupFile> files) {
    pages.expect(files);
  }

  /** Reads a page like {@link #read}, from its spare copy if necessary. */
  byte[] readPage(StoredRange page) throws IOException {
    try {
      byte[] cached = pages.find(page).orElse(null);
      return cached == null ? read(page) : cached;
    } catch (DamagedBackupException e) {
      return read(page.in(BackupFiles.spareOf(page.pack())));
    }
  }

  /** Returns the page files that {@link #read} found corrupt, without their spare copies. */
  public List<String> corruptPageFiles() {
    return found.stream().filter(f -> BackupFiles.isIn(BackupFiles.PAGES, f)).sorted().toList();
  }

  /**
   * Marks the packs that {@link #read} found corrupt.
   *
   * @param failure receives a message if the repository is not writable
   */
  public void markFound(Consumer<String> failure) {
    if (found.isEmpty()) {
      return;
    }
    try {
      Set<String> marked = marked();
      for (String pack : found.stream().sorted().toList()) {
        if (marked.add(BackupFiles.nameOf(pack))) {
          place.put(
              BackupFiles.SUSPECT_PACKS + "/" + BackupFiles.nameOf(pack), MARKER, MARKER.length);
        }
      }
    } catch (IOException e) {
      failure.accept(
          "cannot mark the corrupt packs (%s); run the next backup with --verify"
              .formatted(e.getMessage()));
    }
  }
}
