package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.ScratchTable;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.restore.DirectoryBatches.Planned;
import io.sandstore.backup.internal.restore.RestoredDirectory.Name;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.task.internal.TaskGroup;
import io.sandstore.trees.write.Existing;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.trees.write.TreeWriter;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Restores the entries of one tree, after a {@link Survey}. Its walk creates the directories, and
 * collects the files in a bounded window that is restored while the next one fills. A directory
 * gets its attributes after its contents.
 */
public final class TreeRestore implements Closeable {

  private static final int WINDOW_ENTRIES = 8192;
  private static final int WINDOW_WEIGHT = 4 << 20;

  private record Finished(RestoredDirectory directory, Entry entry) {}

  /** A file in a directory, or the directory itself when the walk leaves it. */
  private record Visited(Planned at, Entry entry, boolean leaves) {}

  /** The names that one file has in the window. */
  private final class File implements SharedRanges.Candidate, SmallFiles.Item {
    final Entry entry;
    final List<Name> names = new ArrayList<>(1);

    /** The restored file, or 0. */
    long inode;

    boolean allowsBatch;

    /** A batch has created it under its first name, which is not counted yet. */
    boolean batched;

    @Nullable NewAttributes missingAttributes;

    File(Entry entry) {
      this.entry = entry;
    }

    @Override
    public Entry entry() {
      return entry;
    }

    @Override
    public @Nullable FileStat findRestored() throws IOException {
      return existing.findRestored(names.getFirst(), entry.metadata());
    }

    @Override
    public Name location() {
      return names.getFirst();
    }

    @Override
    public void created(long created, @Nullable NewAttributes missing) {
      inode = created;
      batched = true;
      missingAttributes = missing;
    }

    boolean needsRequests() {
      return !batched || missingAttributes != null || names.size() > 1;
    }
  }

  /** Entries that are restored together. */
  private static final class Window {
    final List<File> files = new ArrayList<>();
    final Map<Long, File> linked = new HashMap<>();
    final List<Finished> finished = new ArrayList<>();

    void add(RestoredDirectory parent, File file) {
      File known = file.entry.isLinked() ? linked.putIfAbsent(file.entry.inode(), file) : null;
      if (known == null) {
        files.add(file);
      }
      (known == null ? file : known).names.add(new Name(parent, file.entry.name()));
    }
  }

  private final SandstoreClient client;
  private final SuspectPacks repository;
  private final RestoredDirectory top;
  private final ExistingEntries existing;
  private final TreeWriter writer;
  private final RestoreLog log;
  private final Parallel parallel;
  private final Progress progress;
  private final SharedRanges shared;
  private final FileData data;
  private final SmallFiles batches;

  /** For each file with hard links, its restored inode or 0. */
  private final ScratchTable linked = new ScratchTable(1);

  private final AtomicLong files = new AtomicLong();
  private final AtomicLong bytes = new AtomicLong();

  public TreeRestore(RestoreParts parts, RestoredDirectory top, ExistingEntries existing) {
    this(parts, top, existing, parts.progress);
  }

  TreeRestore(
      RestoreParts parts, RestoredDirectory top, ExistingEntries existing, Progress progress) {
    this.client = parts.client;
    this.repository = parts.repository;
    this.top = top;
    this.existing = existing;
    this.writer = new TreeWriter(client);
    this.log = parts.log;
    this.parallel = parts.parallel;
    this.progress = progress;
    this.shared = parts.shared;
    this.data = new FileData(repository, shared, progress);
    this.batches = new SmallFiles(client, data, parallel);
  }

  public void run(Manifest manifest, RestoreListener listener)
      throws IOException, InterruptedException {
    try (TaskGroup background = parallel.background()) {
      if (!manifest.isPartial()) {
        listener.created(manifest.root(), top.handle().inode(), top.path());
      }
      Creation creation = new Creation(listener, background);
      manifest.walk(repository, new Planned(top), creation);
      creation.finish();
    }
  }

  public long files() {
    return files.get();
  }

  public long bytes() {
    return bytes.get();
  }

  private final class Creation implements Manifest.Visitor<Planned> {
    private final DirectoryBatches directories;
    private final TaskGroup background;
    private final List<Visited> visited = new ArrayList<>();
    private long weight;

    Creation(RestoreListener listener, TaskGroup background) {
      this.directories = new DirectoryBatches(client, existing, log, listener);
      this.background = background;
    }

    @Override
    public @Nullable Planned enter(Planned parent, Entry entry) throws IOException {
      return directories.add(parent, entry);
    }

    @Override
    public void file(Planned parent, Entry entry) throws IOException, InterruptedException {
      add(new Visited(parent, entry, false));
    }

    @Override
    public void leave(Planned directory, Entry entry) throws IOException, InterruptedException {
      add(new Visited(directory, entry, true));
    }

    @Override
    public void damaged(Planned directory, DamagedBackupException error) throws IOException {
      log.failOrThrow("some entries of " + directory.path, error);
    }

    private void add(Visited next) throws IOException, InterruptedException {
      visited.add(next);
      weight += next.entry.weight();
      if (visited.size() >= WINDOW_ENTRIES || weight >= WINDOW_WEIGHT) {
        Window full = takeWindow();
        background.start(() -> restore(full));
      }
    }

    /** Omits the entries of directories that could not be created, which the log has. */
    private Window takeWindow() throws IOException {
      directories.flush();
      Window window = new Window();
      for (Visited next : visited) {
        RestoredDirectory directory = next.at.directory;
        if (directory != null && next.leaves) {
          window.finished.add(new Finished(directory, next.entry));
        } else if (directory != null) {
          window.add(directory, new File(next.entry));
        }
      }
      visited.clear();
      weight = 0;
      return window;
    }

    void finish() throws IOException, InterruptedException {
      Window last = takeWindow();
      background.awaitAll();
      restore(last);
    }
  }

  private void restore(Window window) throws IOException, InterruptedException {
    for (File file : window.linked.values()) {
      file.inode = linked.get(linked.findOrAdd(file.entry.inode(), 0), 0);
    }
    List<File> missing = window.files.stream().filter(file -> file.inode == 0).toList();
    shared.stage(missing, parallel);
    createInBatches(missing.stream().filter(file -> batches.accepts(file.entry)).toList());
    List<File> remaining = new ArrayList<>();
    for (File file : window.files) {
      if (file.needsRequests()) {
        remaining.add(file);
      } else {
        restore(file);
      }
    }
    parallel.untilFailure(remaining, this::restore);
    for (File file : window.linked.values()) {
      linked.set(linked.find(file.entry.inode(), 0), 0, file.inode);
    }
    parallel.untilFailure(window.finished, this::finishDirectory);
  }

  private void createInBatches(List<File> small) throws IOException, InterruptedException {
    boolean needsLookups = small.stream().anyMatch(file -> !file.location().parent().wasEmpty());
    (needsLookups ? parallel : parallel.atMost(1)).untilFailure(small, this::checkName);
    batches.create(small.stream().filter(file -> file.allowsBatch).toList());
  }

  private void checkName(File file) throws IOException {
    try {
      file.allowsBatch = existing.allowsBatch(file.location());
    } catch (IOException e) {
      // An error of one entry recurs in restore, which reports it for each name.
      if (!RestoreLog.affectsOneEntry(e)) {
        throw e;
      }
    }
  }

  /** Creates a file under the first name that works, and links the others to it. */
  private void restore(File file) throws IOException {
    DamagedBackupException damage = null;
    for (Name name : file.names) {
      try {
        if (damage != null) {
          throw damage;
        }
        if (file.batched) {
          completeBatched(file);
        } else if (file.inode != 0) {
          link(file, name);
        } else {
          create(file, name);
        }
        files.incrementAndGet();
        progress.file();
      } catch (DamagedBackupException e) {
        damage = e;
        log.failOrThrow(name.path().toString(), e);
      } catch (IOException e) {
        log.failOrThrow(name.path().toString(), e);
      }
    }
  }

  private void completeBatched(File file) throws IOException {
    file.batched = false;
    progress.bytes(file.entry.size());
    if (file.missingAttributes != null) {
      setAttributes(file.inode, file.missingAttributes);
    }
    bytes.addAndGet(file.entry.size());
  }

  private void create(File file, Name name) throws IOException {
    Entry entry = file.entry;
    FileStat present = existing.findRestored(name, entry.metadata());
    if (present == null) {
      ExistingEntries.Admitted admitted = existing.admit(name, existing.find(name), entry);
      // The data gets its name first, so that a rejected attribute does not lose it.
      file.inode = createUnfinished(name.inCluster(), entry, admitted.policy());
      setAttributes(file.inode, StoredMetadata.attributes(admitted.metadata()));
    } else {
      file.inode = present.inode();
      progress.bytes(entry.bytes());
    }
    bytes.addAndGet(entry.bytes());
  }

  /** Creates anything but a directory, without its attributes, and returns its inode. */
  private long createUnfinished(EntryName at, Entry entry, Existing policy) throws IOException {
    FileStat stat = StoredMetadata.stat(entry.metadata());
    if (stat.isFile()) {
      NewEntry file = NewEntry.file(at, ExistingEntries.UNFINISHED_FILE).with(policy);
      byte[] small = data.readIfSmall(entry);
      return small == null
          ? writer.write(file, out -> data.write(entry, out))
          : writer.write(file, small);
    }
    NewEntry other =
        stat.isSymlink()
            ? NewEntry.symlink(at, entry.metadata().getTarget())
            : NewEntry.node(at, stat.type(), ExistingEntries.UNFINISHED_FILE, stat.device());
    return writer.create(other.with(policy)).inode();
  }

  /** Links a restored file, which becomes no more open than the entry that the name had. */
  private void link(File file, Name name) throws IOException {
    FileStat old = existing.find(name);
    if (old != null && old.inode() == file.inode) {
      return;
    }
    ExistingEntries.Admitted admitted = existing.admit(name, old, file.entry);
    int mode = admitted.metadata().getAttributes().getMode();
    if (mode != file.entry.metadata().getAttributes().getMode()) {
      int narrower = client.inode(file.inode).stat().mode() & mode;
      setAttributes(file.inode, NewAttributes.of(AttributeChange.NONE.withMode(narrower)));
    }
    writer.link(file.inode, name.inCluster(), admitted.policy());
  }

  private void finishDirectory(Finished done) throws IOException {
    try {
      DirectoryEntry metadata = existing.finalAttributes(done.directory, done.entry.metadata());
      setAttributes(done.directory.handle().inode(), StoredMetadata.attributes(metadata));
    } catch (IOException e) {
      log.failOrThrow(done.directory.path().toString(), e);
    }
  }

  /** An entry that could not get its owner counts as failed, although it has its mode and times. */
  private void setAttributes(long inode, NewAttributes attributes) throws IOException {
    PosixException refusal = writer.setAttributes(inode, attributes).orElse(null);
    if (refusal != null) {
      throw new PosixException(
          Errno.EPERM, "cannot set the owner or extended attributes: " + refusal.getMessage());
    }
  }

  @Override
  public void close() throws IOException {
    linked.close();
  }
}
