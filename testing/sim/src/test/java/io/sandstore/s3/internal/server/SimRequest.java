package io.sandstore.s3.internal.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.multipart.Parts;
import io.sandstore.s3.internal.multipart.UploadListing;
import io.sandstore.s3.internal.multipart.Uploads;
import io.sandstore.s3.internal.object.ObjectBuffers;
import io.sandstore.s3.internal.object.ObjectCopies;
import io.sandstore.s3.internal.object.ObjectMetadata;
import io.sandstore.s3.internal.object.Objects;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;

/** A request that reaches its handler without HTTP or a signature. */
public final class SimRequest {

  public static final String BUCKET = "bucket";

  /**
   * @param outcome "OK" or the error code
   * @param body for an error, its further elements
   */
  public record Reply(String outcome, HttpFields headers, String body) {
    public String header(String name) {
      return headers.get(name);
    }

    public String etag() {
      return (headers.contains("ETag") ? header("ETag") : all("ETag").getFirst())
          .replaceAll("\"|&quot;", "");
    }

    public List<String> all(String element) {
      return Pattern.compile("<" + element + ">([^<]*)<")
          .matcher(body)
          .results()
          .map(match -> match.group(1))
          .toList();
    }
  }

  private final ObjectStore store;
  private final String method;
  private final String key;
  private final String query;
  private final Map<String, List<String>> headers = new HashMap<>();
  private byte[] body = {};

  /**
   * @param target a key, optionally with a query
   */
  public SimRequest(ObjectStore store, String method, String target) {
    String[] keyAndQuery = (target + "?").split("\\?", -1);
    this.store = store;
    this.method = method;
    this.key = keyAndQuery[0];
    this.query = keyAndQuery[1];
  }

  public SimRequest with(String name, String value) {
    headers.computeIfAbsent(name, _ -> new ArrayList<>()).add(value);
    return this;
  }

  public SimRequest body(String text) {
    body = text.getBytes(UTF_8);
    return with("content-length", Integer.toString(body.length));
  }

  public String outcome() throws IOException {
    return send().outcome;
  }

  public Reply ok() throws IOException {
    Reply reply = send();
    if (!reply.outcome.equals("OK")) {
      throw new AssertionError(method + " " + key + "?" + query + ": " + reply);
    }
    return reply;
  }

  public Reply send() throws IOException {
    HttpFields.Mutable fields = HttpFields.build();
    StringBuilder text = new StringBuilder();
    Message message = new Message(method, "/", query, headers);
    Map<String, String> parameters = new HashMap<>();
    Uris.parameters(query)
        .forEach(parameter -> parameters.put(parameter.name(), parameter.value()));
    try {
      Body in = new Body(message, null, new ByteArrayInputStream(body));
      dispatch(new Exchange(message, BUCKET, key, parameters, in, response(fields, text)));
      return new Reply("OK", fields, text.toString());
    } catch (S3Exception e) {
      return new Reply(e.error().code, fields, e.details().toString());
    }
  }

  private static Response response(HttpFields.Mutable fields, StringBuilder text) {
    return (Response)
        Proxy.newProxyInstance(
            Response.class.getClassLoader(),
            new Class<?>[] {Response.class},
            (_, called, arguments) ->
                switch (called.getName()) {
                  case "getHeaders" -> fields;
                  case "isCommitted" -> !text.isEmpty();
                  case "setStatus" -> null;
                  case "write" -> {
                    text.append(UTF_8.decode((ByteBuffer) arguments[1]));
                    ((Callback) arguments[2]).succeeded();
                    yield null;
                  }
                  default -> throw new UnsupportedOperationException(called.getName());
                });
  }

  private void dispatch(Exchange exchange) throws IOException {
    Objects objects = new Objects(store, new ObjectBuffers(), (_, _) -> {});
    Uploads uploads = new Uploads(store);
    Parts parts = new Parts(store, new Documents(4 << 20, Duration.ZERO));
    Operation operation = Operation.of(exchange);
    switch (operation) {
      case GET_OBJECT -> objects.get(exchange, _ -> true);
      case PUT_OBJECT -> objects.put(exchange);
      case COPY_OBJECT -> new ObjectCopies(store, (_, _) -> Optional.empty()).copy(exchange);
      case GET_OBJECT_ATTRIBUTES -> new ObjectMetadata(store).getAttributes(exchange);
      case CREATE_MULTIPART_UPLOAD -> parts.begin(exchange);
      case UPLOAD_PART -> parts.put(exchange, new ObjectCopies(store, (_, _) -> Optional.empty()));
      case COMPLETE_MULTIPART_UPLOAD -> parts.complete(exchange);
      case LIST_PARTS -> parts.listParts(exchange);
      case LIST_MULTIPART_UPLOADS -> new UploadListing(uploads).list(exchange);
      default ->
          new Dispatcher(store, new BucketSettings(store), 0755, new AttachedBuckets(Map.of()))
              .answer(operation, exchange, "");
    }
  }
}
