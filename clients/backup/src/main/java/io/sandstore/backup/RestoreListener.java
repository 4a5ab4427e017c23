package io.sandstore.backup;

import java.io.IOException;

  /** Learns of the restored entries. */
  interface RestoreListener {
    /** Receives each entry of the backup, before anything is restored. */
    void found(Entry entry);

    /** Receives a directory before its files are restored. */
    void created(Entry directory, long inode, TreePath path) throws IOException;
  }

