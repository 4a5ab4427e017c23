package io.sandstore.s3;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.eclipse.jetty.io.Content;
import software.amazon.awssdk.http.SdkHttpResponse;

/** Answers requests for attached buckets. A cache hit costs no extra request. Thread-safe. */
final class AttachedBuckets {

  /** Answers the request from the cluster alone. */
  interface Local {
    void answer() throws IOException;
  }

  private final Map<String, OriginCache> caches = new HashMap<>();

  AttachedBuckets(ObjectStore store, List<Attachment> attachments, int bucketMode)
      throws IOException {
    for (Attachment attachment : attachments) {
      attachment.prepare(store, bucketMode);
      caches.put(attachment.bucket(), new OriginCache(store, attachment));
    }
  }

  boolean contains(String bucket) {
    return caches.containsKey(bucket);
  }

  void requireWritable(String bucket) throws S3Exception {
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
  OriginCache open(ObjectStore caller, String bucket) throws IOException {
    caller.client().access(caller.path(bucket), SandstoreClient.READ | SandstoreClient.EXECUTE);
    return requireNonNull(caches.get(bucket));
  }

  /** Answers any request, also one that involves no attached bucket. */
  void answer(Operation operation, Exchange exchange, ObjectStore caller, Local local)
      throws IOException {
    String method = exchange.message().method();
    if (!method.equals("GET") && !method.equals("HEAD")) {
      requireWritable(exchange.bucket());
      loadCopySource(exchange, caller);
      local.answer();
    } else if (contains(exchange.bucket()) && operation == Operation.LIST_OBJECTS) {
      new ObjectLists(open(caller, exchange.bucket()).origin()).list(exchange);
    } else if (contains(exchange.bucket()) && !exchange.key().isEmpty()) {
      readThrough(exchange, caller, local);
    } else {
      local.answer();
    }
  }

  private void loadCopySource(Exchange exchange, ObjectStore caller) throws IOException {
    if (!caches.isEmpty() && !exchange.header("x-amz-copy-source").isEmpty()) {
      ObjectCopies.Name source = ObjectCopies.sourceName(exchange);
      if (contains(source.bucket()) && !source.key().isEmpty()) {
        open(caller, source.bucket()).load(source.key());
      }
    }
  }

  private void readThrough(Exchange exchange, ObjectStore caller, Local local) throws IOException {
    try {
      local.answer();
      return;
    } catch (S3Exception e) {
      if (e.error() != S3Error.NO_SUCH_KEY && e.error() != S3Error.PRECONDITION_FAILED) {
        throw e;
      }
      OriginCache cache = open(caller, exchange.bucket());
      if (e.error() == S3Error.PRECONDITION_FAILED) {
        cache.dropIfChanged(exchange.key()); // The caller may have a newer ETag from a listing.
      } else if (isPlainHead(exchange)) {
        forwardHead(exchange, cache.origin());
        return;
      }
      if (cache.load(exchange.key()).isEmpty()) {
        throw e;
      }
    }
    try {
      local.answer();
    } catch (S3Exception e) {
      throw e.error() == S3Error.NO_SUCH_KEY ? evicted(exchange.key()) : e;
    }
  }

  static S3Exception evicted(String key) {
    return S3Error.SLOW_DOWN.with(key + " was evicted before it could be sent: retry later");
  }

  private static boolean isPlainHead(Exchange exchange) {
    return exchange.message().method().equals("HEAD")
        && !exchange.has("partNumber")
        && exchange.message().headers().names().stream()
            .noneMatch(name -> name.startsWith("if-") || name.equals("range"));
  }

  private static void forwardHead(Exchange exchange, Origin origin) throws IOException {
    SdkHttpResponse head = origin.head(exchange.key());
    Origin.headers(head).forEach(exchange::set);
    for (String name : List.of("ETag", "Last-Modified", "Content-Length", "Accept-Ranges")) {
      head.firstMatchingHeader(name).ifPresent(value -> exchange.set(name, value));
    }
    exchange.response().setStatus(200);
    Content.Sink.write(exchange.response(), true, ByteBuffer.allocate(0));
  }
}
