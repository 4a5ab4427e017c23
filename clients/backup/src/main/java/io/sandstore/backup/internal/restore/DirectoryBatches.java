package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.restore.EntryWriter.Directory;
import io.sandstore.backup.internal.restore.EntryWriter.Location;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.StepBatch;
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
    @Nullable Directory directory;

    Planned(Directory existing) {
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
  private final EntryWriter writer;
  private final RestoreLog log;
  private final RestoreListener listener;
  private final StepBatch batch;
  private final List<Pending> pending = new ArrayList<>();

  DirectoryBatches(
      SandstoreClient client, EntryWriter writer, RestoreLog log, RestoreListener listener) {
    this.client = client;
    this.writer = writer;
    this.log = log;
    this.listener = listener;
    this.batch = new StepBatch(client.parts());
  }

  /** Returns null if the directory has already failed. Failures go to the log. */
  @Nullable Planned add(Planned parent, Entry entry) throws IOException {
    Directory above = parent.directory;
    if (above != null && !above.wasEmpty()) {
      return createAlone(new Location(above, entry.name()), entry);
    }
    TreePath path = parent.path.resolve(entry.name());
    StepBatch.Result result =
        cause -> {
          if (parent.target.inode() != 0) { // Otherwise the parent's failure covers it.
            log.failOrThrow(path + " and its contents", cause);
          }
        };
    Planned child =
        new Planned(
            path,
            batch.mkdir(parent.target, entry.name(), EntryWriter.UNFINISHED_DIRECTORY, result));
    pending.add(new Pending(parent, child, entry));
    return child;
  }

  private @Nullable Planned createAlone(Location at, Entry entry) throws IOException {
    Directory created;
    try {
      created = writer.createDirectory(at, entry);
    } catch (IOException e) {
      log.failOrThrow(at.path() + " and its contents", e);
      return null;
    }
    listener.created(entry, created.handle().inode(), created.path());
    return new Planned(created);
  }

  /** Returns when every directory exists or has failed. */
  void flush() throws IOException {
    batch.flush();
    for (Pending next : pending) {
      long inode = next.child.target.inode();
      Directory above = next.parent.directory;
      if (inode != 0 && above != null) {
        next.child.directory =
            new Directory(client.directory(inode), next.child.path, above.before(), true, false);
        listener.created(next.entry, inode, next.child.path);
      }
    }
    pending.clear();
  }
}
