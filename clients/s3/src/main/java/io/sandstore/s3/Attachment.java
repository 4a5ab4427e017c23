package io.sandstore.s3;

import io.sandstore.client.SandstoreClient;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.origin.OriginCache;
import io.sandstore.s3.internal.origin.OriginDirectory;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Makes a bucket a read-only cache of an origin.
 *
 * @param ttl how long a copy is stored; zero: until it is evicted; empty: as it was set before
 */
public record Attachment(String bucket, Origin origin, Optional<Duration> ttl) {

  public Attachment {
    if (!Target.isBucketName(bucket)) {
      throw new IllegalArgumentException(
          "cannot attach '"
              + bucket
              + "': a bucket name has 3 to 63 lower-case letters, digits, dots or hyphens");
    }
  }

  /** Returns the URL of the origin that a directory caches, if it does. */
  public static Optional<String> originOf(SandstoreClient client, String directory)
      throws IOException {
    return OriginDirectory.originOf(client, directory);
  }

  static AttachedBuckets attachAll(List<Attachment> attachments, ObjectStore store, int mode)
      throws IOException {
    Map<String, OriginCache> caches = new HashMap<>();
    for (Attachment each : attachments) {
      OriginDirectory directory = new OriginDirectory(each.origin.remote, store, each.bucket);
      directory.prepare(mode & 0777, each.ttl); // Exactly, so that it stays root's.
      caches.put(each.bucket, new OriginCache(directory, each.origin.immutable));
    }
    return new AttachedBuckets(caches);
  }
}
