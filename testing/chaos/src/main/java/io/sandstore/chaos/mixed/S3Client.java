package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import java.net.http.HttpResponse;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * An S3 key. Like a synchronization tool, it stores a checksum with each object and verifies it.
 */
record S3Client(Actor actor, S3Gateway gateway, Journal journal) implements Client.Copies {

  private static final String CHECKSUM = "x-amz-meta-md5chksum";
  private static final Pattern LISTED = Pattern.compile("<(?:Key|Prefix)>([^<]*)<");

  @Override
  public String kind() {
    return "s3";
  }

  HttpResponse<byte[]> send(String method, String target) throws Exception {
    return gateway.send(actor, method, target, ByteString.EMPTY, Map.of());
  }

  static byte[] md5(ByteString bytes) throws NoSuchAlgorithmException {
    return MessageDigest.getInstance("MD5").digest(bytes.toByteArray());
  }

  /** Returns the key prefix of a directory's entries. */
  static String prefix(String directory) {
    return (directory + "/").substring(Tree.ROOT.length() + 1);
  }

  @Override
  public ByteString read(String path) throws Exception {
    HttpResponse<byte[]> response = send("GET", path);
    ByteString contents = ByteString.copyFrom(response.body());
    byte[] md5 = md5(contents);
    String etag = response.headers().firstValue("etag").orElseThrow();
    journal.check(
        etag.contains("-") || etag.contains(HexFormat.of().formatHex(md5)),
        "the ETag of " + path + " is the MD5 of other contents");
    journal.check(
        response.headers().allValues(CHECKSUM).stream()
            .allMatch(Base64.getEncoder().encodeToString(md5)::equals),
        "the S3 metadata of " + path + " describes other contents");
    return contents;
  }

  @Override
  public List<String> list(String directory) throws Exception {
    String prefix = prefix(directory);
    byte[] page = send("GET", Tree.ROOT + "?list-type=2&delimiter=/&prefix=" + prefix).body();
    return LISTED
        .matcher(new String(page, UTF_8))
        .results()
        .map(key -> key.group(1).substring(prefix.length()).replace("/", ""))
        .filter(name -> !name.isEmpty())
        .toList();
  }

  @Override
  public void put(String path, ByteString contents) throws Exception {
    gateway.send(
        actor,
        "PUT",
        path,
        contents,
        Map.of(CHECKSUM, Base64.getEncoder().encodeToString(md5(contents))));
  }

  @Override
  public void unlink(String path) throws Exception {
    send("DELETE", path);
  }

  private byte[] post(String route, String directory, String more) throws Exception {
    return send("POST", "/v1/workspace/" + route + "?directory=" + directory.substring(1) + more)
        .body();
  }

  @Override
  public void snapshot(String directory, String name) throws Exception {
    post("snapshots", directory, "&name=" + name);
  }

  @Override
  public String restore(String directory, String name) throws Exception {
    return new String(post("restore", directory, "&name=" + name), UTF_8);
  }

  @Override
  public void cloneTree(String source, String target) throws Exception {
    post("clone", target, "&source=" + source.substring(1));
  }

  @Override
  public void promote(String clone) throws Exception {
    post("promote", clone, "");
  }
}
