package io.sandstore.backup;

import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Restores the entries of a backup in two walks. The first finds the totals and the shared ranges.
 * The second creates the directories, and collects the files in a bounded window that is restored
 * in parallel. A directory gets its attributes after its contents.
 */
final class TreeRestore implements Closeable {

  private static final int WINDOW_ENTRIES = 8192;
  private static final int WINDOW_WEIGHT = 4 << 20;

  /** Learns of the restored entries. */
  interface Listener {
    /** Receives each entry of the backup, before anything is restored. */
    void found(Entry entry);

    /** Receives a directory before its contents are restored. */
    void created(Entry directory, long inode, TreePath path) throws IOException;
  }

  private record Directory(SandDirectory handle, TreePath path) {}

  private record Finished(Directory directory, Entry entry) {}

  /** The names that one file has in the window. */
  private final class File implements SharedRanges.Candidate {
    final Entry entry;
    final List<EntryWriter.Location> names = new ArrayList<>(1);

    /** The restored file, or 0. */
    volatile long inode;

    File(Entry entry) {
      this.entry = entry;
    }

    @Override
    public Entry entry() {
      return entry;
    }

    @Override
    public @Nullable FileStat findRestored() throws IOException {
      return writer.findRestored(names.getFirst(), entry.metadata());
    }
  }

  private final SandstoreClient client;
  private final SuspectPacks repository;
  private final Directory top;
  private final EntryWriter writer;
  private final RestoreLog log;
  private final int parallel;
  private final Progress progress;
  private final SharedRanges shared;
  private final FileData data;

  /** For each file with hard links, its restored inode or 0. */
  private final ScratchTable linked = new ScratchTable(1);

  private final List<File> window = new ArrayList<>();
  private final Map<Long, File> linkedInWindow = new HashMap<>();
  private final List<Finished> finished = new ArrayList<>();
  private int windowEntries;
  private long windowWeight;

  private final AtomicLong files = new AtomicLong();
  private final AtomicLong bytes = new AtomicLong();

  TreeRestore(
      SandstoreClient client,
      BackupPlace place,
      String target,
      EntryWriter writer,
      RestoreLog log,
      int parallel,
      Progress progress)
      throws IOException {
    this.client = client;
    this.repository = new SuspectPacks(place);
    this.top = new Directory(client.openDirectory(target), new TreePath(target));
    this.writer = writer;
    this.log = log;
    this.parallel = parallel;
    this.progress = progress;
    this.shared = new SharedRanges(client, repository, top.handle);
    this.data = new FileData(repository, shared, progress);
  }

  void run(Manifest manifest, Listener listener) throws IOException, InterruptedException {
    writer.reportIfWider(
        top.path::toString,
        client.inode(top.handle.inode()).stat(),
        manifest.root().metadata().getAttributes());
    try {
      Survey survey = new Survey(listener);
      manifest.walk(repository, top, survey);
      progress.begins(survey.totalBytes, survey.totalFiles);
      listener.created(manifest.root(), top.handle.inode(), top.path);
      manifest.walk(repository, top, new Creation(listener));
      flush();
    } finally {
      repository.markFound(log::warn);
    }
    for (String file : repository.corruptPageFiles()) {
      log.warn(file + ": is corrupt or missing; read its spare copy instead");
    }
  }

  long files() {
    return files.get();
  }

  long bytes() {
    return bytes.get();
  }

  private final class Survey implements Manifest.Visitor<Directory> {
    private final Listener listener;
    long totalFiles;
    long totalBytes;

    Survey(Listener listener) {
      this.listener = listener;
    }

    @Override
    public Directory enter(Directory parent, Entry directory) {
      return parent;
    }

    @Override
    public void file(Directory parent, Entry file) throws IOException {
      listener.found(file);
      totalFiles++;
      if (file.isLinked()) {
        if (linked.find(file.inode(), 0) != ScratchTable.NONE) {
          return;
        }
        linked.add(file.inode(), 0);
      }
      totalBytes += file.bytes();
      shared.count(file);
    }

    @Override
    public void leave(Directory directory, Entry entry) {
      listener.found(entry);
    }

    @Override
    public void damaged(Directory directory, DamagedBackupException error) {
      // The second walk reports it.
    }
  }

  private final class Creation implements Manifest.Visitor<Directory> {
    private final Listener listener;

    Creation(Listener listener) {
      this.listener = listener;
    }

    @Override
    public @Nullable Directory enter(Directory parent, Entry entry) throws IOException {
      TreePath path = parent.path.resolve(entry.name());
      SandDirectory created;
      try {
        created = writer.createDirectory(location(parent, entry), entry.metadata().getAttributes());
      } catch (IOException e) {
        log.failOrThrow(path + " and its contents", e);
        return null;
      }
      listener.created(entry, created.inode(), path);
      return new Directory(created, path);
    }

    @Override
    public void file(Directory parent, Entry entry) throws IOException, InterruptedException {
      File file = entry.isLinked() ? linkedInWindow.get(entry.inode()) : null;
      if (file == null) {
        file = new File(entry);
        window.add(file);
        if (entry.isLinked()) {
          file.inode = linked.get(linked.findOrAdd(entry.inode(), 0), 0);
          linkedInWindow.put(entry.inode(), file);
        }
      }
      file.names.add(location(parent, entry));
      added(entry);
    }

    @Override
    public void leave(Directory directory, Entry entry) throws IOException, InterruptedException {
      finished.add(new Finished(directory, entry));
      added(entry);
    }

    @Override
    public void damaged(Directory directory, DamagedBackupException error) throws IOException {
      log.failOrThrow("some entries of " + directory.path, error);
    }
  }

  private static EntryWriter.Location location(Directory parent, Entry entry) {
    TreePath path = parent.path.resolve(entry.name());
    return new EntryWriter.Location(parent.handle, entry.name(), path::toString);
  }

  private void added(Entry entry) throws IOException, InterruptedException {
    windowWeight += entry.weight();
    if (++windowEntries >= WINDOW_ENTRIES || windowWeight >= WINDOW_WEIGHT) {
      flush();
    }
  }

  private void flush() throws IOException, InterruptedException {
    shared.stage(window.stream().filter(file -> file.inode == 0).toList(), parallel);
    RestoreBatches batches = new RestoreBatches(client, parallel);
    try {
      Parallel.untilFailure(parallel, window, file -> batchOrRestore(file, batches));
    } catch (IOException e) {
      batches.flushAfter(e);
      throw e;
    }
    batches.flush();
    for (File file : linkedInWindow.values()) {
      linked.set(linked.find(file.entry.inode(), 0), 0, file.inode);
    }
    Parallel.untilFailure(parallel, finished, this::setAttributes);
    window.clear();
    linkedInWindow.clear();
    finished.clear();
    windowEntries = 0;
    windowWeight = 0;
  }

  private void batchOrRestore(File file, RestoreBatches batches) throws IOException {
    NewFile small = file.inode == 0 && client.supportsBatches() ? readForBatch(file) : null;
    if (small == null) {
      restore(file, null);
    } else {
      batches.add(small, created -> restore(file, created));
    }
  }

  private @Nullable NewFile readForBatch(File file) throws IOException {
    try {
      return writer.readForBatch(file.names.getFirst(), file.entry, data);
    } catch (IOException e) {
      if (!RestoreLog.affectsOneEntry(e)) {
        throw e;
      }
      return null; // The error recurs in restore, which reports it for each name.
    }
  }

  /**
   * Creates a file under the first name that works, and links the others to it.
   *
   * @param batched the file, if a batch has already created it under the first name
   */
  private void restore(File file, @Nullable FileStat batched) throws IOException {
    DamagedBackupException damage = null;
    for (EntryWriter.Location name : file.names) {
      try {
        if (damage != null) {
          throw damage;
        }
        if (file.inode != 0) {
          writer.link(file.inode, name);
        } else {
          create(file, name, batched);
        }
        files.incrementAndGet();
        progress.file();
      } catch (DamagedBackupException e) {
        damage = e;
        log.failOrThrow(name.path().get(), e);
      } catch (IOException e) {
        log.failOrThrow(name.path().get(), e);
      }
    }
  }

  private void create(File file, EntryWriter.Location name, @Nullable FileStat batched)
      throws IOException {
    Entry entry = file.entry;
    FileStat present = batched != null ? batched : writer.findRestored(name, entry.metadata());
    if (present == null) {
      file.inode = writer.create(name, entry, data).inode();
    } else {
      file.inode = present.inode();
      progress.bytes(entry.bytes());
    }
    if (present == null || batched != null) {
      writer.setAttributes(file.inode, entry.metadata());
    }
    bytes.addAndGet(entry.bytes());
  }

  private void setAttributes(Finished done) throws IOException {
    try {
      writer.setAttributes(done.directory.handle.inode(), done.entry.metadata());
    } catch (IOException e) {
      log.failOrThrow(done.directory.path.toString(), e);
    }
  }

  @Override
  public void close() throws IOException {
    linked.close();
    shared.close();
  }
}
