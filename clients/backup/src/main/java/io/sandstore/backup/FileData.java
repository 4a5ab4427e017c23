package io.sandstore.backup;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the contents of restored files. A range that several extents share is written once, to
 * an unnamed staging file, and cloned from there, so copies share their blocks again. Thread-safe
 * after {@link #stageSharedRanges}.
 */
final class FileData implements Closeable {

  /** Finds a file that an earlier run has restored. */
  interface Restored {
    @Nullable FileStat find(BackupEntry entry) throws IOException;
  }

  private record Use(BackupEntry file, Extent extent) {
    long block() {
      return extent.getBlock();
    }

    int start() {
      return extent.getBlockOffset();
    }

    int end() {
      return start() + extent.getLength();
    }
  }

  /** A range of a block that overlapping extents cover. */
  private record Shared(long block, int start, int end, List<Use> uses) {}

  /** The source of a shared range. */
  private sealed interface Source {}

  @SuppressWarnings("ArrayRecordComponent")
  private record FromRepository(byte[] block) implements Source {}

  private record FromFile(long inode, long offset) implements Source {}

  /** No file needs the range, or it is corrupt, which each file then finds and reports itself. */
  private record None() implements Source {}

  /** A range of a block that is in the staging file at an offset. */
  private record Staged(int start, int end, long offset) {}

  private final SandstoreClient client;
  private final SuspectPacks repository;
  private final Manifest manifest;
  private final Progress progress;
  private final Map<Long, NavigableMap<Integer, Staged>> staged = new HashMap<>();
  private @Nullable SandFile staging;
  private long stagedBytes;

  FileData(SandstoreClient client, SuspectPacks repository, Manifest manifest, Progress progress) {
    this.client = client;
    this.repository = repository;
    this.manifest = manifest;
    this.progress = progress;
  }

  /** Returns the size of a file without its holes. */
  static long bytes(DirectoryEntry file) {
    return file.getExtentsList().stream().mapToLong(Extent::getLength).sum();
  }

  /**
   * Writes the shared ranges of some files to the staging file.
   *
   * @param files one name of each file
   */
  void stageSharedRanges(
      SandDirectory target, List<BackupEntry> files, Restored restored, int parallel)
      throws IOException, InterruptedException {
    List<Shared> ranges = findShared(files);
    if (!ranges.isEmpty()) {
      SandFile file = target.createUnnamed(0600);
      staging = file;
      Parallel.inOrder(
          parallel,
          ranges,
          range -> findSource(range, restored),
          (range, source) -> stage(file, range, source));
      file.fsync();
    }
  }

  private static List<Shared> findShared(List<BackupEntry> files) {
    List<Use> uses = new ArrayList<>();
    for (BackupEntry file : files) {
      file.getEntry().getExtentsList().forEach(extent -> uses.add(new Use(file, extent)));
    }
    uses.sort(Comparator.comparingLong(Use::block).thenComparingInt(Use::start));
    List<Shared> shared = new ArrayList<>();
    int next = 0;
    while (next < uses.size()) {
      int from = next++;
      Use first = uses.get(from);
      int end = first.end();
      while (next < uses.size()
          && uses.get(next).block() == first.block()
          && uses.get(next).start() < end) {
        end = Math.max(end, uses.get(next++).end());
      }
      if (next - from > 1) {
        shared.add(new Shared(first.block(), first.start(), end, uses.subList(from, next)));
      }
    }
    return shared;
  }

  /** Prefers a file of an earlier run, so that resuming does not store the range a second time. */
  private Source findSource(Shared range, Restored restored) throws IOException {
    Source source = null;
    boolean needed = false;
    for (Use use : range.uses) {
      FileStat file = findQuietly(restored, use.file);
      needed |= file == null;
      if (file != null && use.start() == range.start && use.end() == range.end) {
        source = new FromFile(file.inode(), use.extent.getOffset());
      }
    }
    if (!needed) {
      return new None();
    }
    try {
      return source != null ? source : new FromRepository(readBlock(range.block));
    } catch (DamagedBackupException e) {
      return new None();
    }
  }

  private static @Nullable FileStat findQuietly(Restored restored, BackupEntry entry)
      throws IOException {
    try {
      return restored.find(entry);
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      return null; // The error recurs and is reported when the file is restored.
    }
  }

  private void stage(SandFile file, Shared range, Source source) throws IOException {
    int length = range.end - range.start;
    boolean complete =
        switch (source) {
          case FromRepository(byte[] block) ->
              file.write(ByteBuffer.wrap(block, range.start, length), stagedBytes) == length;
          case FromFile(long inode, long offset) -> cloneRestored(inode, offset, file, length);
          case None() -> false;
        };
    if (complete) {
      staged
          .computeIfAbsent(range.block, block -> new TreeMap<>())
          .put(range.start, new Staged(range.start, range.end, stagedBytes));
      stagedBytes += length;
    }
  }

  private boolean cloneRestored(long inode, long offset, SandFile to, int length)
      throws IOException {
    try (SandFile from = client.open(inode, EnumSet.of(OpenFlag.O_RDONLY))) {
      return to.copyFrom(from, offset, stagedBytes, length) == length;
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES && e.errno() != Errno.ESTALE) {
        throw e;
      }
      return false;
    }
  }

  /** Returns an extent's offset in the staging file, or -1 if it is not there. */
  private long stagedOffset(Extent extent) {
    NavigableMap<Integer, Staged> ranges = staged.get(extent.getBlock());
    Map.Entry<Integer, Staged> range =
        ranges == null ? null : ranges.floorEntry(extent.getBlockOffset());
    return range == null || range.getValue().end < extent.getBlockOffset() + extent.getLength()
        ? -1
        : range.getValue().offset + extent.getBlockOffset() - range.getValue().start;
  }

  /** Returns whether a file has at most so many bytes, no holes and no shared range. */
  boolean isSmall(DirectoryEntry file, int bytesMax) {
    long size = file.getAttributes().getSize();
    return size <= bytesMax
        && bytes(file) == size
        && file.getExtentsList().stream().allMatch(extent -> stagedOffset(extent) < 0);
  }

  /** Returns the contents of a file that {@link #isSmall}, without reporting progress. */
  byte[] read(DirectoryEntry file) throws IOException {
    byte[] contents = new byte[(int) file.getAttributes().getSize()];
    for (Extent extent : file.getExtentsList()) {
      System.arraycopy(
          readBlock(extent.getBlock()),
          extent.getBlockOffset(),
          contents,
          (int) extent.getOffset(),
          extent.getLength());
    }
    return contents;
  }

  /** Returns a file's contents if it is unshared and fits in one command, and null otherwise. */
  byte @Nullable [] readIfSmall(DirectoryEntry file) throws IOException {
    if (!isSmall(file, WholeFiles.PUBLISHED_BYTES_MAX)) {
      return null;
    }
    byte[] contents = read(file);
    progress.bytes(contents.length);
    return contents;
  }

  /** Writes a file's contents to an empty file. */
  void write(DirectoryEntry file, SandFile to) throws IOException {
    long loaded = 0;
    byte[] block = new byte[0];
    long end = 0;
    for (Extent extent : file.getExtentsList()) {
      long offset = stagedOffset(extent);
      if (offset >= 0) {
        to.copyFrom(
            Objects.requireNonNull(staging), offset, extent.getOffset(), extent.getLength());
      } else {
        if (extent.getBlock() != loaded) {
          loaded = extent.getBlock();
          block = readBlock(loaded);
        }
        to.write(
            ByteBuffer.wrap(block, extent.getBlockOffset(), extent.getLength()),
            extent.getOffset());
      }
      end = extent.getOffset() + extent.getLength();
      progress.bytes(extent.getLength());
    }
    if (end < file.getAttributes().getSize()) {
      to.truncate(file.getAttributes().getSize()); // The rest is a hole.
    }
  }

  private byte[] readBlock(long block) throws IOException {
    StoredRange range = manifest.locate(block);
    if (range == null) {
      throw new DamagedBackupException(
          "not in the backup", "the cluster could not read it at that time");
    }
    return repository.read(range);
  }

  @Override
  public void close() throws IOException {
    if (staging != null) {
      staging.close();
    }
  }
}
