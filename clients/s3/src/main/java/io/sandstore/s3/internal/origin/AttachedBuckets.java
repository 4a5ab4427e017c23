package io.sandstore.s3.internal.origin;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.object.ObjectCopies;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.util.Map;

/** Answers requests for attached buckets. Thread-safe. */
public final class AttachedBuckets {

  private static final Errnos NOT_CACHED = Errnos.of(S3Error.NO_SUCH_KEY);

  private final Map<String, OriginCache> caches;

  public AttachedBuckets(Map<String, OriginCache> caches) {
    this.caches = Map.copyOf(caches);
  }

  public boolean contains(String bucket) {
    return caches.containsKey(bucket);
  }

  public void requireWritable(String bucket) throws S3Exception {
    if (contains(bucket)) {
      throw S3Error.ACCESS_DENIED.with(
          "bucket " + bucket + " is a read-only cache: write to its origin");
    }
  }

  /**
   * Returns the cache of an attached bucket.
   *
   * @throws PosixException EACCES unless the caller may list and enter the bucket
   */
  public OriginCache open(ObjectStore caller, String bucket) throws IOException {
    caller.client().access(caller.path(bucket), SandstoreClient.READ | SandstoreClient.EXECUTE);
    return requireNonNull(caches.get(bucket));
  }

  /** Returns whether a file that was read for a key may be served without asking an origin. */
  public boolean isVerified(String bucket, String key, long inode) {
    OriginCache cache = caches.get(bucket);
    return cache == null || cache.isVerified(key, inode);
  }

  /** Deletes the copy of a key if the origin has changed or deleted the object. */
  public void dropIfOld(ObjectStore caller, String bucket, String key) throws IOException {
    OriginCache cache = caches.get(bucket);
    if (cache != null && !cache.isVerified(key)) {
      var _ = open(caller, bucket).dropIfChanged(key);
    }
  }

  /** Answers any request, for any bucket. {@code local} answers it from the cluster alone. */
  public void answer(Operation operation, Exchange exchange, ObjectStore caller, IoTask local)
      throws IOException {
    if (!exchange.message().isRead()) {
      requireWritable(exchange.bucket());
      loadCopySource(exchange, caller);
      local.run();
    } else if (contains(exchange.bucket()) && operation == Operation.LIST_OBJECTS) {
      open(caller, exchange.bucket()).list(exchange);
    } else if (contains(exchange.bucket()) && !exchange.key().isEmpty()) {
      dropIfOld(caller, exchange.bucket(), exchange.key());
      read(operation == Operation.GET_OBJECT, exchange, caller, local);
    } else {
      local.run();
    }
  }

  private void loadCopySource(Exchange exchange, ObjectStore caller) throws IOException {
    if (!caches.isEmpty() && !exchange.header("x-amz-copy-source").isEmpty()) {
      Target source = ObjectCopies.sourceName(exchange);
      if (contains(source.bucket()) && !source.key().isEmpty()) {
        open(caller, source.bucket()).load(source.key());
      }
    }
  }

  /**
   * @param relayable whether the origin can answer the request if the object cannot be cached
   */
  private void read(boolean relayable, Exchange exchange, ObjectStore caller, IoTask local)
      throws IOException {
    try {
      if (readThrough(exchange, caller, local)) {
        return;
      }
    } catch (PosixException e) {
      if (!relayable || !OriginCache.isFull(e) || exchange.response().isCommitted()) {
        throw e;
      }
    }
    if (!relayable) {
      throw S3Error.SLOW_DOWN.with(
          exchange.key() + " was evicted before it could be sent: retry later");
    }
    open(caller, exchange.bucket()).relay().get(exchange);
  }

  /** Returns false if the copy was evicted before it could be sent. */
  private boolean readThrough(Exchange exchange, ObjectStore caller, IoTask local)
      throws IOException {
    try {
      local.run();
      return true;
    } catch (S3Exception e) {
      if (e.error() != S3Error.NO_SUCH_KEY && e.error() != S3Error.PRECONDITION_FAILED) {
        throw e;
      }
      OriginCache cache = open(caller, exchange.bucket());
      // The caller may have a newer ETag from a listing.
      if (e.error() == S3Error.PRECONDITION_FAILED && !cache.dropIfChanged(exchange.key())) {
        return NOT_CACHED.tolerate(local);
      }
      if (exchange.message().method().equals("HEAD") && cache.relay().head(exchange)) {
        return true;
      }
      if (cache.load(exchange.key()).isEmpty()) {
        throw e;
      }
    }
    return NOT_CACHED.tolerate(local);
  }
}
