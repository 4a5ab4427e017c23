package io.sandstore.s3.internal.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.internal.auth.FormPolicy;
import io.sandstore.s3.internal.auth.Signatures;
import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.FormReader;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.s3.internal.protocol.Tags;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.eclipse.jetty.http.HttpURI;
import org.eclipse.jetty.server.Response;

/** Answers PostObject, the upload from a signed HTML form, by turning it into a PutObject. */
record FormUploads(Signatures signatures, Dispatcher dispatcher) {

  private static final int NAME_CHARS_MAX = 1024;
  private static final String FORM = "multipart/form-data";
  private static final Pattern URL = Pattern.compile("(?i)https?://[!-~]{1,2048}");

  static boolean isForm(Message message, Target target, List<Uris.Parameter> query) {
    return message.method().equals("POST")
        && !target.bucket().isEmpty()
        && target.key().isEmpty()
        && !Uris.has(query, "delete")
        && message.header("content-type").regionMatches(true, 0, FORM, 0, FORM.length());
  }

  void upload(Message request, Target target, InputStream in, Response response)
      throws IOException {
    FormReader form = new FormReader(request.header("content-type"), in);
    Map<String, String> fields = form.fields();
    String key = key(fields.getOrDefault("key", ""), form.filename());
    if (key.isEmpty()) {
      throw S3Error.INVALID_ARGUMENT.with("the form needs a field named key before the file");
    }
    Seal seal = signatures.verifyForm(name -> fields.getOrDefault(name, ""));
    fields.put("key", key);
    fields.put("bucket", target.bucket());
    FormPolicy.SizeRange sizes = FormPolicy.check(fields, Instant.now());
    target.requireValidBucket(request.method());
    Message put = asPut(request.path(), fields);
    Body body = new Body(put, seal, form.file(sizes.min(), sizes.max()));
    Exchange exchange = new Exchange(put, target.bucket(), key, Map.of(), body, response);
    String etag = '"' + dispatcher.upload(exchange, seal.user()).etag() + '"';
    String path = (target.hosted() ? "/" : "/" + target.bucket() + "/") + Uris.encode(key, true);
    HttpURI uri = response.getRequest().getHttpURI();
    answer(exchange, fields, etag, uri.getScheme() + "://" + uri.getAuthority() + path);
  }

  /** Bounds both parts first: this runs before authentication, and their lengths multiply. */
  static String key(String template, String filename) throws S3Exception {
    if (Math.max(template.length(), filename.length()) > NAME_CHARS_MAX) {
      throw S3Error.KEY_TOO_LONG.with(
          "the key or the file name exceeds the limit of " + NAME_CHARS_MAX + " characters");
    }
    return template.replace("${filename}", filename);
  }

  private static Message asPut(String path, Map<String, String> fields) throws S3Exception {
    Message put = new Message("PUT", path, "", new HashMap<>());
    put.addText("transfer-encoding", "chunked"); // The size of the file is not known.
    for (Map.Entry<String, String> field : fields.entrySet()) {
      String name = field.getKey();
      if (name.equals("acl")) {
        put.addText(Attributes.ACL, field.getValue());
      } else if (name.equals("tagging")) {
        put.addText("x-amz-tagging", asQuery(field.getValue()));
      } else if (name.startsWith("x-amz-")
          || name.equals("content-md5")
          || Attributes.isKept(name)) {
        put.addText(name, field.getValue());
      }
    }
    return put;
  }

  private static String asQuery(String tagging) throws S3Exception {
    return Tags.OF_BUCKET.parse(tagging.getBytes(UTF_8), "Tagging").entrySet().stream()
        .map(tag -> Uris.encode(tag.getKey(), false) + "=" + Uris.encode(tag.getValue(), false))
        .collect(Collectors.joining("&"));
  }

  private static void answer(
      Exchange exchange, Map<String, String> fields, String etag, String location)
      throws IOException {
    exchange.set("ETag", etag);
    String redirect =
        fields.getOrDefault("success_action_redirect", fields.getOrDefault("redirect", ""));
    if (URL.matcher(redirect).matches()) {
      exchange.set(
          "Location",
          "%s%sbucket=%s&key=%s&etag=%s"
              .formatted(
                  redirect,
                  redirect.contains("?") ? "&" : "?",
                  exchange.bucket(),
                  Uris.encode(exchange.key(), false),
                  Uris.encode(etag, false)));
      exchange.answer(303);
      return;
    }
    exchange.set("Location", location);
    switch (fields.getOrDefault("success_action_status", "")) {
      case "200" -> exchange.answer(200);
      case "201" ->
          exchange.answer(
              201,
              new Xml()
                  .open("PostResponse")
                  .element("Location", location)
                  .element("Bucket", exchange.bucket())
                  .element("Key", exchange.key())
                  .element("ETag", etag));
      default -> exchange.answer(204);
    }
  }
}
