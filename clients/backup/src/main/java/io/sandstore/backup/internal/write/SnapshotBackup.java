package io.sandstore.backup.internal.write;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.Pages;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.BackupSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Stores the snapshots in a tree, each as a tree of its own (decision 149). One that an earlier
 * backup has is not read again.
 */
record SnapshotBackup(
    BackupSource source,
    SuspectPacks repository,
    DataCopy data,
    PackWriter pages,
    Parallel parallel,
    Consumer<String> warnings) {

  /** Building on a tree ends the current page file, which is not worth it for a smaller one. */
  private static final int BASE_ENTRIES_MIN = 1000;

  /** Inode numbers repeat if a cluster's disks are rolled back, so the root is not enough. */
  private record Identity(long root, long createdMs, String name) {
    static Identity of(TreeRecord snapshot) {
      return new Identity(snapshot.getRoot(), snapshot.getCreatedMs(), snapshot.getName());
    }
  }

  /**
   * @param kept oldest first
   * @param stored those of an earlier backup that has all its data and files
   */
  List<BackupSnapshot> run(List<TreeRecord> kept, List<Manifest.Snapshot> stored)
      throws IOException, InterruptedException {
    Map<Identity, Entry> known = new HashMap<>();
    stored.forEach(each -> known.put(Identity.of(each.record()), each.root()));
    Map<Long, TreeBackup.Base> bases = new HashMap<>();
    List<BackupSnapshot> all = new ArrayList<>();
    for (TreeRecord snapshot : kept) {
      boolean comparable = snapshot.getInodes() != 0 && !SnapshotPurposes.isRelocated(snapshot);
      Entry root = known.get(Identity.of(snapshot));
      if (root == null) {
        root = copy(snapshot, comparable ? bases.get(snapshot.getSource()) : null);
      }
      if (root != null) {
        all.add(
            BackupSnapshot.newBuilder()
                .setRecord(snapshot)
                .setTop(Pages.ofEntries(List.of(root)))
                .build());
        if (comparable && root.below().names() >= BASE_ENTRIES_MIN) {
          bases.put(snapshot.getSource(), new TreeBackup.Base(snapshot.getRoot(), root));
        }
      }
    }
    return all;
  }

  /** Returns null if the snapshot is deleted meanwhile. */
  private @Nullable Entry copy(TreeRecord snapshot, TreeBackup.@Nullable Base base)
      throws IOException, InterruptedException {
    if (base != null) {
      pages.flush();
    }
    BackupSource tree = source.of(snapshot);
    try {
      Entry root =
          new TreeBackup(tree, repository, data, pages, parallel)
              .run(new TreePath(tree.path()), base);
      tree.requirePresent();
      return root;
    } catch (PosixException e) {
      if ((e.errno() != Errno.ESTALE && e.errno() != Errno.ENOENT) || tree.hasSnapshot(snapshot)) {
        throw e;
      }
      warnings.accept(tree.path() + ": was removed during the backup, which omits it");
      return null;
    }
  }
}
