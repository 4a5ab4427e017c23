package io.sandstore.s3.internal.origin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongConsumer;

/** A directory that holds copies from an origin: an attached bucket, or the target of an import. */
public record OriginDirectory(OriginBucket origin, ObjectStore store, String bucket) {

  private static final String ORIGIN = "user.s3.origin";
  private static final String ENDPOINT = "user.s3.origin-endpoint";
  private static final String CACHE_MARK = "user.sandstore.cache";

  private static final int CHUNK_BYTES = 512 << 10;
  private static final Conditions ALWAYS = new Conditions("", "", "", "");

  /**
   * Copies an object. The copy gets its name only when it is verified.
   *
   * @param attached whether the directory is a cache of the origin
   * @param progress receives the size of each chunk
   */
  public StoredObject copy(String key, boolean attached, LongConsumer progress) throws IOException {
    Optional<String> cache = attached ? Optional.of(path()) : Optional.empty();
    try (OriginReader reader = new OriginReader(origin, key, "")) {
      ByteBuffer chunk = reader.next(CHUNK_BYTES);
      if (!reader.hasRemaining()) {
        progress.accept(chunk.limit());
        byte[] all = new byte[chunk.limit()];
        chunk.get(all);
        return store.put(bucket, key, all, reader.attributes(cache), ALWAYS);
      }
      try (SandFile file = store.unnamed()) {
        for (; chunk.hasRemaining(); chunk = reader.next(CHUNK_BYTES)) {
          progress.accept(chunk.limit());
          file.write(chunk);
        }
        return store.put(bucket, key, file, reader.attributes(cache), ALWAYS);
      }
    }
  }

  public String path() {
    return store.path(bucket);
  }

  public static Optional<String> originOf(SandstoreClient client, String directory)
      throws IOException {
    return attribute(client, directory, ORIGIN);
  }

  /**
   * Creates and marks the directory. One with other data is rejected, since it would be evicted.
   */
  public void prepare(int mode, Optional<Duration> ttl) throws IOException {
    String directory = path();
    if (store.files().find(directory).isEmpty()) {
      store.mkdirIfMissing(directory, mode);
    }
    if (store.client().lstat(directory).uid() != 0) { // Another owner could forge its contents.
      throw new PosixException(
          Errno.EPERM, "cannot attach " + directory + ": it must belong to root");
    }
    boolean empty = store.client().readdir(directory, "", 1).entries().isEmpty();
    if (!empty) {
      requireEndpoint();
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
          CACHE_MARK,
          ttl.filter(Duration::isPositive).map(time -> "ttl=" + time.toSeconds()).orElse(""));
    }
    if (empty) {
      mark(ENDPOINT, origin.endpoint());
      mark(ORIGIN, origin.url());
    }
  }

  /**
   * Rejects an origin if the directory caches another store, whose buckets may have equal names.
   */
  public void requireEndpoint() throws IOException {
    String recorded = attribute(store.client(), path(), ENDPOINT).orElse(origin.endpoint());
    if (!BucketRegions.isSameStore(recorded, origin.endpoint())) {
      throw new PosixException(
          Errno.EINVAL,
          ("%s caches the store at %s, not %s: check AWS_ENDPOINT_URL,"
                  + " or empty the directory and attach it again")
              .formatted(path(), recorded, origin.endpoint()));
    }
  }

  private static Optional<String> attribute(SandstoreClient client, String directory, String name)
      throws IOException {
    return new WholeFiles(client)
        .find(directory, name)
        .map(found -> found.xattrs().get(name))
        .map(value -> new String(value, UTF_8));
  }

  /** Writes only a changed value, so that a gateway can restart while the cluster is full. */
  private void mark(String name, String value) throws IOException {
    if (!attribute(store.client(), path(), name).equals(Optional.of(value))) {
      store.client().xattrs(path()).set(name, value.getBytes(UTF_8));
    }
  }
}
