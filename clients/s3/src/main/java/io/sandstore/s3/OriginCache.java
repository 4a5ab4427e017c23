package io.sandstore.s3;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Fills an attached bucket. Concurrent readers of a key share one fetch: within a gateway by a
 * future, and across gateways by a lock on one byte of a file. Thread-safe.
 */
final class OriginCache {

  private static final String LOCK_FILE = ".s3-origin.lock";
  private static final int FETCHES_MAX = 32;
  private static final int QUEUED_MAX = 2048;

  /** A reader waits this long for another's fetch, or for a free place, and then gets SlowDown. */
  private static final Duration WAIT_MAX = Duration.ofMinutes(5);

  private final ObjectStore store;
  private final String bucket;
  private final Origin origin;
  private final Semaphore fetches = new Semaphore(FETCHES_MAX, true);
  private final Map<String, CompletableFuture<Optional<StoredObject>>> inFlight =
      new ConcurrentHashMap<>();

  /**
   * @param store with the gateway's own permissions
   */
  OriginCache(ObjectStore store, Attachment attachment) {
    this.store = store;
    this.bucket = attachment.bucket();
    this.origin = attachment.origin();
  }

  Origin origin() {
    return origin;
  }

  /** Returns the copy of an object, or empty if the origin has no such key. */
  Optional<StoredObject> load(String key) throws IOException {
    return load(key, WAIT_MAX);
  }

  Optional<StoredObject> load(String key, Duration wait) throws IOException {
    try {
      return start(key).get(wait.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException failure ? failure : new IOException(e);
    } catch (TimeoutException e) {
      throw busy(key);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw busy(key);
    }
  }

  /** Loads an object in the background, or joins the load that is in flight. */
  CompletableFuture<Optional<StoredObject>> start(String key) throws S3Exception {
    if (inFlight.size() >= QUEUED_MAX && !inFlight.containsKey(key)) {
      throw S3Error.SLOW_DOWN.with(
          "cannot fetch %s: the limit of %d queued fetches is reached; retry later"
              .formatted(key, QUEUED_MAX));
    }
    CompletableFuture<Optional<StoredObject>> own = new CompletableFuture<>();
    CompletableFuture<Optional<StoredObject>> shared = inFlight.computeIfAbsent(key, _ -> own);
    if (shared == own) {
      Thread.ofVirtual().name("origin fetch").start(() -> complete(key, own));
    }
    return shared;
  }

  private void complete(String key, CompletableFuture<Optional<StoredObject>> load) {
    try {
      Optional<StoredObject> cached = store.find(bucket, key);
      Optional<StoredObject> result = cached.isPresent() ? cached : fetch(key);
      inFlight.remove(key);
      load.complete(result);
    } catch (IOException | InterruptedException | RuntimeException | Error e) {
      inFlight.remove(key);
      load.completeExceptionally(e);
    }
  }

  private Optional<StoredObject> fetch(String key) throws IOException, InterruptedException {
    if (!fetches.tryAcquire(WAIT_MAX.toMillis(), TimeUnit.MILLISECONDS)) {
      throw busy(key);
    }
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_NOFOLLOW);
    try (SandFile locks = store.client().open(store.path(LOCK_FILE), flags, 0600)) {
      if (!locks.lock(
          Integer.toUnsignedLong((bucket + "/" + key).hashCode()), 1, false, WAIT_MAX)) {
        throw busy(key);
      }
      Optional<StoredObject> cached = store.find(bucket, key);
      return cached.isPresent()
          ? cached
          : Optional.of(OriginDownload.copy(origin, key, store, bucket, _ -> {}));
    } catch (S3Exception e) {
      if (e.error() != S3Error.NO_SUCH_KEY) {
        throw e;
      }
      return Optional.empty();
    } finally {
      fetches.release();
    }
  }

  /** Deletes the copy of an object that has changed at the origin. */
  void dropIfChanged(String key) throws IOException {
    Optional<StoredObject> cached = store.find(bucket, key);
    if (cached.isEmpty() || OriginDownload.isCopy(cached.get(), Origin.etag(origin.head(key)))) {
      return;
    }
    try {
      store
          .files()
          .unlink(cached.get().path(), new WholeFiles.Condition.Unchanged(cached.get().file()));
    } catch (PosixException e) {
      if (e.errno() != Errno.EEXIST && !ObjectStore.isMissing(e)) {
        throw e;
      }
    }
  }

  private static S3Exception busy(String key) {
    return S3Error.SLOW_DOWN.with(key + " is still being fetched from the origin: retry later");
  }
}
