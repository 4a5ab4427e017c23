package io.sandstore.backup.internal.restore;

import static io.sandstore.backup.internal.ScratchTable.NONE;
import static io.sandstore.backup.internal.ScratchTable.high;
import static io.sandstore.backup.internal.ScratchTable.pair;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.backup.internal.format.Bounds;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Makes restored copies share their blocks again. A stored range that overlapping extents use is
 * written once, to an unnamed staging file, and cloned from there.
 *
 * <p>Call {@link #count} for all files, then {@link #stage} before each group of files is restored.
 * Between those calls the other methods are thread-safe.
 */
final class SharedRanges implements Closeable {

  /** A file that is about to be restored. */
  interface Candidate {
    Entry entry();

    /** Returns the file if an earlier run has restored it. */
    @Nullable FileStat findRestored() throws IOException;
  }

  // The values in the table of shared ranges. A position in the staging file is stored plus one.
  private static final int STAGED = 0;
  private static final int SOURCE_INODE = 1;
  private static final int SOURCE_OFFSET = 2;

  private record Use(Candidate file, Entry.Piece piece) {}

  /** A restored file that has all used bytes of a range; inode 0 if none is known. */
  private record InFile(long inode, long offset) {}

  /** A shared range that is not staged yet, of which the bytes from start to end are used. */
  private record Wanted(StoredRange range, int start, int end, InFile source, List<Use> uses) {}

  /**
   * @param needed a file that is not restored yet uses the range
   * @param bytes the whole range, if it is needed, intact and in no restored file
   */
  @SuppressWarnings("ArrayRecordComponent")
  private record Found(boolean needed, InFile source, byte @Nullable [] bytes) {}

  private final SandstoreClient client;
  private final SuspectPacks repository;
  private final SandDirectory target;
  private final Map<String, Integer> packNumbers = new HashMap<>();

  /** For every range, the first and the last used byte. */
  private final ScratchTable used = new ScratchTable(1);

  private final ScratchTable shared = new ScratchTable(3);
  private @Nullable SandFile staging;
  private long stagedBytes;

  SharedRanges(SandstoreClient client, SuspectPacks repository, SandDirectory target) {
    this.client = client;
    this.repository = repository;
    this.target = target;
  }

  /** Records the extents of a file. Call it for one name of each. */
  void count(Entry file) throws IOException {
    for (Entry.Piece piece : file.pieces()) {
      StoredRange range = piece.range();
      if (range == null) {
        continue;
      }
      packNumbers.putIfAbsent(range.pack(), packNumbers.size());
      long row = used.findOrAdd(location(range), range.length());
      long span = used.get(row, 0);
      int start = piece.rangeOffset();
      int end = start + piece.length();
      if (start < (int) span && end > high(span)) {
        shared.findOrAdd(location(range), range.length());
      }
      used.set(
          row, 0, pair(span == 0 ? start : Math.min(start, high(span)), Math.max(end, (int) span)));
    }
  }

  private long location(StoredRange range) {
    return pair(packNumbers.getOrDefault(range.pack(), -1), (int) range.offset());
  }

  private long find(ScratchTable table, StoredRange range) {
    return table.find(location(range), range.length());
  }

  private long usedSpan(StoredRange range) {
    return used.get(find(used, range), 0);
  }

  /** Writes the shared ranges that some files need to the staging file. */
  void stage(List<? extends Candidate> files, Parallel parallel)
      throws IOException, InterruptedException {
    Map<StoredRange, Wanted> wanted = new LinkedHashMap<>();
    for (Candidate file : files) {
      for (Entry.Piece piece : file.entry().pieces()) {
        StoredRange range = piece.range();
        long row = range == null ? NONE : find(shared, range);
        if (range != null && row != NONE && shared.get(row, STAGED) == 0) {
          wanted.computeIfAbsent(range, _ -> wanted(range, row)).uses.add(new Use(file, piece));
        }
      }
    }
    long before = stagedBytes;
    parallel.inOrder(wanted.values(), this::findSource, this::stage);
    if (stagedBytes > before) {
      staging().fsync();
    }
  }

  private Wanted wanted(StoredRange range, long row) {
    long span = usedSpan(range);
    InFile source = new InFile(shared.get(row, SOURCE_INODE), shared.get(row, SOURCE_OFFSET));
    return new Wanted(range, high(span), (int) span, source, new ArrayList<>());
  }

  /** Prefers a file of an earlier run, so that resuming does not store the range a second time. */
  private Found findSource(Wanted wanted) throws IOException {
    InFile source = wanted.source;
    boolean needed = false;
    for (Use use : wanted.uses) {
      FileStat file = findQuietly(use.file);
      needed |= file == null;
      if (file != null && use.piece.length() == wanted.end - wanted.start) {
        source = new InFile(file.inode(), use.piece.offset());
      }
    }
    try {
      return new Found(
          needed, source, needed && source.inode == 0 ? repository.read(wanted.range) : null);
    } catch (DamagedBackupException e) {
      return new Found(false, source, null); // Each file finds and reports this itself.
    }
  }

  private static @Nullable FileStat findQuietly(Candidate file) throws IOException {
    try {
      return file.findRestored();
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      return null; // The error recurs and is reported when the file is restored.
    }
  }

  private void stage(Wanted wanted, Found found) throws IOException {
    long row = find(shared, wanted.range);
    shared.set(row, SOURCE_INODE, found.source.inode);
    shared.set(row, SOURCE_OFFSET, found.source.offset);
    if (!found.needed) {
      return;
    }
    int length = wanted.end - wanted.start;
    boolean complete =
        found.bytes == null
            ? cloneRestored(found.source, length)
            : staging().write(ByteBuffer.wrap(found.bytes, wanted.start, length), stagedBytes)
                == length;
    if (complete) {
      shared.set(row, STAGED, stagedBytes + 1);
      stagedBytes += length;
    }
  }

  private boolean cloneRestored(InFile source, int length) throws IOException {
    SandFile to = staging();
    try (SandFile from = client.open(source.inode, EnumSet.of(OpenFlag.O_RDONLY))) {
      return to.copyFrom(from, source.offset, stagedBytes, length) == length;
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES && e.errno() != Errno.ESTALE) {
        throw e;
      }
      return false;
    }
  }

  private SandFile staging() throws IOException {
    if (staging == null) {
      staging = target.createUnnamed(0600);
    }
    return staging;
  }

  boolean isStaged(Entry.Piece piece) {
    return stagedOffset(piece) >= 0;
  }

  /** Clones an extent that {@link #isStaged} into its file. */
  void copy(Entry.Piece piece, SandFile to) throws IOException {
    to.copyFrom(
        Objects.requireNonNull(staging), stagedOffset(piece), piece.offset(), piece.length());
  }

  /** Returns an extent's offset in the staging file, or -1 if it is not there. */
  private long stagedOffset(Entry.Piece piece) {
    StoredRange range = piece.range();
    long row = range == null ? NONE : find(shared, range);
    if (range == null || row == NONE || shared.get(row, STAGED) == 0) {
      return -1;
    }
    long span = usedSpan(range);
    int skipped = piece.rangeOffset() - high(span);
    return Bounds.fits(skipped, piece.length(), (int) span - high(span))
        ? shared.get(row, STAGED) - 1 + skipped
        : -1;
  }

  @Override
  public void close() throws IOException {
    used.close();
    shared.close();
    if (staging != null) {
      staging.close();
    }
  }
}
