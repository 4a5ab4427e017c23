package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Makes a bucket a read-only cache of an origin.
 *
 * @param ttl how long a copy is served; zero: until it is evicted; empty: as it was set before
 */
public record Attachment(String bucket, Origin origin, Optional<Duration> ttl) {

  private static final String ORIGIN = "user.s3.origin";
  private static final String ENDPOINT = "user.s3.origin-endpoint";
  private static final String CACHE_MARK = "user.sandstore.cache";

  public Attachment {
    if (!Buckets.isName(bucket)) {
      throw new IllegalArgumentException(
          "cannot attach '"
              + bucket
              + "': a bucket name has 3 to 63 lower-case letters, digits, dots or hyphens");
    }
  }

  /** Returns the URL of the origin that a directory caches, if it does. */
  public static Optional<String> originOf(SandstoreClient client, String directory)
      throws IOException {
    return attribute(client, directory, ORIGIN);
  }

  /**
   * Rejects an origin if the directory caches another store, whose buckets may have equal names.
   */
  static void requireEndpoint(SandstoreClient client, String directory, Origin origin)
      throws IOException {
    String recorded = attribute(client, directory, ENDPOINT).orElse(origin.endpoint());
    if (!BucketRegions.isSameStore(recorded, origin.endpoint())) {
      throw new PosixException(
          Errno.EINVAL,
          ("%s caches the store at %s, not %s: check AWS_ENDPOINT_URL,"
                  + " or empty the directory and attach it again")
              .formatted(directory, recorded, origin.endpoint()));
    }
  }

  private static Optional<String> attribute(SandstoreClient client, String directory, String name)
      throws IOException {
    return new WholeFiles(client)
        .find(directory, name)
        .map(found -> found.xattrs().get(name))
        .map(value -> new String(value, UTF_8));
  }

  /**
   * Creates and marks the directory. One with other data is rejected, since it would be evicted.
   */
  void prepare(ObjectStore store, int mode) throws IOException {
    String directory = store.path(bucket);
    if (store.files().find(directory).isEmpty()) {
      store.mkdirIfMissing(directory, mode);
    }
    if (store.client().lstat(directory).uid() != 0) { // Another owner could forge its contents.
      throw new PosixException(
          Errno.EPERM, "cannot attach " + directory + ": it must belong to root");
    }
    boolean empty = store.client().readdir(directory, "", 1).entries().isEmpty();
    if (!empty) {
      requireEndpoint(store.client(), directory, origin);
    }
    Optional<String> earlier = originOf(store.client(), directory);
    if (!earlier.map(origin.url()::equals).orElse(empty)) {
      throw new PosixException(
          Errno.EEXIST,
          "cannot attach %s: %s %s; choose another name"
              .formatted(
                  origin.url(),
                  directory,
                  earlier.map(url -> "caches " + url).orElse("is not empty")));
    }
    if (earlier.isEmpty() || ttl.isPresent()) {
      mark(
          store,
          CACHE_MARK,
          ttl.filter(Duration::isPositive).map(time -> "ttl=" + time.toSeconds()).orElse(""));
    }
    if (empty) {
      mark(store, ENDPOINT, origin.endpoint());
      mark(store, ORIGIN, origin.url());
    }
  }

  /** Writes only a changed value, so that a gateway can restart while the cluster is full. */
  private void mark(ObjectStore store, String name, String value) throws IOException {
    if (!attribute(store.client(), store.path(bucket), name).equals(Optional.of(value))) {
      store.client().xattrs(store.path(bucket)).set(name, value.getBytes(UTF_8));
    }
  }
}
