package io.sandstore.s3.internal.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Tags;
import io.sandstore.s3.internal.protocol.Xml;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Answers the requests that get, put and delete a bucket's policy, public access block, CORS rules
 * and tags. {@link BucketSettings} checks that the user is the owner or an admin.
 */
public record BucketDocuments(BucketSettings settings, PublicAccess access) {

  private static final String XML = "application/xml";

  public void getPolicy(Exchange exchange, String user) throws IOException {
    byte[] policy = stored(exchange, Kind.POLICY, user, S3Error.NO_SUCH_BUCKET_POLICY, "policy");
    exchange.answer(200, "application/json", policy);
  }

  public void putPolicy(Exchange exchange, String user) throws IOException {
    byte[] document = exchange.body().readAll(Kind.POLICY.bytesMax);
    settings.requireOwner(exchange.bucket(), user);
    var _ = new BucketPolicy(exchange.bucket(), document);
    access.block(exchange.bucket()).requireOff(PublicAccessBlock.BLOCK_POLICY);
    settings.put(exchange.bucket(), Kind.POLICY, user, document);
    exchange.answer(204);
  }

  public void getPolicyStatus(Exchange exchange, String user) throws IOException {
    settings.requireOwner(exchange.bucket(), user);
    boolean isPublic = access.current(exchange.bucket()).isPublic();
    exchange.answer(
        200, Xml.document("PolicyStatus").element("IsPublic", Boolean.toString(isPublic)));
  }

  public void getPublicAccessBlock(Exchange exchange, String user) throws IOException {
    S3Error missing = S3Error.NO_SUCH_PUBLIC_ACCESS_BLOCK;
    exchange.answer(
        200, XML, stored(exchange, Kind.PUBLIC_ACCESS_BLOCK, user, missing, "public access block"));
  }

  public void putPublicAccessBlock(Exchange exchange, String user) throws IOException {
    Xml block = PublicAccessBlock.parse(exchange.body().readSmall()).xml();
    settings.put(exchange.bucket(), Kind.PUBLIC_ACCESS_BLOCK, user, block.bytes());
    exchange.answer(200);
  }

  public void getCors(Exchange exchange, String user) throws IOException {
    exchange.answer(
        200, XML, stored(exchange, Kind.CORS, user, S3Error.NO_SUCH_CORS, "CORS rules"));
  }

  public void putCors(Exchange exchange, String user) throws IOException {
    Xml rules = CorsRule.xml(CorsRule.parse(exchange.body().readSmall()));
    settings.put(exchange.bucket(), Kind.CORS, user, rules.bytes());
    exchange.answer(200);
  }

  /** Tags are stored as one line per key and one per value, which is smaller than XML. */
  public void getTags(Exchange exchange, String user) throws IOException {
    byte[] stored = stored(exchange, Kind.TAGS, user, S3Error.NO_SUCH_TAG_SET, "tags");
    String[] lines = new String(stored, UTF_8).split("\n", -1);
    Map<String, String> tags = new LinkedHashMap<>();
    for (int i = 0; i + 1 < lines.length; i += 2) {
      tags.put(lines[i], lines[i + 1]);
    }
    exchange.answer(200, Tags.xml(tags));
  }

  public void putTags(Exchange exchange, String user) throws IOException {
    byte[] tags = storedForm(Tags.OF_BUCKET.parse(exchange.body().readSmall(), "Tagging"));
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
  public static byte[] initialTags(Exchange exchange) throws IOException {
    byte[] body = exchange.body().readSmall();
    boolean tagged = new String(body, UTF_8).contains("Tags");
    return storedForm(tagged ? Tags.OF_BUCKET.parse(body, "CreateBucketConfiguration") : Map.of());
  }

  private static byte[] storedForm(Map<String, String> tags) throws S3Exception {
    StringBuilder lines = new StringBuilder();
    tags.forEach((key, value) -> lines.append(key).append('\n').append(value).append('\n'));
    byte[] stored = lines.toString().getBytes(UTF_8);
    Kind.TAGS.requireFits(stored);
    return stored;
  }

  public void delete(Exchange exchange, Kind kind, String user) throws IOException {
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
