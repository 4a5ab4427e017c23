package io.sandstore.backup;

import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.DirectoryEntry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Restores the entries of a backup in order: directories, files, then directory attributes. */
final class TreeRestore {

  private final SandstoreClient client;
  private final Manifest manifest;
  private final String target;
  private final EntryWriter writer;
  private final RestoreLog log;
  private final int parallel;
  private final Progress progress;

  /** The restored directories by their inode in the backup. */
  private final Map<Long, SandDirectory> directories = new HashMap<>();

  private final AtomicLong files = new AtomicLong();
  private final AtomicLong bytes = new AtomicLong();

  TreeRestore(
      SandstoreClient client,
      Manifest manifest,
      String target,
      EntryWriter writer,
      RestoreLog log,
      int parallel,
      Progress progress) {
    this.client = client;
    this.manifest = manifest;
    this.target = target;
    this.writer = writer;
    this.log = log;
    this.parallel = parallel;
    this.progress = progress;
  }

  void run(BackupPlace place) throws IOException, InterruptedException {
    SandDirectory root = client.openDirectory(target);
    directories.put(manifest.root(), root);
    writer.reportIfWider(
        () -> target, client.stat(target), manifest.tree().getRoot().getAttributes());
    List<BackupEntry> created = createDirectories();
    List<List<BackupEntry>> inodes = groupByInode();
    progress.begins(
        inodes.stream().mapToLong(names -> FileData.bytes(names.getFirst().getEntry())).sum(),
        inodes.stream().mapToLong(List::size).sum());
    SuspectPacks suspects = new SuspectPacks(place);
    try (FileData data = new FileData(client, suspects, manifest, progress)) {
      data.stageSharedRanges(
          root,
          inodes.stream().map(List::getFirst).toList(),
          entry -> writer.findRestored(location(entry), entry.getEntry()),
          parallel);
      restoreInodes(inodes, data);
    } finally {
      suspects.markFound(log::warn);
    }
    Parallel.untilFailure(
        parallel,
        created.reversed(),
        entry -> setAttributes(Manifest.inode(entry), entry.getEntry()));
    setAttributes(manifest.root(), manifest.tree().getRoot());
  }

  long files() {
    return files.get();
  }

  long bytes() {
    return bytes.get();
  }

  /** Returns the inode of the directory that was restored for one of the backup, or 0. */
  long restoredInode(long directory) {
    SandDirectory restored = directories.get(directory);
    return restored == null ? 0 : restored.inode();
  }

  /** Returns the directories that now exist, parents first. */
  private List<BackupEntry> createDirectories() throws IOException {
    List<BackupEntry> created = new ArrayList<>();
    for (BackupEntry entry : manifest.tree().getEntriesList()) {
      if (Manifest.isDirectory(entry) && directories.containsKey(entry.getDirectory())) {
        try {
          directories.put(
              Manifest.inode(entry),
              writer.createDirectory(location(entry), entry.getEntry().getAttributes()));
          created.add(entry);
        } catch (IOException e) {
          log.failOrThrow(path(entry) + " and its contents", e);
        }
      }
    }
    return created;
  }

  /** Returns the names of each file whose directory exists. */
  private List<List<BackupEntry>> groupByInode() {
    List<List<BackupEntry>> inodes = new ArrayList<>();
    Map<Long, List<BackupEntry>> linked = new HashMap<>();
    for (BackupEntry entry : manifest.tree().getEntriesList()) {
      if (Manifest.isDirectory(entry) || !directories.containsKey(entry.getDirectory())) {
        continue;
      }
      if (entry.getEntry().getAttributes().getLinks() <= 1) {
        inodes.add(List.of(entry));
        continue;
      }
      List<BackupEntry> names =
          linked.computeIfAbsent(Manifest.inode(entry), i -> new ArrayList<>());
      if (names.isEmpty()) {
        inodes.add(names);
      }
      names.add(entry);
    }
    return inodes;
  }

  private void restoreInodes(List<List<BackupEntry>> inodes, FileData data)
      throws IOException, InterruptedException {
    RestoreBatches batches = new RestoreBatches(client, parallel);
    try {
      Parallel.untilFailure(parallel, inodes, names -> batchOrRestore(names, data, batches));
    } catch (IOException e) {
      batches.flushAfter(e);
      throw e;
    }
    batches.flush();
  }

  private void batchOrRestore(List<BackupEntry> names, FileData data, RestoreBatches batches)
      throws IOException {
    NewFile small = client.supportsBatches() ? readForBatch(names.getFirst(), data) : null;
    if (small == null) {
      restoreInode(names, data, null);
    } else {
      batches.add(small, created -> restoreInode(names, data, created));
    }
  }

  private @Nullable NewFile readForBatch(BackupEntry name, FileData data) throws IOException {
    try {
      return writer.readForBatch(location(name), name.getEntry(), data);
    } catch (IOException e) {
      if (!RestoreLog.affectsOneEntry(e)) {
        throw e;
      }
      return null; // The error recurs in restoreInode, which reports it for each name.
    }
  }

  /**
   * Creates a file under the first name that works, and links the others to it.
   *
   * @param batched the file, if a batch has already created it under the first name
   */
  private void restoreInode(List<BackupEntry> names, FileData data, @Nullable FileStat batched)
      throws IOException {
    FileStat file = null;
    DamagedBackupException damage = null;
    for (BackupEntry name : names) {
      DirectoryEntry entry = name.getEntry();
      EntryWriter.Location location = location(name);
      try {
        if (damage != null) {
          throw damage;
        }
        if (file != null) {
          writer.link(file.inode(), location);
        } else if (batched != null) {
          file = batched;
          progress.bytes(FileData.bytes(entry));
          writer.setAttributes(file.inode(), entry);
          bytes.addAndGet(FileData.bytes(entry));
        } else {
          file = writer.findRestored(location, entry);
          if (file != null) {
            progress.bytes(FileData.bytes(entry));
          } else {
            file = writer.create(location, entry, data);
            writer.setAttributes(file.inode(), entry);
          }
          bytes.addAndGet(FileData.bytes(entry));
        }
        files.incrementAndGet();
        progress.file();
      } catch (DamagedBackupException e) {
        damage = e;
        log.failOrThrow(path(name), e);
      } catch (IOException e) {
        log.failOrThrow(path(name), e);
      }
    }
  }

  private void setAttributes(long directory, DirectoryEntry entry) throws IOException {
    try {
      writer.setAttributes(restoredInode(directory), entry);
    } catch (IOException e) {
      log.failOrThrow(Manifest.below(target, manifest.path(directory)), e);
    }
  }

  private EntryWriter.Location location(BackupEntry entry) {
    return new EntryWriter.Location(
        Objects.requireNonNull(directories.get(entry.getDirectory())),
        entry.getEntry().getName(),
        () -> path(entry));
  }

  private String path(BackupEntry entry) {
    return Manifest.below(target, manifest.path(entry));
  }
}
