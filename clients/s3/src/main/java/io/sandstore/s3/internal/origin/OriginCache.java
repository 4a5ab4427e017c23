package io.sandstore.s3.internal.origin;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.object.ObjectLists;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectPage;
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
 * Fills an attached bucket, and verifies its copies against the origin. Concurrent readers of a key
 * share one fetch: within a gateway by a future, and across gateways by a lock on one byte of a
 * file. Thread-safe.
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

  /** A copy is served for this long after the origin has confirmed it. */
  private static final Duration VERIFIED_FOR = Duration.ofSeconds(5);

  private static final int VERIFIED_MAX = 100_000;

  /** The file of a copy, and the start of the request that found it current. */
  private record Verified(long inode, long beginNanos) {}

  private final Map<String, Verified> verified = new ConcurrentHashMap<>();

  /** The latest listing may have shown a change, so no earlier confirmation counts. */
  private volatile long listedNanos = System.nanoTime();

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
  private final boolean immutable;
  private final Semaphore fetches = new Semaphore(FETCHES_MAX, true);
  private final Map<String, Future<Optional<StoredObject>>> inFlight = new ConcurrentHashMap<>();

  /**
   * @param directory must have the gateway's own permissions
   * @param immutable whether copies are served without verification
   */
  public OriginCache(OriginDirectory directory, boolean immutable) {
    this.immutable = immutable;
    this.directory = directory;
    this.store = directory.store();
    this.bucket = directory.bucket();
  }

  public OriginRelay relay() {
    return new OriginRelay(directory.origin(), store, bucket);
  }

  void list(Exchange exchange) throws IOException {
    ObjectLists.Source origin =
        (_, query, marker, next) -> {
          ObjectPage page = directory.origin().list(query, marker, next.orElse(""));
          listedNanos = System.nanoTime();
          return page;
        };
    new ObjectLists(origin).list(exchange);
  }

  /** Returns whether any copy of a key may be served. Sends no request. */
  boolean isVerified(String key) {
    return immutable || recent(key).isPresent();
  }

  /** Returns whether a file that was read for a key may be served. Sends no request. */
  boolean isVerified(String key, long inode) {
    return immutable || recent(key).filter(copy -> copy.inode == inode).isPresent();
  }

  private Optional<Verified> recent(String key) {
    return Optional.ofNullable(verified.get(key))
        .filter(copy -> copy.beginNanos - listedNanos > 0)
        .filter(copy -> System.nanoTime() - copy.beginNanos < VERIFIED_FOR.toNanos());
  }

  private StoredObject confirm(String key, StoredObject copy, long beginNanos) {
    if (verified.size() >= VERIFIED_MAX) {
      verified.clear();
    }
    if (!immutable) {
      verified.put(key, new Verified(copy.file().inode(), beginNanos));
    }
    return copy;
  }

  /** Returns whether an error means that the cluster or a quota has no space for a copy. */
  public static boolean isFull(PosixException e) {
    return e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT;
  }

  /**
   * Returns the current copy of an object, or empty if the origin has no such key.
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
      boolean current =
          cached.isPresent()
              && (isVerified(key, cached.get().file().inode())
                  || !dropIfChanged(key, cached.get()));
      return current ? cached : fetch(key);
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
      return cached.isPresent()
          ? cached
          : missing.get(() -> confirm(key, directory.copy(key, true, _ -> {}), begin));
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
    return cached.isEmpty() || dropIfChanged(key, cached.get());
  }

  /**
   * A file that another client has written is no copy. It is served and kept until its eviction.
   */
  private boolean dropIfChanged(String key, StoredObject copy) throws IOException {
    if (!copy.attributes().sums().containsKey(StoredObject.ORIGIN_ETAG)) {
      return false;
    }
    long begin = System.nanoTime();
    Optional<OriginVersion> version =
        Errnos.of(S3Error.NO_SUCH_KEY).get(() -> directory.origin().head(key));
    if (version.filter(current -> current.isCachedAs(copy)).isPresent()) {
      confirm(key, copy, begin);
      return false;
    }
    verified.remove(key);
    ObjectStore.Precondition unchanged =
        now -> {
          if (now.filter(object -> object.file().inode() == copy.file().inode()).isEmpty()) {
            throw S3Error.PRECONDITION_FAILED.with("another request has replaced the copy");
          }
        };
    Errnos.of(S3Error.PRECONDITION_FAILED).tolerate(() -> store.deleteIf(bucket, key, unchanged));
    return true;
  }

  private static S3Exception busy(String key) {
    return S3Error.SLOW_DOWN.with(key + " is still being fetched from the origin: retry later");
  }
}
