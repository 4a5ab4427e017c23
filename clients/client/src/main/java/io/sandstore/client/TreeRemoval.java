package io.sandstore.client;

import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.TreeDelete;
import java.io.IOException;
import java.util.List;

/** Removes directory trees by the rules of {@code sandstore rm -r}. */
public final class TreeRemoval {
  private TreeRemoval() {}

  /**
   * Removes a directory of any depth with its contents; of the root, only the contents. Symbolic
   * links are not followed. The tree is saved in a snapshot first, unless it is empty or a cache.
   *
   * @throws IOException before anything is removed, if the caller may not remove an entry, or a
   *     directory has a named snapshot; EEXIST, after removing all else, if a removal in steps has
   *     kept files that were written after the snapshot
   */
  public static void remove(SandstoreClient client, String path) throws IOException {
    var _ = remove(client, path, Undo.Mode.SNAPSHOT);
  }

  /**
   * As {@link #remove(SandstoreClient, String)}.
   *
   * @return the ways back: at most one, except for the root; none below feature level 13
   */
  public static List<Undo> remove(SandstoreClient client, String path, Undo.Mode mode)
      throws IOException {
    var _ = client.root().openDirectory(path); // Rejects files and links.
    Protection protection = new Protection(client, mode);
    new TreeDelete(client, protection).remove(path);
    return protection.undos();
  }
}
