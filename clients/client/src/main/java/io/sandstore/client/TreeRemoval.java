package io.sandstore.client;

import io.sandstore.client.internal.tree.TreeDelete;
import java.io.IOException;

/** Removes directory trees by the rules of {@code sandstore rm -r}. */
public final class TreeRemoval {
  private TreeRemoval() {}

  /**
   * Removes a directory of any depth with its contents and automatic snapshots; of the root, only
   * the contents. Symbolic links are not followed. If a schedule covers any of the tree, it is
   * saved in a snapshot first.
   *
   * @throws IOException before anything is removed, if the caller may not remove an entry, or a
   *     directory has a named snapshot
   */
  public static void remove(SandstoreClient client, String path) throws IOException {
    var _ = client.root().openDirectory(path); // Rejects files and links.
    new TreeDelete(client).remove(path);
  }
}
