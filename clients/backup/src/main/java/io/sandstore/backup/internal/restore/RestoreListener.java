package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.TreePath;
import java.io.IOException;

/** Learns of the restored entries. */
public interface RestoreListener {
  RestoreListener NONE =
      new RestoreListener() {
        @Override
        public void found(Entry entry) {}

        @Override
        public void created(Entry directory, long inode, TreePath path) {}
      };

  /** Receives each entry of the backup, before anything is restored. */
  void found(Entry entry);

  /** Receives a directory before its files are restored. */
  void created(Entry directory, long inode, TreePath path) throws IOException;
}
