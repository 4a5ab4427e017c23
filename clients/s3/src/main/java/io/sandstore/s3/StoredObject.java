package io.sandstore.s3;

import io.sandstore.client.FileStat;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * An object that is there.
 *
 * @param path of its file
 */
record StoredObject(String path, FileStat file, Attributes attributes) {

  String etag() {
    return OriginVersion.etagOf(this).orElseGet(() -> attributes.etag(file));
  }

  /** To the second, as headers say it. */
  Instant modified() {
    return OriginVersion.modifiedOf(this).orElse(file.mtime()).truncatedTo(ChronoUnit.SECONDS);
  }
}
