package io.sandstore.csi;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import java.io.IOException;

/** Gives a volume to a pod's fsGroup, as the kubelet does with the policy OnRootMismatch. */
record VolumeGroup(int gid) {
  private static final int DIRECTORY_BITS = 02770;
  private static final int FILE_BITS = 0660;

  static VolumeGroup parse(String text) {
    if (!text.matches("[0-9]{1,10}") || Long.parseLong(text) > Integer.MAX_VALUE) {
      throw Errors.invalid(
          "invalid group %s: expected a number up to %d", Errors.quote(text), Integer.MAX_VALUE);
    }
    return new VolumeGroup(Integer.parseInt(text));
  }

  /** Changes the top directory last, so that a retry completes an interrupted call. */
  void apply(SandstoreClient client, String path) throws IOException {
    FileStat top = client.lstat(path);
    if (matches(top)) {
      return;
    }
    StepBatch changes = new StepBatch(client.parts());
    TreeWalk walk = new TreeWalk(client.parts(), path, top);
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      FileStat stat = entry.stat();
      if (entry.depth() > 0 && !stat.isSymlink() && !matches(stat)) {
        // Running pods may remove what was listed.
        changes.setattr(
            StepBatch.existing(stat.inode()),
            change(stat),
            StepBatch.orFailUnlessGone(entry.below(path)));
      }
    }
    changes.setattr(StepBatch.existing(top.inode()), change(top), StepBatch.orFail(path));
    changes.flush();
  }

  private boolean matches(FileStat stat) {
    return stat.gid() == gid && stat.mode() == mode(stat);
  }

  private AttributeChange change(FileStat stat) {
    return AttributeChange.NONE.withGid(gid).withMode(mode(stat));
  }

  /** A file loses setuid and setgid, as with chown: the group could otherwise rewrite it. */
  private static int mode(FileStat stat) {
    return stat.isDirectory() ? stat.mode() | DIRECTORY_BITS : (stat.mode() & 01777) | FILE_BITS;
  }
}
