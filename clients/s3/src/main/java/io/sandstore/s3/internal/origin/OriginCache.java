package io.sandstore.s3.internal.origin;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Fills an attached bucket. Concurrent readers of a key share one fetch: within a gateway by a
 * future, and across gateways by a lock on one byte of a file. Thread-safe.
 */
public final class OriginCache {

  private static final String LOCK_FILE = ".s3-origin.lock";
  private static final int FETCHES_MAX = 32;
  private static final int QUEUED_MAX = 2048;

  /** A reader waits this long for another's fetch, or for a free place, and then gets SlowDown. */
  private static final Duration WAIT_MAX = Duration.ofMinutes(5);

  /** After a fetch has found no space, the bucket starts no other for this long. */
  private static final Duration FULL_PAUSE = Duration.ofSeconds(1);

  /** Its key waits this many times as long as the fetch took, since it may never fit. */
  private static final int WASTED_TIME_FACTOR = 20;

  private record Pause(PosixException cause, long endNanos) {
    boolean isOver() {
      return System.nanoTime() - endNanos >= 0;
    }
  }

  /** By key, or under the empty key for the whole bucket. At most about {@link #QUEUED_MAX}. */
  private final Map<String, Pause> pauses = new ConcurrentHashMap<>();

  private final ObjectStore store;
  private final String bucket;
  private final OriginDirectory directory;
  private final Semaphore fetches = new Semaphore(FETCHES_MAX, true);
  private final Map<String, Future<Optional<StoredObject>>> inFlight = new ConcurrentHashMap<>();

  /** The directory must have the gateway's own permissions. */
  public OriginCache(OriginDirectory directory) {
    this.directory = directory;
    this.store = directory.store();
    this.bucket = directory.bucket();
  }

  public OriginRelay relay() {
    return new OriginRelay(directory.origin(), store, bucket);
  }

  /** Returns whether an error means that the cluster or a quota has no space for a copy. */
  public static boolean isFull(PosixException e) {
    return e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT;
  }

  /**
   * Returns the copy of an object, or empty if the origin has no such key.
   *
   * @throws PosixException one that {@link #isFull} accepts, if the object cannot be cached now
   */
  public Optional<StoredObject> load(String key) throws IOException {
    return load(key, WAIT_MAX);
  }

  public Optional<StoredObject> load(String key, Duration wait) throws IOException {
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
  public Future<Optional<StoredObject>> start(String key) throws S3Exception {
    if (inFlight.size() >= QUEUED_MAX && !inFlight.containsKey(key)) {
      throw S3Error.SLOW_DOWN.with(
          "cannot fetch %s: the limit of %d queued fetches is reached; retry later"
              .formatted(key, QUEUED_MAX));
    }
    FutureTask<Optional<StoredObject>> own = new FutureTask<>(() -> findOrFetch(key));
    Future<Optional<StoredObject>> shared = inFlight.computeIfAbsent(key, _ -> own);
    if (shared == own) {
      Thread.ofVirtual().name("origin fetch").start(own);
    }
    return shared;
  }

  private Optional<StoredObject> findOrFetch(String key) throws IOException, InterruptedException {
    try {
      Optional<StoredObject> cached = store.find(bucket, key);
      return cached.isPresent() ? cached : fetch(key);
    } finally {
      inFlight.remove(key);
    }
  }

  private Optional<StoredObject> fetch(String key) throws IOException, InterruptedException {
    for (String scope : List.of("", key)) {
      Pause pause = pauses.get(scope);
      if (pause != null && !pause.isOver()) {
        throw PosixException.of(pause.cause().fault());
      }
    }
    if (!fetches.tryAcquire(WAIT_MAX.toMillis(), TimeUnit.MILLISECONDS)) {
      throw busy(key);
    }
    long begin = System.nanoTime();
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_NOFOLLOW);
    try (SandFile locks = store.client().open(store.path(LOCK_FILE), flags, 0600)) {
      if (!locks.lock(
          Integer.toUnsignedLong((bucket + "/" + key).hashCode()), 1, false, WAIT_MAX)) {
        throw busy(key);
      }
      // Another gateway may have attached the empty bucket to a corrected endpoint.
      directory.requireEndpoint();
      Optional<StoredObject> cached = store.find(bucket, key);
      Errnos missing = Errnos.of(S3Error.NO_SUCH_KEY);
      return cached.isPresent() ? cached : missing.get(() -> directory.copy(key, true, _ -> {}));
    } catch (PosixException e) {
      if (isFull(e)) {
        pause(key, e, begin);
      }
      throw e;
    } finally {
      fetches.release();
    }
  }

  private void pause(String key, PosixException cause, long beginNanos) {
    long now = System.nanoTime();
    pauses.values().removeIf(Pause::isOver);
    pauses.put("", new Pause(cause, now + FULL_PAUSE.toNanos()));
    if (pauses.size() < QUEUED_MAX) {
      pauses.put(key, new Pause(cause, now + WASTED_TIME_FACTOR * (now - beginNanos)));
    }
  }

  /**
   * Deletes a copy whose object has changed at the origin. Returns false if the copy is current.
   */
  boolean dropIfChanged(String key) throws IOException {
    Optional<StoredObject> cached = store.find(bucket, key);
    if (cached.isEmpty()) {
      return true;
    }
    String etag = directory.origin().head(key).etag();
    if (OriginVersion.isCopy(cached.get(), etag) && cached.get().etag().equals(etag)) {
      return false;
    }
    var unchanged = new WholeFiles.Condition.Unchanged(cached.get().file());
    Errnos replaced = Errnos.MISSING.or(Errno.EEXIST);
    replaced.tolerate(() -> store.files().unlink(cached.get().path(), unchanged));
    return true;
  }

  private static S3Exception busy(String key) {
    return S3Error.SLOW_DOWN.with(key + " is still being fetched from the origin: retry later");
  }
}
