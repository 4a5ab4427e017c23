package io.sandstore.s3.internal.lifecycle;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.bucket.BucketSettings.Document;
import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.IOException;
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
public final class Lifecycles {

  /** Any further buckets wait for the periodic sweep. */
  private static final int CHANGED_MAX = 1024;

  /** Applies only to transitions, so it has no effect here. Terraform waits to read it back. */
  private static final String MINIMUM_SIZE = "x-amz-transition-default-minimum-object-size";

  private static final String FIXED_SIZE = "all_storage_classes_128K";
  private static final String VARYING_SIZE = "varies_by_storage_class";

  /** Ends the stored XML for {@link #VARYING_SIZE}. Older gateways skip a comment. */
  private static final String VARYING_COMMENT = "<!--" + VARYING_SIZE + "-->";

  private final BucketSettings settings;
  private final ExpirationHeader header;
  private final Set<String> changed = ConcurrentHashMap.newKeySet();

  public Lifecycles(BucketSettings settings) {
    this.settings = settings;
    this.header =
        new ExpirationHeader(
            bucket -> rules(bucket, settings.read(bucket, Kind.LIFECYCLE)),
            System::nanoTime,
            Thread::startVirtualThread);
  }

  public ExpirationHeader header() {
    return header;
  }

  /** Returns the rules that a stored document has for a bucket. */
  static List<LifecycleRule> rules(String bucket, Optional<Document> stored) throws S3Exception {
    String xml = xml(bucket, stored);
    return xml.isEmpty() ? List.of() : LifecycleXml.parse(xml.getBytes(UTF_8));
  }

  private static String xml(String bucket, Optional<Document> stored) {
    String text = stored.map(document -> new String(document.bytes(), UTF_8)).orElse("");
    return text.startsWith(bucket + "\n") ? text.substring(bucket.length() + 1) : "";
  }

  public void get(Exchange exchange, String user) throws IOException {
    String bucket = exchange.bucket();
    String xml = xml(bucket, settings.get(bucket, Kind.LIFECYCLE, user));
    if (xml.isEmpty()) {
      throw S3Error.NO_SUCH_LIFECYCLE.with("bucket " + bucket + " has no lifecycle configuration");
    }
    exchange.set(MINIMUM_SIZE, xml.endsWith(VARYING_COMMENT) ? VARYING_SIZE : FIXED_SIZE);
    exchange.answer(200, "application/xml", LifecycleXml.normalize(xml.getBytes(UTF_8)));
  }

  public void put(Exchange exchange, String user) throws IOException {
    String size = exchange.header(MINIMUM_SIZE);
    if (!List.of("", FIXED_SIZE, VARYING_SIZE).contains(size)) {
      throw S3Error.INVALID_ARGUMENT.with(
          "%s must be %s or %s, not '%s'".formatted(MINIMUM_SIZE, FIXED_SIZE, VARYING_SIZE, size));
    }
    put(exchange.bucket(), user, exchange.body().readSmall(), size);
    exchange.set(MINIMUM_SIZE, size.isEmpty() ? FIXED_SIZE : size);
    exchange.answer(200);
  }

  void put(String bucket, String user, byte[] configuration, String minimumSize)
      throws IOException {
    String xml = new String(LifecycleXml.normalize(configuration), UTF_8);
    String comment = minimumSize.equals(VARYING_SIZE) ? VARYING_COMMENT : "";
    settings.put(bucket, Kind.LIFECYCLE, user, (bucket + "\n" + xml + comment).getBytes(UTF_8));
    header.forget(bucket);
    if (changed.size() < CHANGED_MAX) {
      changed.add(bucket);
    }
  }

  public void delete(Exchange exchange, String user) throws IOException {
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
