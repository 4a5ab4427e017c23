package io.sandstore.s3.internal.store;

import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles.Condition;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/**
 * Stores an empty object whose key ends with a slash as the attribute {@link Attributes#FOLDER} of
 * its directory. A file for that key, as releases until 0.4.0 wrote it, takes precedence.
 */
record FolderMarkers(ObjectStore store) {

  /**
   * Stores an empty object if it is a folder marker.
   *
   * @return empty if the caller must store it as a file
   */
  Optional<StoredObject> put(
      String bucket, String key, Attributes attributes, Conditions conditions) throws IOException {
    if (!key.endsWith("/")
        || conditions.linked() != 0 // Only Publish can check that.
        || attributes.sums().containsKey(StoredObject.ORIGIN_CACHE)) {
      return Optional.empty();
    }
    ObjectName name = ObjectName.of(key);
    String path = store.path(bucket, name.directories());
    for (int attempt = 0; attempt < ObjectStore.ATTEMPTS_MAX; attempt++) {
      boolean creates = false;
      if (!conditions.isEmptyForWrites()) {
        Optional<StoredObject> now = store.find(bucket, key);
        conditions.requireToWrite(now);
        creates = now.isEmpty();
      }
      Optional<FileStat> directory = store.directories().lstat(path);
      if (directory.filter(FileStat::isSymlink).isPresent()) {
        return Optional.empty();
      }
      if (directory.filter(FileStat::isDirectory).isEmpty()) {
        store.createDirectories(bucket, name.directories());
        continue;
      }
      try {
        if (creates) {
          xattrs(directory.get()).create(Attributes.FOLDER, attributes.folderValue());
        } else {
          xattrs(directory.get()).set(Attributes.FOLDER, attributes.folderValue());
        }
      } catch (PosixException e) {
        switch (e.errno()) {
          case EEXIST, ESTALE -> {
            continue;
          }
          case EPERM -> {
            return Optional.empty(); // Only its owner may change a sticky directory's attributes.
          }
          default -> throw e;
        }
      }
      removeFile(store.path(bucket, name.path()));
      return Optional.of(new StoredObject(path, directory.get(), attributes, true));
    }
    throw ObjectStore.contended();
  }

  private void removeFile(String path) throws IOException {
    Optional<FileStat> file = store.directories().lstat(path).filter(FileStat::isFile);
    if (file.isPresent()) {
      Errnos.MISSING
          .or(Errno.EEXIST)
          .tolerate(() -> store.files().unlink(path, new Condition.Unchanged(file.get())));
    }
  }

  /** Replaces {@link Attributes#HEADERS} or {@link Attributes#TAGS} of a marker. */
  void update(StoredObject marker, String name, Map<String, String> lines) throws IOException {
    Attributes old = marker.attributes();
    byte[] value =
        new Attributes(
                name.equals(Attributes.HEADERS) ? lines : old.headers(),
                old.sums(),
                name.equals(Attributes.TAGS) ? lines : old.tags())
            .folderValue();
    if (!Errnos.of(Errno.ENODATA, Errno.ESTALE)
        .tolerate(() -> xattrs(marker.file()).replace(Attributes.FOLDER, value))) {
      throw S3Error.NO_SUCH_KEY.with("the folder marker has been deleted");
    }
  }

  /** Removes the marker of a directory, which itself stays. */
  void remove(FileStat directory) throws IOException {
    Errnos.of(Errno.ENODATA, Errno.ESTALE)
        .tolerate(() -> xattrs(directory).remove(Attributes.FOLDER));
  }

  /** Removes the marker that a file for the same key may hide. */
  void removeHidden(String directory) throws IOException {
    var found = store.files().findNoFollow(directory, Attributes.FOLDER);
    if (found.filter(KeyDirectories::hasMarker).isPresent()) {
      remove(found.get().stat());
    }
  }

  private ExtendedAttributes xattrs(FileStat directory) {
    return store.client().inode(directory.inode()).xattrs();
  }
}
