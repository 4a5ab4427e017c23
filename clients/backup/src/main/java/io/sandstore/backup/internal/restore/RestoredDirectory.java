package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.internal.tree.EntryName;

/**
 * A directory that is being restored.
 *
 * @param before its attributes before its contents were restored. For one that a batch created,
 *     those of the ancestor whose set-group-ID bit and group it inherits
 * @param wasEmpty none of its entries can have a conflict
 * @param existed it was not created by this run
 */
public record RestoredDirectory(
    SandDirectory handle, TreePath path, FileStat before, boolean wasEmpty, boolean existed) {

  /** A name in a restored directory. */
  record Name(RestoredDirectory parent, String name) {
    EntryName inCluster() {
      return new EntryName(parent.handle, name);
    }

    TreePath path() {
      return parent.path.resolve(name);
    }
  }

  public RestoredDirectory withEntries() {
    return new RestoredDirectory(handle, path, before, false, existed);
  }
}
