package io.sandstore.backup.internal.write;

import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.PathSample;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.TreeReader;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Stores the data of a backup's files in packs, one group of files at a time. */
final class DataCopy {

  /** A file is read again while its blocks keep moving, up to this many times in all. */
  private static final int ATTEMPTS_MAX = 8;

  private static final int REPORTED_PATHS_MAX = 10_000;

  /** An entry other than a directory. */
  static final class File {
    private final TreePath path;
    private DirectoryEntry listed;
    private @Nullable Entry stored;
    private boolean salvaged;

    File(TreePath path, DirectoryEntry listed) {
      this.path = path;
      this.listed = listed;
    }

    /** Returns the result of {@link #copy}: null if the file has left the live tree. */
    @Nullable Entry stored() {
      return stored;
    }

    private boolean isIncomplete() {
      return stored != null && stored.pieces().stream().anyMatch(piece -> piece.range() == null);
    }
  }

  private final ReusableRanges reusable;
  private final PackWriter packs;
  private final BlockSource firstAttempt;
  private final BlockSource laterAttempts;
  private final Parallel parallel;
  private final Progress progress;
  private PathSample incomplete = new PathSample(REPORTED_PATHS_MAX);
  private PathSample salvaged = new PathSample(REPORTED_PATHS_MAX);

  /** Cluster block IDs have 63 bits, so negative IDs are free for ranges. */
  private final AtomicLong nextRangeId = new AtomicLong(Long.MIN_VALUE);

  private boolean started;
  private long newBytes;
  private long recopiedBytes;

  /**
   * @param verify see {@link Backup.Option#VERIFY}
   */
  DataCopy(
      TreeReader blocks,
      SuspectPacks repository,
      ReusableRanges reusable,
      PackWriter packs,
      boolean verify,
      Parallel parallel,
      Progress progress) {
    this.reusable = reusable;
    this.packs = packs;
    this.firstAttempt =
        new BlockSource(blocks.withoutRetries(), repository, reusable, verify, false);
    this.laterAttempts = new BlockSource(blocks, repository, reusable, verify, true);
    this.parallel = parallel;
    this.progress = progress;
  }

  /** Makes the stored data of a file's previous version available without reading an index. */
  void offer(Entry previous) throws IOException {
    for (Entry.Piece piece : previous.pieces()) {
      if (piece.range() != null) {
        reusable.add(piece.range());
      }
    }
  }

  /**
   * Copies or reuses the data of some files. It is durable when the packs have been flushed.
   *
   * @param last no more files follow
   */
  void copy(BackupSource source, List<File> files, boolean last)
      throws IOException, InterruptedException {
    Map<Long, LiveBlock> blocks = blocksOf(files);
    announce(blocks, files.size(), last);
    store(source, files, blocks, firstAttempt, progress);
    List<File> pending = files;
    for (int attempt = 2; attempt <= ATTEMPTS_MAX; attempt++) {
      List<File> again = new ArrayList<>();
      for (File file : pending) {
        if ((file.salvaged || file.isIncomplete()) && reload(source, file, attempt > 2)) {
          again.add(file);
        }
      }
      if (again.isEmpty()) {
        break;
      }
      store(source, again, blocksOf(again), laterAttempts, Progress.NONE);
      pending = again;
    }
    for (File file : files) {
      if (file.isIncomplete()) {
        incomplete.add(file.path);
      } else if (file.salvaged) {
        salvaged.add(file.path);
      }
    }
  }

  /**
   * Reads a file's layout again, which compaction or a write to the live tree may have changed.
   * Returns true if the file needs another attempt.
   */
  private boolean reload(BackupSource source, File file, boolean onlyIfChanged) throws IOException {
    Optional<DirectoryEntry> current =
        source.readUnlessGone(() -> source.reader().reload(file.listed));
    if (current.isEmpty()) {
      if (!source.isLive()) {
        throw source.gone();
      }
      file.stored = null;
      file.salvaged = false;
      return false;
    }
    boolean changed = !current.get().getExtentsList().equals(file.listed.getExtentsList());
    file.listed = current.get();
    return changed || !onlyIfChanged;
  }

  private Map<Long, LiveBlock> blocksOf(List<File> files) {
    Map<Long, LiveBlock> blocks = new LinkedHashMap<>();
    for (File file : files) {
      LiveBlock last = null;
      for (Extent extent : file.listed.getExtentsList()) {
        LiveBlock block = blocks.get(extent.getBlock());
        if (block == null) {
          block = new LiveBlock(extent, nextRangeId::getAndIncrement);
          blocks.put(extent.getBlock(), block);
          last = block;
        }
        block.add(extent);
      }
      if (last != null) {
        last.completesFile();
      }
    }
    blocks.values().forEach(block -> block.merge(_ -> true));
    return blocks;
  }

  private void announce(Map<Long, LiveBlock> blocks, int files, boolean last) {
    long bytes = blocks.values().stream().mapToLong(LiveBlock::bytes).sum();
    if (started) {
      progress.grows(bytes, files);
    } else {
      progress.begins(bytes, files);
      started = true;
    }
    progress.provisional(!last);
    int withOwnBlocks = blocks.values().stream().mapToInt(LiveBlock::completedFiles).sum();
    for (int i = withOwnBlocks; i < files; i++) {
      progress.file();
    }
  }

  private void store(
      BackupSource source,
      List<File> files,
      Map<Long, LiveBlock> blocks,
      BlockSource from,
      Progress to)
      throws IOException, InterruptedException {
    Map<Long, List<BlockSource.Decision>> results = new HashMap<>();
    parallel.inOrder(
        blocks.values(),
        block -> source.read(() -> from.decide(block)),
        (block, decisions) -> {
          results.put(block.sample().getBlock(), write(block, decisions));
          to.bytes(block.bytes());
          for (int i = 0; i < block.completedFiles(); i++) {
            to.file();
          }
        });
    for (File file : files) {
      List<Entry.Piece> pieces = new ArrayList<>(file.listed.getExtentsCount());
      file.salvaged = false;
      for (Extent extent : file.listed.getExtentsList()) {
        int index = Objects.requireNonNull(blocks.get(extent.getBlock())).indexOf(extent);
        StoredRange range = null;
        if (Objects.requireNonNull(results.get(extent.getBlock())).get(index)
            instanceof BlockSource.Reuse(StoredRange stored, boolean lost)) {
          range = stored;
          file.salvaged |= lost;
        }
        int skipped = range == null ? 0 : extent.getBlockOffset() - range.start();
        pieces.add(new Entry.Piece(extent.getOffset(), extent.getLength(), range, skipped));
      }
      file.stored = new Entry(source.metadata(file.listed), pieces);
    }
  }

  /** Returns the decisions with each copy replaced by its new location. */
  private List<BlockSource.Decision> write(LiveBlock block, List<BlockSource.Decision> decisions)
      throws IOException {
    List<BlockSource.Decision> results = new ArrayList<>(decisions.size());
    for (BlockSource.Decision decision : decisions) {
      if (decision
          instanceof BlockSource.Copy(LiveBlock.Range range, byte[] bytes, boolean again)) {
        StoredRange stored = packs.add(block.sample().getBlock(), range, bytes);
        reusable.addWritten(stored);
        newBytes += bytes.length;
        recopiedBytes += again ? bytes.length : 0;
        results.add(new BlockSource.Reuse(stored, false));
      } else {
        results.add(decision);
      }
    }
    return results;
  }

  /** Forgets the incomplete and salvaged files, before the tree is walked again. */
  void forgetUnconfirmed() {
    incomplete = new PathSample(REPORTED_PATHS_MAX);
    salvaged = new PathSample(REPORTED_PATHS_MAX);
  }

  long newBytes() {
    return newBytes;
  }

  /** Returns true if the cluster supplied or confirmed all data. */
  boolean isConfirmed() {
    return incomplete.count() == 0 && salvaged.count() == 0;
  }

  List<String> incomplete() {
    return incomplete.toList();
  }

  /**
   * @param anew copying stored data again was requested
   */
  void warn(Consumer<String> warnings, boolean anew) {
    if (recopiedBytes > 0 && !anew) {
      warnings.accept(
          ("copied %d bytes again because the stored copy is in a suspect pack or differs from the"
                  + " cluster's; run 'sandstore backup --check' to find affected older backups")
              .formatted(recopiedBytes));
    }
    for (String file : salvaged.toList()) {
      warnings.accept(
          file + ": the cluster cannot read this file; used data from an earlier backup");
    }
  }
}
