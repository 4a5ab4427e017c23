package io.sandstore.s3.internal.bucket;

import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.Target;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.server.Response;

/** Applies a bucket's CORS rules to the requests of browsers. Thread-safe. */
public final class Cors {

  private static final String METHOD = "access-control-request-method";
  private static final String HEADERS = "access-control-request-headers";

  private final BucketSettings.Loader<List<CorsRule>> rules;

  public Cors(BucketSettings settings) {
    this.rules =
        settings.cached(
            bucket -> {
              Optional<BucketSettings.Document> stored =
                  settings.read(bucket, BucketSettings.Kind.CORS);
              return stored.isEmpty() ? List.of() : CorsRule.parse(stored.get().bytes());
            });
  }

  /** Sets the headers of the response to an OPTIONS request, which needs no signature. */
  public void preflight(String bucket, Message message, Response response) throws IOException {
    if (message.header("origin").isEmpty() || message.header(METHOD).isEmpty()) {
      throw S3Error.INVALID_REQUEST.with(
          "a preflight request needs the headers Origin and Access-Control-Request-Method");
    }
    if (!addHeaders(bucket, message, response)) {
      throw S3Error.CORS_FORBIDDEN.with(
          "no CORS rule of the bucket allows this origin, method and headers");
    }
    response.setStatus(200);
  }

  /**
   * Adds the headers of the first matching rule, also for a request that then fails. A request
   * without an Origin header causes no lookup.
   *
   * @return whether a rule matched
   */
  public boolean addHeaders(String bucket, Message message, Response response) throws IOException {
    String origin = message.header("origin");
    if (origin.isEmpty() || !Target.isBucketName(bucket)) {
      return false;
    }
    String method = message.header(METHOD).isEmpty() ? message.method() : message.header(METHOD);
    List<String> requested =
        message
            .elements(HEADERS)
            .map(name -> name.toLowerCase(Locale.ROOT))
            .filter(name -> !name.isEmpty())
            .toList();
    HttpFields.Mutable headers = response.getHeaders();
    headers.put("Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
    for (CorsRule rule : rules.load(bucket)) {
      if (rule.allows(origin, method, requested)) {
        boolean anyOrigin = rule.origins().contains("*");
        headers.put("Access-Control-Allow-Origin", anyOrigin ? "*" : origin);
        if (!anyOrigin) {
          headers.put("Access-Control-Allow-Credentials", "true");
        }
        putList(headers, "Access-Control-Allow-Methods", rule.methods());
        putList(headers, "Access-Control-Allow-Headers", requested);
        putList(headers, "Access-Control-Expose-Headers", rule.exposed());
        putList(headers, "Access-Control-Max-Age", rule.maxAge());
        return true;
      }
    }
    return false;
  }

  private static void putList(HttpFields.Mutable headers, String name, List<String> values) {
    if (!values.isEmpty()) {
      headers.put(name, String.join(", ", values));
    }
  }
}
