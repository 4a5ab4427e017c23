package io.sandstore.client.internal.tree;

import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;

/**
 * Removes a tree entry by entry, in batches, and stops at the first error. It neither checks nor
 * protects the tree: for users' files, call {@link TreeDelete}.
 */
public final class SteppedDelete {
  /** Other clients can add or replace entries that the walk has passed. */
  private static final int PASSES_MAX = 3;

  private SteppedDelete() {}

  public static void remove(ClientParts client, String directory) throws IOException {
    remove(client, NamedEntry.find(client, directory));
  }

  static void remove(ClientParts client, NamedEntry directory) throws IOException {
    for (int pass = 1; pass < PASSES_MAX; pass++) {
      if (Attempts.run(() -> removeOnce(client, directory), Errno.ENOTEMPTY, Errno.ESTALE)) {
        return;
      }
    }
    removeOnce(client, directory);
  }

  private static void removeOnce(ClientParts client, NamedEntry top) throws IOException {
    StepBatch steps = new StepBatch(client);
    TreeWalk walk = new TreeWalk(client, top.path(), top.stat()).revisitDirectories();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      if (entry.depth() > 0 && (entry.leaving() || !entry.stat().isDirectory())) {
        steps.remove(entry, StepBatch.orFail(entry.below(top.path())));
      }
    }
    steps.rmdir(top.parent(), top.name(), top.stat().inode(), StepBatch.orFail(top.path()));
    steps.flush();
  }
}
