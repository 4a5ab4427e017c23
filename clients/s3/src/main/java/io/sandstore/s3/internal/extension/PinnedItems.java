package io.sandstore.s3.internal.extension;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.FileVersion;
import io.sandstore.s3.internal.extension.BatchRequest.Item;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Checks the ETags of a batch's items. A batch learns only the version of each file, so the first
 * item of a version takes a lookup. Thread-safe.
 */
final class PinnedItems {

  private static final int KNOWN_MAX = 100_000;

  private record Known(FileVersion version, String etag) {}

  private final Set<Known> known = ConcurrentHashMap.newKeySet();

  /** Returns whether an item has an ETag, and its object has another. */
  boolean hasChanged(ObjectStore store, Item item, BatchEntry entry) throws IOException {
    if (item.etag().isEmpty()) {
      return false;
    }
    Optional<Known> read = entry.version().map(version -> new Known(version, item.etag()));
    boolean tooShort = entry.error().filter(e -> e.errno() == Errno.ERANGE).isPresent();
    if (read.map(known::contains).orElse(!tooShort)) {
      return false;
    }
    Optional<StoredObject> current = store.find(item.bucket(), item.key());
    if (current.isPresent() && !current.get().etag().equals(item.etag())) {
      return true;
    }
    if (read.isPresent()) {
      if (!current.map(PinnedItems::version).equals(entry.version())) {
        throw S3Error.SLOW_DOWN.with(item.key() + " has changed during the read: retry it");
      }
      if (known.size() >= KNOWN_MAX) {
        known.clear();
      }
      known.add(read.get());
    }
    return false;
  }

  static FileVersion version(StoredObject object) {
    return new FileVersion(
        object.file().inode(), object.file().size(), object.attributes().overwrites());
  }
}
