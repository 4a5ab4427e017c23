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
    return attributes.etag(file);
  }

  /** To the second, as headers say it. */
  Instant modified() {
    return file.mtime().truncatedTo(ChronoUnit.SECONDS);
  }
}
