package io.sandstore.backup;

import io.sandstore.client.FrozenTree;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Writes a point-in-time copy of a directory tree to a repository. Data that the repository already
 * has, from an earlier or an interrupted backup, is reused if it has the cluster's checksum.
 */
public final class Backup {

  /** The size at which a pack is closed. It can be one block larger. */
  public static final int PACK_BYTES = 32 << 20;

  private final SandstoreClient client;
  private final BackupPlace place;
  private final Settings settings;

  /**
   * @param parallel the number of blocks to read concurrently
   * @param packBytes see {@link #PACK_BYTES}
   * @param large see {@link SandstoreClient#freeze}
   * @param anew copy every block, even if the repository has it
   */
  public record Settings(
      int parallel,
      int packBytes,
      boolean large,
      boolean anew,
      InstantSource clock,
      RandomGenerator random) {}

  /** Options of one backup. */
  public enum Option {
    /** Include the cluster's users, groups and S3 keys. */
    ACCOUNTS,
    /** Read all reused data and compare it with the cluster's, not only that of suspect packs. */
    VERIFY
  }

  /**
   * A backup that was written.
   *
   * @param bytes the file data that was added to the repository
   * @param totalBytes the file data that the backup refers to
   */
  public record Done(String name, long files, long bytes, long totalBytes) {}

  /**
   * A backup that was written, possibly without the data of some files.
   *
   * @param accounts the number of users, groups and keys that it includes
   * @param incomplete the files with data that neither the cluster nor the repository could supply
   */
  public record Report(Done done, int accounts, List<String> incomplete, List<String> warnings) {

    /** Throws EIO if any file is incomplete. */
    public void requireComplete() throws PosixException {
      if (!incomplete.isEmpty()) {
        throw new PosixException(
            Errno.EIO,
            "backup %s is incomplete: the cluster cannot read %d of %d files, such as %s"
                .formatted(done.name, incomplete.size(), done.files, incomplete.getFirst()));
      }
    }
  }

  public Backup(SandstoreClient client, BackupPlace place, Settings settings) {
    this.client = client;
    this.place = place;
    this.settings = settings;
  }

  /**
   * Backs up a directory.
   *
   * @throws PosixException EIO if the backup was written without the data of some files
   */
  public Done run(String source, Progress progress) throws IOException, InterruptedException {
    Report report = run(source, Set.of(), progress);
    report.requireComplete();
    return report.done;
  }

  /** Backs up a directory. The caller must check the report for incomplete files. */
  public Report run(String source, Set<Option> options, Progress progress)
      throws IOException, InterruptedException {
    AccountBackup accounts =
        options.contains(Option.ACCOUNTS) ? new AccountBackup(client, source) : null;
    try (FrozenTree tree = freeze(source)) {
      return new Run(tree, source, progress).run(options.contains(Option.VERIFY), accounts);
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
      throw explain(
          e,
          "the cluster released this backup after 30 s without contact:"
              + " run the backup again to resume it");
    }
  }

  private FrozenTree freeze(String source) throws IOException {
    try {
      return client.freeze(source, settings.large);
    } catch (PosixException e) {
      if (e.errno() != Errno.E2BIG && e.errno() != Errno.ENOSPC) {
        throw e;
      }
      // ENOSPC names the node and what it lacks. E2BIG is a fixed limit that no heap size raises.
      String orLarge = e.errno() == Errno.E2BIG && !settings.large ? ", or use --large" : "";
      throw explain(
          e,
          "cannot take a snapshot of %s: %s; you can back up its subdirectories separately%s"
              .formatted(source, e.getMessage(), orLarge));
    }
  }

  private static PosixException explain(PosixException cause, String message) {
    PosixException explained = new PosixException(cause.errno(), message);
    explained.initCause(cause);
    return explained;
  }

  private final class Run {
    private final FrozenTree source;
    private final String path;
    private final Progress progress;
    private final Instant time = settings.clock.instant();
    private final BackupTree.Builder tree = BackupTree.newBuilder();
    private final Map<Long, LiveBlock> blocks = new LinkedHashMap<>();
    private final Map<String, Integer> packNumbers = new LinkedHashMap<>();
    private final Set<Long> onlyInRepository = new HashSet<>();
    private final List<String> warnings = new ArrayList<>();
    private final PackWriter packs;

    /** Cluster block IDs have 63 bits, so negative IDs are free for ranges. */
    private long nextRangeId = Long.MIN_VALUE;

    private long files;
    private long filesWithoutOwnBlocks;
    private long newBytes;
    private long recopiedBytes;

    Run(FrozenTree source, String path, Progress progress) {
      this.source = source;
      this.path = path;
      this.progress = progress;
      this.packs =
          new PackWriter(
              place,
              source.clusterId(),
              settings.packBytes,
              () -> BackupFiles.name(BackupFiles.PACKS, settings.clock.instant(), settings.random));
    }

    Report run(boolean verify, @Nullable AccountBackup accounts)
        throws IOException, InterruptedException {
      tree.setClusterId(source.clusterId())
          .setSource(path)
          .setTimeMs(time.toEpochMilli())
          .setRoot(source.root());
      if (accounts != null) {
        accounts.requireGrantsUnmoved();
      }
      ReusableRanges reusable =
          settings.anew
              ? new ReusableRanges()
              : ReusableRanges.load(place, source.clusterId(), path);
      listEntries();
      if (accounts != null) {
        tree.setAccounts(accounts.toRecord(tree, warnings::add));
      }
      blocks.values().forEach(block -> block.merge(() -> nextRangeId++));
      relocateExtents();

      long totalBytes = blocks.values().stream().mapToLong(LiveBlock::bytes).sum();
      progress.begins(totalBytes, files);
      for (long i = 0; i < filesWithoutOwnBlocks; i++) {
        progress.file();
      }
      SuspectPacks suspects = new SuspectPacks(place);
      Set<String> marked = suspects.marked();
      BlockSource data =
          new BlockSource(source, suspects, reusable, pack -> !verify && !marked.contains(pack));
      Parallel.inOrder(settings.parallel, blocks.values(), data::decide, this::store);
      packs.flush();
      suspects.markFound(warnings::add);
      blocks.clear();

      // Named after the time of the snapshot, so that the latest backup has the latest data.
      String file = BackupFiles.name(BackupFiles.TREES, time, settings.random);
      Manifest manifest = new Manifest(file, tree.addAllPacks(packNumbers.keySet()).build());
      Catalog.add(place, Catalog.nameOf(file), manifest.tree());
      return report(manifest, new Done(Catalog.nameOf(file), files, newBytes, totalBytes));
    }

    private void listEntries() throws IOException {
      ArrayDeque<Long> directories = new ArrayDeque<>();
      directories.add(tree.getRoot().getAttributes().getInode());
      while (!directories.isEmpty()) {
        long directory = directories.remove();
        FrozenTree.Page page;
        String after = "";
        do {
          page = source.list(directory, after);
          for (DirectoryEntry entry : page.entries()) {
            after = entry.getName();
            if (entry.getAttributes().getType() == FileType.DIRECTORY) {
              directories.add(entry.getAttributes().getInode());
            } else {
              addFile(entry);
            }
            DirectoryEntry.Builder stored = entry.toBuilder();
            stored.getExtentsBuilderList().forEach(e -> e.clearHolders().clearCapability());
            tree.addEntries(BackupEntry.newBuilder().setDirectory(directory).setEntry(stored));
          }
        } while (page.more());
      }
    }

    private void addFile(DirectoryEntry file) {
      files++;
      LiveBlock last = null;
      for (Extent extent : file.getExtentsList()) {
        LiveBlock block = blocks.get(extent.getBlock());
        if (block == null) {
          block = new LiveBlock(extent);
          blocks.put(extent.getBlock(), block);
          last = block;
        }
        block.add(extent);
      }
      if (last == null) {
        filesWithoutOwnBlocks++;
      } else {
        last.completesFile();
      }
    }

    /** Points the extents of partly dead blocks at their live ranges. */
    private void relocateExtents() {
      for (int i = 0; i < tree.getEntriesCount(); i++) {
        List<Extent> extents = tree.getEntries(i).getEntry().getExtentsList();
        if (!extents.stream().allMatch(extent -> blockOf(extent).isWhole())) {
          BackupEntry.Builder entry = tree.getEntries(i).toBuilder();
          DirectoryEntry.Builder file = entry.getEntryBuilder().clearExtents();
          extents.forEach(extent -> file.addExtents(blockOf(extent).relocate(extent)));
          tree.setEntries(i, entry);
        }
      }
    }

    private LiveBlock blockOf(Extent extent) {
      return Objects.requireNonNull(blocks.get(extent.getBlock()));
    }

    private void store(LiveBlock block, List<BlockSource.Decision> decisions) throws IOException {
      for (BlockSource.Decision decision : decisions) {
        switch (decision) {
          case BlockSource.Reuse(LiveBlock.Range range, StoredRange stored, boolean lost) -> {
            addLocation(range, stored);
            if (lost) {
              onlyInRepository.add(range.id());
            }
          }
          case BlockSource.Copy(LiveBlock.Range range, byte[] bytes, boolean again) -> {
            addLocation(range, packs.add(block.sample().getBlock(), range, bytes));
            newBytes += bytes.length;
            recopiedBytes += again ? bytes.length : 0;
          }
          case BlockSource.Lost() -> {} // An extent without a location marks an incomplete file.
        }
      }
      progress.bytes(block.bytes());
      for (int i = 0; i < block.completedFiles(); i++) {
        progress.file();
      }
    }

    private void addLocation(LiveBlock.Range range, StoredRange stored) {
      int pack = packNumbers.computeIfAbsent(stored.pack(), name -> packNumbers.size());
      tree.addBlocks(stored.toRecord(range.id()).setPack(pack));
    }

    private Report report(Manifest manifest, Done done) {
      if (recopiedBytes > 0) {
        warnings.add(
            ("copied %d bytes again because the stored copy is corrupt or differs from the"
                    + " cluster's; run 'sandstore backup --check' to find affected older backups")
                .formatted(recopiedBytes));
      }
      for (String file : manifest.filesUsing(onlyInRepository::contains)) {
        warnings.add(
            Manifest.below(path, file)
                + ": the cluster cannot read this file; used data from an earlier backup");
      }
      List<String> incomplete =
          manifest.filesUsing(block -> manifest.locate(block) == null).stream()
              .map(file -> Manifest.below(path, file))
              .toList();
      int accounts = manifest.tree().getAccounts().getAccountsCount();
      return new Report(done, accounts, incomplete, List.copyOf(warnings));
    }
  }
}
