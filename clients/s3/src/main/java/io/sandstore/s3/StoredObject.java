package io.sandstore.s3;

import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles.Described;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * An object that is there.
 *
 * @param path of its file
 */
record StoredObject(String path, FileStat file, Attributes attributes) {

  static StoredObject of(String path, Described file) {
    return new StoredObject(path, file.stat(), Attributes.of(file.xattrs()));
  }

  String etag() {
    return OriginVersion.etagOf(this).orElseGet(() -> attributes.etag(file));
  }

  /** Returns the time since which the key has had these contents. */
  Instant arrived() {
    return attributes.arrived().orElseGet(file::mtime);
  }

  /** Returns the time that listings report. */
  Instant listedTime() {
    return OriginVersion.modifiedOf(this).orElseGet(this::arrived);
  }

  /** To the second, as headers say it. */
  Instant modified() {
    return listedTime().truncatedTo(ChronoUnit.SECONDS);
  }
}
