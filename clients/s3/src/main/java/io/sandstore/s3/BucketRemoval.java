package io.sandstore.s3;

import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** Deletes a bucket that contains nothing but {@link KeyDirectories#isPlain plain} directories. */
final class BucketRemoval {

  /** Entries in memory for each level of directories. */
  private static final int PAGE = 32;

  private final ObjectStore store;

  BucketRemoval(ObjectStore store) {
    this.store = store;
  }

  /**
   * @throws S3Exception NoSuchBucket, or BucketNotEmpty with the name of an obstacle
   */
  void remove(String bucket) throws IOException {
    store.requireBucket(bucket);
    String path = store.path(bucket);
    try {
      FileStat directory = store.client().lstat(path);
      if (directory.isSymlink()) {
        throw S3Error.INVALID_REQUEST.with(
            "cannot delete bucket " + bucket + ": it is a symbolic link");
      }
      walk(path, directory, false); // a refusal must remove nothing
      walk(path, directory, true);
    } catch (PosixException e) {
      if (ObjectStore.isMissing(e)) {
        store.requireBucket(bucket);
      } else if (e.errno() != Errno.ENOTEMPTY) {
        throw e;
      }
      throw S3Error.BUCKET_NOT_EMPTY.with("cannot delete the bucket: its directory is not empty");
    }
  }

  private void walk(String path, FileStat directory, boolean removes) throws IOException {
    if (!removes && SnapshotKeys.existIn(store, path)) {
      throw S3Error.BUCKET_NOT_EMPTY.with(
          "cannot delete the bucket: %s has snapshots; delete them first"
              .formatted(path.substring(store.path("").length())));
    }
    WholeFiles.Page page;
    String after = "";
    do {
      page = store.files().list(path, after, PAGE);
      for (Described entry : page.entries()) {
        after = entry.name();
        String child = path + "/" + entry.name();
        try {
          if (!entry.stat().isDirectory()
              || !store.directories().isPlain(entry.stat(), directory)) {
            throw S3Error.BUCKET_NOT_EMPTY.with(
                "cannot delete the bucket: it contains %s%s; delete that first"
                    .formatted(
                        child.substring(store.path("").length()),
                        entry.stat().isDirectory() ? "/" : ""));
          }
          walk(child, entry.stat(), removes);
        } catch (PosixException e) {
          if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
            throw e;
          }
        }
      }
    } while (page.more());
    if (removes) {
      store.client().rmdir(path);
    }
  }
}
