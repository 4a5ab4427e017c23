package io.sandstore.client.internal.tree;

import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.rpc.PosixException;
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
    remove(client, NamedEntry.find(client, directory), 0);
  }

  /**
   * @param savedIn the top of the undo snapshot, or 0
   * @throws PosixException EEXIST, after removing all else, if it has kept files that this snapshot
   *     lacks
   */
  static void remove(ClientParts client, NamedEntry directory, long savedIn) throws IOException {
    for (int pass = 1; pass < PASSES_MAX; pass++) {
      if (Attempts.run(
          () -> removeOnce(client, directory, savedIn), Errno.ENOTEMPTY, Errno.ESTALE)) {
        return;
      }
    }
    removeOnce(client, directory, savedIn);
  }

  private static void removeOnce(ClientParts client, NamedEntry top, long savedIn)
      throws IOException {
    KeptPaths kept = new KeptPaths();
    StepBatch steps = new StepBatch(client);
    TreeWalk walk = new TreeWalk(client, top.path(), top.stat()).revisitDirectories();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      if (entry.depth() > 0 && (entry.leaving() || !entry.stat().isDirectory())) {
        boolean isFile = !entry.stat().isDirectory();
        steps.remove(entry, savedIn, keepOrFail(entry.below(top.path()), isFile, kept));
      }
    }
    steps.rmdir(top.parent(), top.name(), top.stat().inode(), keepOrFail(top.path(), false, kept));
    steps.flush();
    kept.requireNone("removed");
  }

  private static StepBatch.Result keepOrFail(String path, boolean isFile, KeptPaths kept) {
    return cause -> {
      if (cause.errno() == Errno.EEXIST && isFile) {
        kept.add(path);
      } else if (cause.errno() != Errno.ENOTEMPTY || kept.isEmpty()) {
        StepBatch.orFail(path).rejected(cause);
      }
    };
  }
}
