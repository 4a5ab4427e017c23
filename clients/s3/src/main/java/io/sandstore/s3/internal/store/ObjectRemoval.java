package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Deletes one key, and the directories without settings that this leaves empty. */
record ObjectRemoval(ObjectStore store, String bucket, String key, ObjectName name) {

  /** Removes only the version of the object that passed the check. */
  void run(ObjectStore.Precondition precondition) throws IOException {
    SnapshotKeys.requireOutside(store, store.path(bucket, name.path()));
    Optional<FileStat> link = Optional.empty();
    for (int attempt = 0; attempt < ObjectStore.ATTEMPTS_MAX; attempt++) {
      Optional<StoredObject> now = store.find(bucket, key);
      if (now.isEmpty()) {
        store.requireBucket(bucket);
      }
      precondition.check(now);
      if (now.isEmpty()) {
        if (key.endsWith("/")) {
          store.directories().prune(store.path(bucket), name.directories());
        }
        return;
      }
      StoredObject object = now.get();
      try {
        if (object.file().isDirectory()) {
          removeDirectoryKey(object);
          return;
        }
        if (removeFile(object, link)) {
          return;
        }
        link = Optional.empty();
      } catch (PosixException e) {
        if (!Errnos.MISSING.or(Errno.EEXIST, Errno.ENOTEMPTY).has(e)) {
          throw e;
        }
        if (e.errno() == Errno.ENOTEMPTY && SnapshotKeys.preventRemovalOf(store, object.path())) {
          throw S3Error.ACCESS_DENIED.with(
              "cannot delete " + key + ": it has snapshots; delete them first");
        }
        link = store.directories().lstat(object.path()).filter(FileStat::isSymlink);
      }
    }
    throw ObjectStore.contended();
  }

  private void removeDirectoryKey(StoredObject object) throws IOException {
    if (object.folder()) {
      new FolderMarkers(store).remove(object.file());
    } else {
      store.directories().removeIfPlain(object.path());
    }
    removeEmptied(name.directories());
  }

  /**
   * Returns false if a concurrent request has moved the file.
   *
   * @param link the symbolic link to remove in place of its target
   */
  private boolean removeFile(StoredObject object, Optional<FileStat> link) throws IOException {
    if (key.endsWith("/")) {
      new FolderMarkers(store).removeHidden(store.path(bucket, name.directories()));
    }
    long overwrites = link.isEmpty() ? object.attributes().overwrites() : 0;
    String beside = store.path(bucket, name.beside());
    if (!store
        .secondNames()
        .unlink(object.path(), link.orElse(object.file()), overwrites, beside)) {
      return false;
    }
    removeEmptied(store.parents(object.path(), bucket));
    return true;
  }

  private void removeEmptied(List<String> directories) throws IOException {
    store.directories().removeEmptied(store.path(bucket), directories);
  }
}
