package io.sandstore.s3.internal.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.sandstore.s3.internal.hub.HubRoute;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpFields;

/** The APIs that clients expect at an S3 endpoint, each with its own error document. */
enum Api {
  S3,
  /** Also IAM, which has the same protocol. */
  STS,
  MINIO_ADMIN,
  /** The read routes of the Hugging Face Hub. */
  HUB;

  private static final String MINIO = "minio";
  private static final Pattern ADMIN_PATH =
      Pattern.compile("(admin|kms)/v[0-9]+/.*|(v2|prometheus)/metrics(/.*)?|metrics/v3(/.*)?");

  /** The admin paths are also keys of a bucket named minio, which has priority if it exists. */
  static Api of(Message message, Target target, List<Uris.Parameter> query, ObjectStore store)
      throws IOException {
    if (target.isExtension(HubRoute.PREFIX)) {
      return HUB;
    }
    if (target.bucket().isEmpty() && target.key().isEmpty()) {
      return message.method().equals("POST") || Uris.has(query, "Action") ? STS : S3;
    }
    boolean admin =
        target.bucket().equals(MINIO)
            && !target.hosted()
            && ADMIN_PATH.matcher(target.key()).matches()
            && (message.header("user-agent").contains("madmin-go")
                || store.findBucket(MINIO).isEmpty());
    return admin ? MINIO_ADMIN : S3;
  }

  /** Needs no authentication, because the other APIs sign differently or not at all. */
  void requireSupported() throws S3Exception {
    if (this == STS) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "STS and IAM are not supported: create an access key with 'sandstore key add'");
    }
    if (this == MINIO_ADMIN) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "MinIO's admin API is not supported: use the sandstore command, or /-/metrics");
    }
  }

  void setErrorHeaders(S3Exception error, HttpFields.Mutable headers) {
    headers.put("Content-Type", this == S3 || this == STS ? "application/xml" : "application/json");
    if (this == HUB) {
      headers.put("X-Error-Code", error.error().code);
      headers.put("X-Error-Message", error.message().replaceAll("[^ -~]", "?"));
      if (error.error().status == 401) {
        headers.put("WWW-Authenticate", "Bearer");
      }
    }
  }

  byte[] errorDocument(S3Exception error, String resource, String requestId) {
    String code = error.error().code;
    return switch (this) {
      case S3 -> {
        Xml xml = new Xml().open("Error").element("Code", code).element("Message", error.message());
        error.details().forEach(xml::element);
        yield xml.element("Resource", resource).element("RequestId", requestId).bytes();
      }
      case STS ->
          new Xml()
              .open("ErrorResponse", "xmlns", "https://sts.amazonaws.com/doc/2011-06-15/")
              .open("Error")
              .element("Type", "Sender")
              .element("Code", code)
              .element("Message", error.message())
              .close()
              .element("RequestId", requestId)
              .bytes();
      case HUB ->
          JsonNodeFactory.instance
              .objectNode()
              .put("error", error.message())
              .toString()
              .getBytes(UTF_8);
      case MINIO_ADMIN ->
          JsonNodeFactory.instance
              .objectNode()
              .put("Code", code)
              .put("Message", error.message())
              .put("Resource", resource)
              .put("RequestId", requestId)
              .toString()
              .getBytes(UTF_8);
    };
  }
}
