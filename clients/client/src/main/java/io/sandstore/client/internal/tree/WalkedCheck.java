package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Access;
import io.sandstore.wire.CheckedDeletion;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;

/**
 * Makes the checks of {@code DeleteTree} in the client, for a tree that is too large for one query.
 * Takes a walk and up to two queries per directory.
 */
final class WalkedCheck {
  private static final int STICKY = 01000;

  private final ClientParts client;
  private final AutomaticSnapshots snapshots;
  private final NamedEntry top;
  private final boolean lasting;
  private final CheckedDeletion.Builder result = CheckedDeletion.newBuilder();

  private final int uid;

  WalkedCheck(SandstoreClient client, NamedEntry top) throws IOException {
    this.client = client.parts();
    this.snapshots = new AutomaticSnapshots(client);
    this.top = top;
    this.lasting = client.parts().level().includes(ClusterLevel.RELEASE_0_6);
    this.uid = client.effectiveIdentity().uid();
  }

  CheckedDeletion run() throws IOException {
    FileStat parent = client.metadata().lookup(Lookup.newBuilder().setInode(top.parent()));
    requireWritable(top.parent(), top.directory());
    OrderedTasks<List<AutomaticSnapshots.Found>> queries =
        OrderedTasks.ofQueries(client.host(), this::add);
    ArrayDeque<FileStat> above = new ArrayDeque<>(List.of(parent));
    TreeWalk walk = new TreeWalk(client, top.path(), top.stat()).revisitDirectories();
    long previous = 0;
    for (TreeEntry next = walk.next(); next != null; next = walk.next()) {
      TreeEntry entry = next;
      if (entry.leaving()) {
        boolean empty = above.pop().inode() == previous;
        queries.add(() -> inspect(entry, empty));
      } else {
        requireNotSticky(above.getFirst(), entry);
        if (entry.stat().isDirectory()) {
          above.push(entry.stat());
        }
      }
      previous = entry.stat().inode();
    }
    queries.finish();
    return result.build();
  }

  private List<AutomaticSnapshots.Found> inspect(TreeEntry directory, boolean empty)
      throws IOException {
    List<AutomaticSnapshots.Found> found = snapshots.of(directory);
    if (!empty || (!found.isEmpty() && !owns(directory.stat()))) {
      requireWritable(directory.stat().inode(), directory.below(top.path()));
    }
    return found;
  }

  private void requireWritable(long directory, String path) throws IOException {
    Access.Builder op =
        Access.newBuilder()
            .setInode(directory)
            .setMask(SandstoreClient.WRITE | SandstoreClient.EXECUTE);
    try {
      Attempts.run(() -> client.metadata().access(op), Errno.ESTALE);
    } catch (PosixException e) {
      throw new PosixException(e.errno(), path + ": " + e.getMessage());
    }
  }

  private boolean owns(FileStat file) {
    return uid == 0 || uid == file.uid();
  }

  private void requireNotSticky(FileStat directory, TreeEntry entry) throws PosixException {
    if ((directory.mode() & STICKY) != 0 && !owns(directory) && !owns(entry.stat())) {
      throw new PosixException(
          Errno.EPERM,
          entry.below(top.path()) + " belongs to another user and is in a sticky directory");
    }
  }

  private void add(List<AutomaticSnapshots.Found> all) throws PosixException {
    for (AutomaticSnapshots.Found found : all) {
      TreeRecord snapshot = found.snapshot();
      requireDisposable(found.directory(), snapshot);
      result.setSnapshots(result.getSnapshots() + 1);
      if (SnapshotPurposes.isForUndelete(snapshot)) {
        long leftMs =
            snapshot.getCreatedMs() + snapshot.getTtlMs() - client.host().clock().millis();
        result.setScheduledTtlMs(Math.max(result.getScheduledTtlMs(), Math.max(1, leftMs)));
      }
    }
  }

  private void requireDisposable(TreeEntry directory, TreeRecord snapshot) throws PosixException {
    String path = Snapshots.path(directory.below(top.path()), snapshot.getName());
    if (AutomaticSnapshots.givesWay(snapshot, lasting)) {
      return;
    }
    SnapshotPurpose purpose = SnapshotPurposes.of(snapshot);
    if (purpose == SnapshotPurpose.BACKUP) {
      throw new PosixException(
          Errno.ENOTEMPTY,
          "a backup may be reading %s: delete that snapshot once the backup has ended"
              .formatted(path));
    }
    if (!SnapshotPurposes.isDisposable(snapshot)) {
      throw new PosixException(
          Errno.ENOTEMPTY, "it has named snapshots, such as %s: delete them first".formatted(path));
    }
    boolean byOwner = owns(directory.stat()) && snapshot.getCreator() != 0;
    if (uid != 0
        && uid != snapshot.getCreator()
        && !byOwner
        && purpose != SnapshotPurpose.BACKUP_BASE) {
      throw new PosixException(Errno.EPERM, "another user created the snapshot " + path);
    }
  }
}
