package io.sandstore.s3;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the requests that list, create and describe buckets. */
final class Buckets {

  private static final Logger log = LoggerFactory.getLogger(Buckets.class);

  private static final String ROOT_MARK = "user.sandstore.buckets";
  private static final String REGION = "us-east-1";
  private static final int BUCKETS_MAX = 10_000;
  static final String OWNER = "sandstore";
  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");
  private static final Pattern INVALID_DOTS =
      Pattern.compile(".*(\\.\\.|\\.-|-\\.).*|[0-9]+(\\.[0-9]+){3}");

  private final ObjectStore store;

  Buckets(ObjectStore store) {
    this.store = store;
  }

  /** Also a host's, but not its address. */
  static boolean isName(String bucket) {
    return NAME.matcher(bucket).matches()
        && (bucket.indexOf('.') < 0 || !INVALID_DOTS.matcher(bucket).matches());
  }

  static String iso(Instant time) {
    return time.truncatedTo(ChronoUnit.MILLIS).toString().replaceFirst("(:\\d\\d)Z$", "$1.000Z");
  }

  static Xml owner(Xml xml, String name) {
    return xml.open(name).element("ID", OWNER).element("DisplayName", OWNER).close();
  }

  /**
   * @param onlyAccessible omits the buckets that the caller cannot enter, at one request per bucket
   */
  void list(Exchange exchange, boolean onlyAccessible) throws IOException {
    int most = exchange.number("max-buckets", BUCKETS_MAX, BUCKETS_MAX);
    if (most == 0) {
      throw S3Error.INVALID_ARGUMENT.with("max-buckets must be at least 1");
    }
    String prefix = exchange.parameter("prefix");
    String after = decoded(exchange.parameter("continuation-token"));
    String region = exchange.parameter("bucket-region");
    List<Described> found =
        region.isEmpty() || region.equals(REGION)
            ? page(store, prefix, after, most + 1, onlyAccessible)
            : List.of();
    List<Described> shown = found.subList(0, Math.min(most, found.size()));
    Xml xml = owner(Xml.document("ListAllMyBucketsResult"), "Owner").open("Buckets");
    for (Described entry : shown) {
      xml.open("Bucket")
          .element("Name", entry.name())
          .element("CreationDate", iso(created(entry.stat())))
          .element("BucketRegion", REGION)
          .close();
    }
    xml.close();
    if (!prefix.isEmpty()) {
      xml.element("Prefix", prefix);
    }
    if (shown.size() < found.size()) {
      xml.element("ContinuationToken", encoded(shown.getLast().name()));
    }
    exchange.answer(200, xml);
  }

  /** Returns at most {@code limit} buckets that have a prefix and follow a name, in order. */
  static List<Described> page(ObjectStore store, String prefix, String after, int limit)
      throws IOException {
    return page(store, prefix, after, limit, false);
  }

  private static List<Described> page(
      ObjectStore store, String prefix, String after, int limit, boolean onlyAccessible)
      throws IOException {
    List<Described> buckets = new ArrayList<>();
    WholeFiles.Page page;
    String last = after;
    do {
      page = store.files().list(store.root(), last, 0);
      for (Described entry : page.entries()) {
        last = entry.name();
        if (buckets.size() < limit
            && entry.stat().isDirectory()
            && isName(last)
            && last.startsWith(prefix)
            && (!onlyAccessible || canEnter(store, last))) {
          buckets.add(entry);
        }
      }
    } while (page.more() && buckets.size() < limit);
    return buckets;
  }

  private static boolean canEnter(ObjectStore store, String bucket) throws IOException {
    try {
      store.client().access(store.path(bucket), SandstoreClient.EXECUTE);
      return true;
    } catch (PosixException e) {
      if (e.errno() == Errno.EACCES || ObjectStore.isMissing(e)) {
        return false;
      }
      throw e;
    }
  }

  /** Neither reads nor new entries change a directory's access time. */
  private static Instant created(FileStat directory) {
    return directory.atime().isBefore(directory.ctime()) ? directory.atime() : directory.ctime();
  }

  /** Marks the gateway's root, so that eviction keeps empty buckets. It always does in "/". */
  static void markRoot(ObjectStore store) {
    if (store.root().equals("/")) {
      return;
    }
    try {
      var xattrs = store.client().xattrs(store.root());
      if (!xattrs.list().contains(ROOT_MARK)) {
        xattrs.set(ROOT_MARK, new byte[0]);
      }
    } catch (IOException e) {
      log.info(
          "cannot set {} on {}, so a cache there may evict empty buckets: {}",
          ROOT_MARK,
          store.root(),
          e.getMessage());
    }
  }

  /** Creates the bucket, or returns false if it exists. The caller sends the response. */
  boolean create(Exchange exchange, int mode) throws IOException {
    if (!isName(exchange.bucket())) {
      throw S3Error.INVALID_BUCKET_NAME.with(
          "invalid bucket name: use 3 to 63 lower-case letters, digits, dots and hyphens");
    }
    String path = store.path(exchange.bucket());
    exchange.set("Location", "/" + exchange.bucket());
    try {
      store.client().mkdir(path, mode);
      return true;
    } catch (PosixException e) {
      if (e.errno() != Errno.EEXIST) {
        throw e;
      }
      requireWritableBucket(exchange.bucket()); // creating it again succeeds, as in us-east-1
      return false;
    }
  }

  private void requireWritableBucket(String bucket) throws IOException {
    String path = store.path(bucket);
    if (store.files().find(path).filter(found -> found.stat().isDirectory()).isEmpty()) {
      throw S3Error.BUCKET_EXISTS.with(
          "cannot create bucket " + bucket + ": a file with that name exists");
    }
    try {
      store.client().access(path, SandstoreClient.WRITE);
    } catch (PosixException e) {
      throw e.errno() == Errno.EACCES
          ? S3Error.BUCKET_EXISTS.with("cannot create bucket " + bucket + ": another user has it")
          : e;
    }
  }

  /** Needs only search permission: clients probe a bucket even if they can use just one prefix. */
  void head(Exchange exchange) throws IOException {
    store.requireBucket(exchange.bucket());
    store.client().access(store.path(exchange.bucket()), SandstoreClient.EXECUTE);
    exchange.set("x-amz-bucket-region", REGION);
    exchange.answer(200);
  }

  void location(Exchange exchange) throws IOException {
    store.requireBucket(exchange.bucket());
    exchange.answer(200, Xml.document("LocationConstraint"));
  }

  /** There are none. */
  void versioning(Exchange exchange) throws IOException {
    store.requireBucket(exchange.bucket());
    exchange.answer(200, Xml.document("VersioningConfiguration"));
  }

  static String encoded(String key) {
    return Base64.getUrlEncoder().encodeToString(key.getBytes(StandardCharsets.UTF_8));
  }

  static String decoded(String token) throws S3Exception {
    try {
      return new String(Base64.getUrlDecoder().decode(token), StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      throw S3Error.INVALID_ARGUMENT.with("invalid continuation token: restart the listing");
    }
  }
}
