package io.sandstore.s3;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;

/** What is asked of buckets, and of what is in them. */
final class Buckets {

  private static final int KEYS_MAX = 1000;
  private static final int BUCKETS_MAX = 10_000;
  private static final String OWNER = "sandstore";

  private final ObjectStore store;
  private final Documents documents;

  Buckets(ObjectStore store, Documents documents) {
    this.store = store;
    this.documents = documents;
  }

  /** Also a host's, but not its address. */
  static boolean isName(String bucket) {
    return bucket.matches("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]")
        && !bucket.matches(".*(\\.\\.|\\.-|-\\.).*|[0-9]+(\\.[0-9]+){3}");
  }

  static String iso(Instant time) {
    return time.truncatedTo(ChronoUnit.MILLIS).toString().replaceFirst("(:\\d\\d)Z$", "$1.000Z");
  }

  static Xml owner(Xml xml, String name) {
    return xml.open(name).element("ID", OWNER).element("DisplayName", OWNER).close();
  }

  void list(Exchange exchange) throws IOException {
    int most = exchange.number("max-buckets", BUCKETS_MAX, BUCKETS_MAX);
    if (most == 0) {
      throw S3Error.INVALID_ARGUMENT.with("max-buckets must be at least 1");
    }
    String prefix = exchange.parameter("prefix");
    String after = decoded(exchange.parameter("continuation-token"));
    List<DirectoryPage.Entry> found =
        store.client().readdir(store.root()).stream()
            .filter(entry -> entry.stat().isDirectory() && isName(entry.name()))
            .filter(entry -> entry.name().startsWith(prefix) && entry.name().compareTo(after) > 0)
            .sorted(Comparator.comparing(DirectoryPage.Entry::name))
            .toList();
    List<DirectoryPage.Entry> shown = found.subList(0, Math.min(most, found.size()));
    Xml xml = owner(Xml.document("ListAllMyBucketsResult"), "Owner").open("Buckets");
    for (DirectoryPage.Entry entry : shown) {
      xml.open("Bucket")
          .element("Name", entry.name())
          .element("CreationDate", iso(entry.stat().ctime()))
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

  void create(Exchange exchange) throws IOException {
    if (!isName(exchange.bucket())) {
      throw S3Error.INVALID_BUCKET_NAME.with(
          "invalid bucket name: use 3 to 63 lower-case letters, digits, dots and hyphens");
    }
    String path = store.path(exchange.bucket());
    try {
      store.client().mkdir(path, 0755);
    } catch (PosixException e) {
      if (e.errno() != Errno.EEXIST) {
        throw e;
      }
      // Whoever makes it again has it, as in the region that this seems to be.
      if (store.files().find(path).filter(found -> found.stat().isDirectory()).isEmpty()) {
        throw S3Error.BUCKET_EXISTS.with(
            "cannot create bucket " + exchange.bucket() + ": a file with that name exists");
      }
    }
    exchange.set("Location", "/" + exchange.bucket());
    exchange.answer(200);
  }

  /** Directories without objects do not keep a bucket. */
  void delete(Exchange exchange) throws IOException {
    String path = store.path(exchange.bucket());
    store.requireBucket(exchange.bucket());
    KeyStream keys = new KeyStream(store.files(), path, "", 2);
    List<String> directories = new ArrayList<>();
    for (Optional<KeyStream.Node> node = keys.next(); node.isPresent(); node = keys.next()) {
      switch (node.get()) {
        case KeyStream.Below below when directories.size() < KEYS_MAX -> {
          directories.add(below.path());
          keys.open(below);
        }
        default ->
            throw S3Error.BUCKET_NOT_EMPTY.with(
                "cannot delete the bucket: it contains objects; delete them first");
      }
    }
    try {
      for (String directory : directories.reversed()) {
        store.client().rmdir(directory);
      }
      store.client().rmdir(path);
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOTEMPTY) {
        throw S3Error.BUCKET_NOT_EMPTY.with("cannot delete the bucket: its directory is not empty");
      }
      throw e;
    }
    exchange.answer(204);
  }

  void head(Exchange exchange) throws IOException {
    store.requireBucket(exchange.bucket());
    exchange.set("x-amz-bucket-region", "us-east-1");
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

  /** Whoever has a key may do everything. */
  void accessControl(Exchange exchange) throws IOException {
    if (exchange.key().isEmpty()) {
      store.requireBucket(exchange.bucket());
    } else {
      store.require(exchange.bucket(), exchange.key());
    }
    Xml xml = owner(Xml.document("AccessControlPolicy"), "Owner");
    xml.open("AccessControlList").open("Grant");
    xml.open(
        "Grantee",
        "xmlns:xsi",
        "http://www.w3.org/2001/XMLSchema-instance",
        "xsi:type",
        "CanonicalUser");
    xml.element("ID", OWNER).element("DisplayName", OWNER).close();
    exchange.answer(200, xml.element("Permission", "FULL_CONTROL"));
  }

  /** What is private stays so: others were refused before. */
  void setAccessControl(Exchange exchange) throws IOException {
    if (exchange.header("x-amz-acl").isEmpty()) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "ACLs are not supported: all buckets and objects are private");
    }
    if (exchange.key().isEmpty()) {
      store.requireBucket(exchange.bucket());
    } else {
      store.require(exchange.bucket(), exchange.key());
    }
    exchange.answer(200);
  }

  /** Lists of both versions, and that of versions, of which each object has one. */
  void listObjects(Exchange exchange) throws IOException {
    boolean versions = exchange.has("versions");
    boolean second = exchange.parameter("list-type").equals("2");
    int most = exchange.number("max-keys", KEYS_MAX, KEYS_MAX);
    String delimiter = exchange.parameter("delimiter");
    String prefix = exchange.parameter("prefix");
    Listing.Query query = new Listing.Query(prefix, "", delimiter, most);
    String token = exchange.parameter("continuation-token");
    String marker = exchange.parameter(versions ? "key-marker" : second ? "start-after" : "marker");
    if (second && exchange.has("continuation-token")) {
      query = query.from(decoded(token));
    } else if (!marker.isEmpty()) {
      query = query.behind(marker);
    }
    Listing found;
    try {
      found = Listing.of(store.files(), store.path(exchange.bucket()), query, WholeFiles.SUMS);
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT || e.errno() == Errno.ENOTDIR) {
        store.requireBucket(exchange.bucket());
      }
      throw e;
    }
    boolean encodes = exchange.parameter("encoding-type").equals("url");
    UnaryOperator<String> text = encodes ? key -> Uris.encode(key, true) : key -> key;
    Xml xml = Xml.document(versions ? "ListVersionsResult" : "ListBucketResult");
    xml.element("Name", exchange.bucket());
    xml.element("Prefix", text.apply(prefix));
    xml.element("MaxKeys", most);
    if (!delimiter.isEmpty()) {
      xml.element("Delimiter", text.apply(delimiter));
    }
    if (encodes) {
      xml.element("EncodingType", "url");
    }
    xml.element("IsTruncated", Boolean.toString(found.next().isPresent()));
    if (second) {
      xml.element("KeyCount", found.objects().size() + found.prefixes().size());
      if (exchange.has("continuation-token")) {
        xml.element("ContinuationToken", token);
      }
      if (!marker.isEmpty()) {
        xml.element("StartAfter", text.apply(marker));
      }
      found.next().ifPresent(next -> xml.element("NextContinuationToken", encoded(next)));
    } else {
      xml.element(versions ? "KeyMarker" : "Marker", text.apply(marker));
      if (found.next().isPresent()) {
        xml.element(versions ? "NextKeyMarker" : "NextMarker", text.apply(found.last()));
        if (versions) {
          xml.element("NextVersionIdMarker", "null");
        }
      }
    }
    boolean owners = !second || exchange.parameter("fetch-owner").equals("true");
    for (KeyStream.Found object : found.objects()) {
      Attributes attributes = Attributes.of(object.file().xattrs());
      xml.open(versions ? "Version" : "Contents");
      xml.element("Key", text.apply(object.from()));
      if (versions) {
        xml.element("VersionId", "null").element("IsLatest", "true");
      }
      xml.element("LastModified", iso(object.file().stat().mtime()));
      xml.element("ETag", '"' + attributes.etag(object.file().stat()) + '"');
      xml.element("Size", object.file().stat().size());
      if (owners) {
        owner(xml, "Owner");
      }
      xml.element("StorageClass", "STANDARD").close();
    }
    for (String common : found.prefixes()) {
      xml.open("CommonPrefixes").element("Prefix", text.apply(common)).close();
    }
    exchange.answer(200, xml);
  }

  private static String encoded(String key) {
    return Base64.getUrlEncoder().encodeToString(key.getBytes(StandardCharsets.UTF_8));
  }

  private static String decoded(String token) throws S3Exception {
    try {
      return new String(Base64.getUrlDecoder().decode(token), StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      throw S3Error.INVALID_ARGUMENT.with("invalid continuation token: restart the listing");
    }
  }

  /**
   * One of several objects that are to go.
   *
   * @param understood false: on a condition that is not supported, which must not be taken for one
   *     that is met
   */
  private record Unwanted(String key, String etag, boolean understood) {

    static Unwanted of(Xml.Element object) {
      String version = object.child("VersionId");
      boolean conditions =
          !object.all("LastModifiedTime").isEmpty() || !object.all("Size").isEmpty();
      boolean understood = !conditions && (version.isEmpty() || version.equals("null"));
      return new Unwanted(object.child("Key"), object.child("ETag"), understood);
    }
  }

  /** Several objects; each goes or is said why not. */
  void deleteObjects(Exchange exchange) throws IOException {
    List<Unwanted> objects = new ArrayList<>();
    AtomicBoolean quiet = new AtomicBoolean();
    Xml.Reader reader =
        child -> {
          switch (child.name()) {
            case "Quiet" -> quiet.set(child.text().toString().equals("true"));
            case "Object" -> {
              if (objects.size() == KEYS_MAX) {
                throw wrongNumber();
              }
              objects.add(Unwanted.of(child));
            }
            default -> {}
          }
        };
    try (Documents.Room _ = documents.read(exchange.body(), "Delete", reader)) {
      if (objects.isEmpty()) {
        throw wrongNumber();
      }
      store.requireBucket(exchange.bucket());
      delete(exchange, objects, quiet.get());
    }
  }

  private static S3Exception wrongNumber() {
    return S3Error.MALFORMED_XML.with(
        "a delete request must list 1 to %d objects".formatted(KEYS_MAX));
  }

  private void delete(Exchange exchange, List<Unwanted> objects, boolean quiet) throws IOException {
    Xml xml = Xml.document("DeleteResult");
    for (Unwanted object : objects) {
      try {
        if (!object.understood) {
          throw S3Error.NOT_IMPLEMENTED.with(
              "deleting by version, or with a condition other than ETag, is not supported");
        }
        store.delete(exchange.bucket(), object.key, new Conditions(object.etag, "", "", ""));
        if (!quiet) {
          xml.open("Deleted").element("Key", object.key).close();
        }
      } catch (S3Exception e) {
        xml.open("Error")
            .element("Key", object.key)
            .element("Code", e.error().code)
            .element("Message", e.message())
            .close();
      }
    }
    exchange.answer(200, xml);
  }
}
