package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.BucketSettings.Document;
import io.sandstore.s3.BucketSettings.Kind;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Stores the lifecycle rules of buckets and handles the requests for them. Thread-safe.
 *
 * <p>The stored document starts with a line that names its bucket, so a directory that is copied or
 * restored under another name has no rules.
 */
final class Lifecycles {

  /** Clients may indent their documents; the stored form has a lower limit. */
  private static final int REQUEST_BYTES_MAX = 64 << 10;

  /** Any further buckets wait for the periodic sweep. */
  private static final int CHANGED_MAX = 1024;

  private final BucketSettings settings;
  private final ExpirationHeader header;
  private final Set<String> changed = ConcurrentHashMap.newKeySet();

  Lifecycles(BucketSettings settings) {
    this.settings = settings;
    this.header =
        new ExpirationHeader(
            bucket -> rules(bucket, settings.read(bucket, Kind.LIFECYCLE)),
            System::nanoTime,
            Thread::startVirtualThread);
  }

  ExpirationHeader header() {
    return header;
  }

  /** Returns the rules that a stored document has for a bucket. */
  static List<LifecycleRule> rules(String bucket, Optional<Document> stored) throws S3Exception {
    String text = stored.map(document -> new String(document.bytes(), UTF_8)).orElse("");
    return text.startsWith(bucket + "\n")
        ? LifecycleXml.parse(text.substring(bucket.length() + 1).getBytes(UTF_8))
        : List.of();
  }

  void get(Exchange exchange, String user) throws IOException {
    String bucket = exchange.bucket();
    List<LifecycleRule> rules = rules(bucket, settings.get(bucket, Kind.LIFECYCLE, user));
    if (rules.isEmpty()) {
      throw S3Error.NO_SUCH_LIFECYCLE.with("bucket " + bucket + " has no lifecycle configuration");
    }
    exchange.answer(200, LifecycleXml.write(rules));
  }

  void put(Exchange exchange, String user) throws IOException {
    put(exchange.bucket(), user, exchange.body().readAll(REQUEST_BYTES_MAX));
    exchange.answer(200);
  }

  void put(String bucket, String user, byte[] configuration) throws IOException {
    List<LifecycleRule> rules = LifecycleXml.parse(configuration);
    byte[] name = (bucket + "\n").getBytes(UTF_8);
    byte[] xml = LifecycleXml.write(rules).bytes();
    LifecycleXml.parse(xml); // XML 1.1 allows characters that the stored form cannot hold
    byte[] document = Arrays.copyOf(name, name.length + xml.length);
    System.arraycopy(xml, 0, document, name.length, xml.length);
    settings.put(bucket, Kind.LIFECYCLE, user, document);
    header.forget(bucket);
    if (changed.size() < CHANGED_MAX) {
      changed.add(bucket);
    }
  }

  void delete(Exchange exchange, String user) throws IOException {
    settings.delete(exchange.bucket(), Kind.LIFECYCLE, user);
    header.forget(exchange.bucket());
    exchange.answer(204);
  }

  /** Returns the buckets that got new rules through this gateway since the last call. */
  List<String> takeChanged() {
    List<String> buckets = List.copyOf(changed);
    buckets.forEach(changed::remove);
    return buckets;
  }
}
