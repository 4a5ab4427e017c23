package io.sandstore.trees;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandInode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.Placement;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** Moves entries within a cluster without opening them to more users. */
public final class Moves {
  private Moves() {}

  /**
   * Renames an entry. If only its directories hid it, and the new one shares nothing, it becomes
   * private first: every user could read it there, although it was given to none.
   */
  public static void move(SandstoreClient client, String from, String to, boolean noReplace)
      throws IOException {
    boolean exposes =
        Attempts.get(() -> client.stat(ClusterPaths.absoluteParent(to)), Errno.ENOENT, Errno.EACCES)
            .filter(DefaultMode::sharesNothing)
            .isPresent();
    FileStat entry = exposes ? client.lstat(from) : null;
    int mode =
        entry == null ? 0 : entry.mode() & Placement.limit(client, from, entry, to).allowed();
    if (entry == null || mode == entry.mode()) {
      client.rename(from, to, noReplace);
      return;
    }
    SandInode file = client.inode(entry.inode());
    if (!Attempts.run(() -> file.setattr(AttributeChange.NONE.withMode(mode)), Errno.EPERM)) {
      throw new PosixException(
          Errno.EPERM,
          "moving %s to %s would open it to every user, and only its owner can make it private"
              .formatted(from, to));
    }
    try {
      client.rename(from, to, noReplace);
    } catch (PosixException e) {
      if (!Outages.isOutage(e)) {
        file.setattr(AttributeChange.NONE.withMode(entry.mode()));
      }
      throw e;
    }
  }
}
