package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.mount.internal.files.MountedTree;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.Optional;

/**
 * Resolves "..", which the cluster's paths do not allow. It remembers where it saw each directory,
 * and asks the cluster after a restart or a move by another client. Thread-safe.
 */
final class Parents {

  private static final int DIRECTORIES_MAX = 1 << 15;

  private final Export export;
  private final Names names;
  private final LruMap<Long, Names.Entry> entries = new LruMap<>(DIRECTORIES_MAX);

  Parents(Export export, Names names) {
    this.export = export;
    this.names = names;
  }

  /** Records that an entry names a file, if that is a directory. */
  void seen(Names.Entry entry, FileStat file) {
    if (file.isDirectory()) {
      entries.put(file.inode(), entry);
    }
  }

  /** Returns the last known parent, or else the directory itself. Sends no request. */
  long guess(long directory) {
    return entries.get(directory).map(Names.Entry::directory).orElse(directory);
  }

  /**
   * Returns a directory's parent. The root is its own.
   *
   * @throws PosixException ESTALE if the directory is no longer below the root
   */
  long of(long directory) throws IOException {
    Optional<Names.Entry> known = entries.get(directory);
    return known.isPresent() && stillNames(known.get(), directory)
        ? known.get().directory()
        : export.tree().parent(directory);
  }

  private boolean stillNames(Names.Entry entry, long directory) throws IOException {
    try {
      return names.find(entry).filter(file -> file.inode() == directory).isPresent();
    } catch (PosixException e) {
      MountedTree.requireUnreachable(e);
      return false;
    }
  }
}
