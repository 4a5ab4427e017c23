package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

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
final class SimRequest {

  static final String BUCKET = "bucket";

  /**
   * @param outcome "OK" or the error code
   * @param body for an error, its further elements
   */
  record Reply(String outcome, HttpFields headers, String body) {
    String header(String name) {
      return headers.get(name);
    }

    String etag() {
      return (headers.contains("ETag") ? header("ETag") : all("ETag").getFirst())
          .replaceAll("\"|&quot;", "");
    }

    List<String> all(String element) {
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
  SimRequest(ObjectStore store, String method, String target) {
    String[] keyAndQuery = (target + "?").split("\\?", -1);
    this.store = store;
    this.method = method;
    this.key = keyAndQuery[0];
    this.query = keyAndQuery[1];
  }

  SimRequest with(String name, String value) {
    headers.computeIfAbsent(name, _ -> new ArrayList<>()).add(value);
    return this;
  }

  SimRequest body(String text) {
    body = text.getBytes(UTF_8);
    return with("content-length", Integer.toString(body.length));
  }

  String outcome() throws IOException {
    return send().outcome;
  }

  Reply ok() throws IOException {
    Reply reply = send();
    if (!reply.outcome.equals("OK")) {
      throw new AssertionError(method + " " + key + "?" + query + ": " + reply);
    }
    return reply;
  }

  Reply send() throws IOException {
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
