package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.BucketSettings.Kind;
import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;

/**
 * Answers the requests that get, put and delete a bucket's policy, public access block, CORS rules
 * and tags. {@link BucketSettings} checks that the user is the owner or an admin.
 */
final class BucketDocuments {

  static final int TAGS_MAX = 50;

  private static final int REQUEST_BYTES_MAX = 64 << 10;
  private static final String XML = "application/xml";

  private final BucketSettings settings;
  private final PublicAccess access;

  BucketDocuments(BucketSettings settings, PublicAccess access) {
    this.settings = settings;
    this.access = access;
  }

  void getPolicy(Exchange exchange, String user) throws IOException {
    byte[] policy = stored(exchange, Kind.POLICY, user, S3Error.NO_SUCH_BUCKET_POLICY, "policy");
    exchange.answer(200, "application/json", policy);
  }

  void putPolicy(Exchange exchange, String user) throws IOException {
    byte[] document = exchange.body().readAll(Kind.POLICY.bytesMax);
    settings.requireOwner(exchange.bucket(), user);
    var _ = new BucketPolicy(exchange.bucket(), document);
    access.block(exchange.bucket()).requireOff(PublicAccessBlock.BLOCK_POLICY);
    settings.put(exchange.bucket(), Kind.POLICY, user, document);
    exchange.answer(204);
  }

  void getPolicyStatus(Exchange exchange, String user) throws IOException {
    settings.requireOwner(exchange.bucket(), user);
    boolean isPublic = access.current(exchange.bucket()).isPublic();
    exchange.answer(
        200, Xml.document("PolicyStatus").element("IsPublic", Boolean.toString(isPublic)));
  }

  void getPublicAccessBlock(Exchange exchange, String user) throws IOException {
    S3Error missing = S3Error.NO_SUCH_PUBLIC_ACCESS_BLOCK;
    exchange.answer(
        200, XML, stored(exchange, Kind.PUBLIC_ACCESS_BLOCK, user, missing, "public access block"));
  }

  void putPublicAccessBlock(Exchange exchange, String user) throws IOException {
    Xml block = PublicAccessBlock.parse(exchange.body().readAll(REQUEST_BYTES_MAX)).xml();
    settings.put(exchange.bucket(), Kind.PUBLIC_ACCESS_BLOCK, user, block.bytes());
    exchange.answer(200);
  }

  void getCors(Exchange exchange, String user) throws IOException {
    exchange.answer(
        200, XML, stored(exchange, Kind.CORS, user, S3Error.NO_SUCH_CORS, "CORS rules"));
  }

  void putCors(Exchange exchange, String user) throws IOException {
    Xml rules = CorsRule.xml(CorsRule.parse(exchange.body().readAll(REQUEST_BYTES_MAX)));
    settings.put(exchange.bucket(), Kind.CORS, user, rules.bytes());
    exchange.answer(200);
  }

  /** Tags are stored as one line per key and one per value, which is smaller than XML. */
  void getTags(Exchange exchange, String user) throws IOException {
    byte[] stored = stored(exchange, Kind.TAGS, user, S3Error.NO_SUCH_TAG_SET, "tags");
    String[] lines = new String(stored, UTF_8).split("\n", -1);
    Xml xml = Xml.document("Tagging").open("TagSet");
    for (int i = 0; i + 1 < lines.length; i += 2) {
      xml.open("Tag").element("Key", lines[i]).element("Value", lines[i + 1]).close();
    }
    exchange.answer(200, xml);
  }

  void putTags(Exchange exchange, String user) throws IOException {
    byte[] tags = storedForm(parseTags(exchange.body().readAll(REQUEST_BYTES_MAX)));
    if (tags.length == 0) {
      settings.delete(exchange.bucket(), Kind.TAGS, user);
    } else {
      settings.put(exchange.bucket(), Kind.TAGS, user, tags);
    }
    exchange.answer(204);
  }

  /**
   * Reads the body of CreateBucket and returns its tags as they are stored, or nothing. Its other
   * settings have no effect, so a body without tags is not parsed.
   */
  static byte[] initialTags(Exchange exchange) throws IOException {
    byte[] body = exchange.body().readAll(REQUEST_BYTES_MAX);
    boolean tagged = new String(body, UTF_8).contains("Tags");
    return storedForm(tagged ? parseTags(body, "CreateBucketConfiguration") : Map.of());
  }

  private static byte[] storedForm(Map<String, String> tags) throws S3Exception {
    StringBuilder lines = new StringBuilder();
    tags.forEach((key, value) -> lines.append(key).append('\n').append(value).append('\n'));
    byte[] stored = lines.toString().getBytes(UTF_8);
    Kind.TAGS.requireFits(stored);
    return stored;
  }

  /** Parses a Tagging document of up to {@link #TAGS_MAX} tags. */
  static Map<String, String> parseTags(byte[] document) throws S3Exception {
    return parseTags(document, "Tagging");
  }

  private static Map<String, String> parseTags(byte[] document, String root) throws S3Exception {
    Map<String, String> tags = new TreeMap<>();
    Xml.parse(
        document,
        root,
        4 * TAGS_MAX,
        child -> {
          for (Xml.Element tag : child.all("Tag")) {
            String key = tag.child("Key");
            String value = tag.child("Value");
            boolean fits = !key.isEmpty() && key.length() <= 128 && value.length() <= 256;
            boolean plain = (key + value).chars().noneMatch(c -> c < ' ');
            if (!fits || !plain || tags.size() == TAGS_MAX || tags.put(key, value) != null) {
              throw S3Error.INVALID_TAG.with(
                  "invalid tags: use at most 50, with unique keys of 1 to 128 characters"
                      + " and values of at most 256, without control characters");
            }
          }
        });
    return tags;
  }

  void delete(Exchange exchange, Kind kind, String user) throws IOException {
    settings.delete(exchange.bucket(), kind, user);
    exchange.answer(204);
  }

  private byte[] stored(Exchange exchange, Kind kind, String user, S3Error missing, String name)
      throws IOException {
    return settings
        .get(exchange.bucket(), kind, user)
        .orElseThrow(() -> missing.with("bucket " + exchange.bucket() + " has no " + name))
        .bytes();
  }
}
