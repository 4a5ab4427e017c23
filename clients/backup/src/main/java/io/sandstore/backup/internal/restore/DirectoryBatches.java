package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.restore.RestoredDirectory.Name;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.trees.write.TreeBatch;
import io.sandstore.trees.write.TreeWriter;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Creates the directories of a restore, in batches where no name can conflict. Not thread-safe. */
final class DirectoryBatches {

  /** A directory that exists or has been requested. */
  static final class Planned {
    final TreePath path;
    private final StepBatch.Target target;

    /** Null until the next flush, and if it could not be created. */
    @Nullable RestoredDirectory directory;

    Planned(RestoredDirectory existing) {
      this(existing.path(), StepBatch.existing(existing.handle().inode()));
      this.directory = existing;
    }

    private Planned(TreePath path, StepBatch.Target target) {
      this.path = path;
      this.target = target;
    }
  }

  private record Pending(Planned parent, Planned child, Entry entry) {}

  private final SandstoreClient client;
  private final ExistingEntries existing;
  private final TreeWriter writer;
  private final RestoreLog log;
  private final RestoreListener listener;
  private final TreeBatch batch;
  private final List<Pending> pending = new ArrayList<>();

  DirectoryBatches(
      SandstoreClient client, ExistingEntries existing, RestoreLog log, RestoreListener listener) {
    this.client = client;
    this.existing = existing;
    this.writer = new TreeWriter(client);
    this.log = log;
    this.listener = listener;
    this.batch = new TreeBatch(client);
  }

  /** Returns null if the directory has already failed. Failures go to the log. */
  @Nullable Planned add(Planned parent, Entry entry) throws IOException {
    RestoredDirectory above = parent.directory;
    if (above != null && !above.wasEmpty()) {
      return createAlone(new Name(above, entry.name()), entry);
    }
    TreePath path = parent.path.resolve(entry.name());
    StepBatch.Result result = cause -> log.failOrThrow(path + " and its contents", cause);
    Planned child =
        new Planned(
            path,
            batch.mkdir(parent.target, entry.name(), ExistingEntries.UNFINISHED_DIRECTORY, result));
    pending.add(new Pending(parent, child, entry));
    return child;
  }

  private @Nullable Planned createAlone(Name at, Entry entry) throws IOException {
    RestoredDirectory created;
    try {
      created = createOrReuse(at, entry);
    } catch (IOException e) {
      log.failOrThrow(at.path() + " and its contents", e);
      return null;
    }
    listener.created(entry, created.handle().inode(), created.path());
    return new Planned(created);
  }

  /** Its owner can write the directory until it gets its attributes. */
  RestoredDirectory createOrReuse(Name at, Entry entry) throws IOException {
    FileStat old = existing.find(at);
    if (old != null && old.isDirectory()) {
      return existing.reuse(at.path(), old, false, entry.metadata().getAttributes());
    }
    FileStat created =
        writer.create(
            NewEntry.directory(at.inCluster(), ExistingEntries.UNFINISHED_DIRECTORY)
                .with(existing.admit(at, old, entry).policy()));
    return new RestoredDirectory(
        client.directory(created.inode()), at.path(), created, true, false);
  }

  /** Returns when every directory exists or has failed. */
  void flush() throws IOException {
    batch.flush();
    for (Pending next : pending) {
      long inode = next.child.target.inode();
      RestoredDirectory above = next.parent.directory;
      if (inode != 0 && above != null) {
        next.child.directory =
            new RestoredDirectory(
                client.directory(inode), next.child.path, above.before(), true, false);
        listener.created(next.entry, inode, next.child.path);
      }
    }
    pending.clear();
  }
}
