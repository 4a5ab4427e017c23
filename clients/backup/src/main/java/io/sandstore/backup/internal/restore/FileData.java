package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.task.internal.Parallel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Supplies the contents of restored files. Thread-safe while no range is being staged. */
final class FileData {

  private final SuspectPacks repository;
  private final SharedRanges shared;
  private final Progress progress;

  FileData(SuspectPacks repository, SharedRanges shared, Progress progress) {
    this.repository = repository;
    this.shared = shared;
    this.progress = progress;
  }

  /** Returns whether a file has at most so many bytes, no holes and no shared range. */
  boolean isSmall(Entry file, int bytesMax) {
    return file.size() <= bytesMax
        && file.bytes() == file.size()
        && file.pieces().stream().noneMatch(shared::isStaged);
  }

  /**
   * Reads the data of several files that are {@link #isSmall}, with as few requests as possible.
   */
  Map<StoredRange, byte[]> readAhead(List<Entry> files, Parallel parallel)
      throws IOException, InterruptedException {
    List<StoredRange> ranges = new ArrayList<>();
    for (Entry file : files) {
      for (Entry.Piece piece : file.pieces()) {
        // A larger range could take far more memory than its file.
        if (piece.range() != null && piece.range().length() == piece.length()) {
          ranges.add(piece.range());
        }
      }
    }
    Map<StoredRange, byte[]> read = new ConcurrentHashMap<>();
    parallel.untilFailure(
        SuspectPacks.spans(ranges), span -> read.putAll(repository.readSpan(span)));
    return read;
  }

  /** Returns the contents of a file that {@link #isSmall}, without reporting progress. */
  byte[] read(Entry file, Map<StoredRange, byte[]> readAhead) throws IOException {
    byte[] contents = new byte[(int) file.size()];
    for (Entry.Piece piece : file.pieces()) {
      byte[] range = piece.range() == null ? null : readAhead.get(piece.range());
      System.arraycopy(
          range == null ? readRange(piece) : range,
          piece.rangeOffset(),
          contents,
          (int) piece.offset(),
          piece.length());
    }
    return contents;
  }

  /** Returns a file's contents if it is unshared and fits in one command, and null otherwise. */
  byte @Nullable [] readIfSmall(Entry file) throws IOException {
    if (!isSmall(file, WholeFiles.PUBLISHED_BYTES_MAX)) {
      return null;
    }
    byte[] contents = read(file, Map.of());
    progress.bytes(contents.length);
    return contents;
  }

  /** Writes a file's contents to an empty file. */
  void write(Entry file, SandFile to) throws IOException {
    StoredRange loaded = null;
    byte[] bytes = new byte[0];
    long end = 0;
    for (Entry.Piece piece : file.pieces()) {
      if (shared.isStaged(piece)) {
        shared.copy(piece, to);
      } else {
        if (loaded == null || !loaded.equals(piece.range())) {
          bytes = readRange(piece);
          loaded = piece.range();
        }
        to.write(ByteBuffer.wrap(bytes, piece.rangeOffset(), piece.length()), piece.offset());
      }
      end = piece.offset() + piece.length();
      progress.bytes(piece.length());
    }
    if (end < file.size()) {
      to.truncate(file.size()); // The rest is a hole.
    }
  }

  private byte[] readRange(Entry.Piece piece) throws IOException {
    if (piece.range() == null) {
      throw new DamagedBackupException(
          "not in the backup", "the cluster could not read it at that time");
    }
    return repository.read(piece.range());
  }
}
