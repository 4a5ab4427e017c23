package io.sandstore.backup.internal.write;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.EncryptedPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Inventory;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.Omissions;
import io.sandstore.backup.internal.format.Pages;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.RepositoryLock;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.format.UsedRanges;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.BackupFile;
import io.sandstore.wire.BackupPack;
import io.sandstore.wire.BackupSnapshot;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** One backup: takes the snapshot, chooses what to build on, and writes the manifest last. */
public final class BackupRun {

  private static final int SMALL_TREE_ENTRIES = 100_000;
  private static final int PAGE_FILE_BYTES = 4 << 20;

  /** The number of manifests that are searched for a list of this cluster's packs. */
  private static final int MANIFESTS_MAX = 16;

  /** The settings and options of one backup, with the meanings that {@code Backup} documents. */
  public record Settings(
      Parallel parallel,
      int packBytes,
      boolean large,
      boolean anew,
      InstantSource clock,
      RandomGenerator random,
      boolean requiresAccounts,
      boolean verify,
      boolean releaseSnapshot,
      boolean keepSnapshot) {}

  /**
   * A backup that was written.
   *
   * @param newBytes the file data that was added to the repository
   * @param incomplete the files whose data could not be read
   */
  public record Result(
      String name,
      Entry.Totals totals,
      long newBytes,
      int accounts,
      List<String> incomplete,
      List<String> warnings) {}

  /**
   * The parts of an earlier backup that this one can take over.
   *
   * @param pageFiles those that their pages may be in
   */
  private record Earlier(
      TreeBackup.@Nullable Base base,
      List<Manifest.Snapshot> snapshots,
      List<BackupFile> pageFiles) {
    static final Earlier NONE = new Earlier(null, List.of(), List.of());
  }

  private final SandstoreClient client;
  private final PrunedPlace place;
  private final Settings settings;
  private final SuspectPacks suspects;
  private final List<String> warnings = new ArrayList<>();
  private final Set<String> written = new TreeSet<>();
  private final BackupTree.Builder tree = BackupTree.newBuilder();

  public BackupRun(SandstoreClient client, BackupPlace place, Settings settings) {
    this.client = client;
    this.place = new PrunedPlace(place);
    this.settings = settings;
    this.suspects = new SuspectPacks(this.place);
  }

  public Result run(String path, Outages outages, Progress progress)
      throws IOException, InterruptedException {
    AccountBackup accounts = new AccountBackup(client, settings.requiresAccounts());
    // Named after the time of the snapshot, so that the latest backup has the latest data.
    Instant time = settings.clock().instant();
    String name = BackupFiles.nameOf(BackupFiles.name(BackupFiles.TREES, time, settings.random()));
    try (BackupSource source = new BackupSource(client, path, outages, warnings::add)) {
      source.capture(name);
      // Listed afterwards, so that every snapshot that the captured files name is included.
      Inventory inventory = source.read(() -> Inventory.read(client, path, source.directory()));
      tree.setInventory(inventory.stored());
      EncryptedPlace.requireNoKeyNeeded(place);
      tree.setClusterId(client.clusterId())
          .setSource(path)
          .setTimeMs(time.toEpochMilli())
          .setLive(source.isLive());
      accounts.addTo(tree);
      try (RepositoryLock lock = RepositoryLock.ofBackup(place, name);
          ReusableRanges reusable = new ReusableRanges(place, tree.getClusterId())) {
        lock.take();
        return write(name, lock, source, inventory.keptSnapshots(), reusable, progress);
      } catch (PosixException e) {
        throw e.errno() == Errno.ESTALE ? source.gone() : e;
      }
    }
  }

  private Result write(
      String name,
      RepositoryLock lock,
      BackupSource source,
      List<TreeRecord> kept,
      ReusableRanges reusable,
      Progress progress)
      throws IOException, InterruptedException {
    Earlier earlier = loadRepository(source, reusable);
    if (earlier.base != null) {
      reusable.limitIndexReads();
    }
    suspects.expectPages(earlier.pageFiles);
    PackWriter packs =
        writer(
            lock,
            BackupFiles.PACKS,
            settings.packBytes(),
            (pack, bytes, length, index) -> {
              place.put(pack, bytes, length);
              written.add(pack);
              reusable.addWrittenPack(pack, length, index);
            });
    PackWriter pages =
        writer(
            lock,
            BackupFiles.PAGES,
            Math.min(settings.packBytes(), PAGE_FILE_BYTES),
            this::putPages);
    DataCopy data =
        new DataCopy(
            source.reader(),
            suspects,
            reusable,
            packs,
            settings.verify(),
            settings.parallel(),
            progress);
    TreePath top = new TreePath(tree.getSource());
    Entry root =
        new TreeBackup(source, suspects, data, pages, settings.parallel()).run(top, earlier.base);
    SnapshotBackup snapshots =
        new SnapshotBackup(source, suspects, data, pages, settings.parallel(), warnings::add);
    List<BackupSnapshot> stored = snapshots.run(kept, earlier.snapshots);
    if (suspects.corruptPageFiles().isEmpty()) {
      tree.addAllFiles(earlier.pageFiles);
    } else {
      // The reused subtrees were not read, and may be corrupt as well.
      data.forgetUnconfirmed();
      root = new TreeBackup(source, suspects, data, pages, settings.parallel()).run(top, null);
      stored = snapshots.run(kept, List.of());
    }
    source.requirePresent();
    packs.flush();
    pages.flush();
    suspects.markFound(warnings::add);

    // The next backup must try the unconfirmed files again, so it cannot build on this one.
    boolean isBase = source.snapshot().isPresent() && data.isConfirmed();
    if (isBase) {
      tree.setSnapshot(identity(source.snapshot().orElseThrow()));
    }
    tree.setTop(Pages.ofEntries(List.of(root)))
        .addAllKeptSnapshots(stored)
        .addAllFiles(reusable.packs());
    commit(name, lock);
    deleteSnapshots(source, isBase && keepsSnapshot(root));

    Omissions.reportAccounts(tree, warnings::add);
    data.warn(warnings::add, settings.anew());
    for (String file : suspects.corruptPageFiles()) {
      warnings.add(file + ": is corrupt, so this backup stored all pages again");
    }
    return new Result(
        name,
        root.below(),
        data.newBytes(),
        tree.getAccounts().getAccountsCount(),
        data.incomplete(),
        List.copyOf(warnings));
  }

  /** Stores the manifest. A prune that revokes the lock after the second check will list it. */
  private void commit(String name, RepositoryLock lock) throws IOException, InterruptedException {
    // While a disk is unmounted, writes go to the directory below it and succeed.
    Set<String> missing = new TreeSet<>(written);
    for (String folder : BackupFiles.INDEXED) {
      missing.removeAll(place.list(folder).keySet());
    }
    if (lock.isRevoked()) {
      throw revoked();
    }
    if (!missing.isEmpty()) {
      throw new PosixException(
          Errno.EIO,
          "the repository has lost %s during the backup: check its disk and run the backup again"
              .formatted(missing.iterator().next()));
    }
    Catalog.add(place, name, tree.build());
    if (!lock.isRevoked()) {
      return;
    }
    // The prune may have kept this backup in place of older ones, so it stays if it is intact.
    lock.take();
    Set<String> claimed = RepositoryLock.claimed(place);
    try (UsedRanges used = new UsedRanges(place, settings.parallel())) {
      used.add(new Manifest(Catalog.fileOf(name), tree.build()));
      for (BackupFile file : tree.getFilesList()) {
        if (used.uses(file.getName()) && claimed.contains(BackupFiles.nameOf(file.getName()))) {
          throw revoked();
        }
      }
    } catch (DamagedBackupException e) {
      // A claimed file may only have been replaced during the walk.
      if (claimed.isEmpty()) {
        Catalog.remove(place, name);
      }
      throw revoked();
    }
  }

  private static PosixException revoked() {
    return new PosixException(
        Errno.EAGAIN, "a prune treated this backup as abandoned: run the backup again");
  }

  /**
   * A kept snapshot holds deleted data and prevents the removal of its directory. Scripts for
   * earlier releases do not expect that, and they backed up small trees or passed {@code large}.
   */
  private boolean keepsSnapshot(Entry root) {
    boolean byDefault = !settings.large() && root.below().names() > SMALL_TREE_ENTRIES;
    return !settings.releaseSnapshot() && (byDefault || settings.keepSnapshot());
  }

  private PackWriter writer(RepositoryLock lock, String folder, int bytes, PackWriter.Sink sink) {
    return new PackWriter(
        RepositoryLock.packLabel(place, tree.getClusterId()),
        bytes,
        () ->
            BackupFiles.name(folder, settings.clock().instant(), settings.random()) + lock.suffix(),
        sink);
  }

  private void putPages(String file, byte[] bytes, int length, BackupPack index)
      throws IOException {
    place.put(file, bytes, length);
    place.put(BackupFiles.spareOf(file), bytes, length);
    written.addAll(List.of(file, BackupFiles.spareOf(file)));
    tree.addFiles(BackupFile.newBuilder().setName(file).setSize(length));
  }

  /** The backup is complete by now, so an error here must not report it as failed. */
  private void deleteSnapshots(BackupSource source, boolean keepLatest) {
    try {
      source.deleteSnapshots(new Catalog(place).names(), keepLatest);
    } catch (IOException e) {
      warnings.add("cannot delete the snapshots of earlier backups: " + e.getMessage());
    }
  }

  /**
   * Anyone who can change the directory can create a snapshot with a backup's name. Only a backup
   * with a lock records the name, so a client without one finds no match and reuses no subtree.
   */
  private TreeRecord identity(TreeRecord snapshot) {
    return TreeRecord.newBuilder()
        .setName(place.supportsDelete() ? snapshot.getName() : "")
        .setRoot(snapshot.getRoot())
        .setSource(snapshot.getSource())
        .setCreatedMs(snapshot.getCreatedMs())
        .build();
  }

  /** Makes the stored data available, and returns the trees to build on. */
  private Earlier loadRepository(BackupSource source, ReusableRanges reusable)
      throws IOException, InterruptedException {
    Set<String> marked = new HashSet<>(RepositoryLock.claimed(place));
    Catalog catalog = new Catalog(place);
    Map<String, Long> packs = BackupFiles.list(place, BackupFiles.PACKS);
    marked.addAll(suspects.marked());
    Manifest previous = findPrevious(source, catalog);
    Manifest latest = previous == null ? findLatest(catalog) : previous;
    // Copying everything again shows distrust of the stored data, which later backups inherit.
    reusable.addPacks(
        packs,
        latest == null ? List.of() : describedFiles(latest.tree()),
        pack -> settings.anew() || marked.contains(BackupFiles.nameOf(pack)),
        settings.parallel());
    if (latest == null
        || settings.anew()
        || settings.verify()
        || (previous == null && !hasReusableSnapshots(latest))) {
      return Earlier.NONE;
    }
    List<BackupFile> files = soundFiles(latest, packs, marked).orElse(null);
    if (files == null) {
      return Earlier.NONE;
    }
    return new Earlier(
        previous == null
            ? null
            : new TreeBackup.Base(previous.tree().getSnapshot().getRoot(), previous.root()),
        latest.snapshots(),
        files.stream().filter(BackupRun::isPageFile).toList());
  }

  /** A manifest has an {@link #identity} only if the cluster supplied all of its data. */
  private boolean hasReusableSnapshots(Manifest backup) {
    return !backup.snapshots().isEmpty()
        && backup.tree().hasSnapshot()
        && (place.supportsDelete() || backup.tree().getSnapshot().getName().isEmpty());
  }

  /** Returns the latest backup of this directory whose snapshot still exists. */
  private @Nullable Manifest findPrevious(BackupSource source, Catalog catalog) throws IOException {
    for (TreeRecord snapshot : source.earlierSnapshots(catalog.names())) {
      TreeRecord own = identity(snapshot);
      List<TreeRecord> accepted = List.of(own, own.toBuilder().clearName().build());
      Optional<Manifest> manifest =
          readOwn(catalog, BackupSource.backupOf(snapshot))
              .filter(found -> accepted.contains(found.tree().getSnapshot()));
      if (manifest.isPresent()) {
        return manifest.get();
      }
    }
    return null;
  }

  /** Returns the latest backup of this path, or else of this cluster. */
  private @Nullable Manifest findLatest(Catalog catalog) throws IOException {
    Manifest latest = null;
    for (String name : catalog.names().reversed().stream().limit(MANIFESTS_MAX).toList()) {
      Manifest own = readOwn(catalog, name).orElse(null);
      if (own != null && !own.tree().hasTop()) {
        return latest; // Format 1 is large and has no list of files.
      } else if (own != null && own.tree().getSource().equals(tree.getSource())) {
        return own;
      }
      latest = latest == null ? own : latest;
    }
    return latest;
  }

  /** Release 0.4.0, which stores no inventory, lists the packs that it may not reuse as empty. */
  private static List<BackupFile> describedFiles(BackupTree backup) {
    return backup.hasInventory()
        ? backup.getFilesList()
        : backup.getFilesList().stream()
            .filter(file -> file.getSuspect() || !RepositoryLock.wasLocked(file.getName()))
            .toList();
  }

  private Optional<Manifest> readOwn(Catalog catalog, String name) throws IOException {
    return catalog
        .tryRead(name, _ -> {})
        .filter(manifest -> manifest.tree().getClusterId().equals(tree.getClusterId()));
  }

  /**
   * Returns the files that a backup may use, or nothing if one is missing or marked: a reused
   * subtree is not read. A prune deletes files that are listed but unused, which a walk confirms.
   */
  private Optional<List<BackupFile>> soundFiles(
      Manifest manifest, Map<String, Long> packs, Set<String> marked)
      throws IOException, InterruptedException {
    Map<String, Long> sizes = new HashMap<>(packs);
    sizes.putAll(place.list(BackupFiles.PAGES));
    sizes.putAll(place.list(BackupFiles.SPARE_PAGES));
    List<BackupFile> files = manifest.tree().getFilesList();
    if (files.stream().anyMatch(file -> !sizes.containsKey(file.getName()))) {
      try (UsedRanges used = new UsedRanges(place, settings.parallel())) {
        used.add(manifest);
        files = files.stream().filter(file -> used.uses(file.getName())).toList();
      } catch (DamagedBackupException e) {
        return Optional.empty();
      }
    }
    for (BackupFile file : files) {
      String name = file.getName();
      String copy = isPageFile(file) ? BackupFiles.spareOf(name) : name;
      if (!file.getSuspect()
          && (marked.contains(BackupFiles.nameOf(name))
              || sizes.getOrDefault(name, -1L) != file.getSize()
              || sizes.getOrDefault(copy, -1L) != file.getSize())) {
        return Optional.empty();
      }
    }
    return Optional.of(files);
  }

  private static boolean isPageFile(BackupFile file) {
    return BackupFiles.isIn(BackupFiles.PAGES, file.getName());
  }
}
