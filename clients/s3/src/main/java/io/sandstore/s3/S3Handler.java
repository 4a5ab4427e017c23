package io.sandstore.s3;

import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.io.EofException;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes requests: finds out who asks for what, and says why not. */
final class S3Handler extends Handler.Abstract {

  private static final Logger log = LoggerFactory.getLogger(S3Handler.class);
  private static final AtomicLong IDS = new AtomicLong(System.currentTimeMillis() << 20);
  private static final long SLOW_NANOS = 1_000_000_000;

  /** Of a body that nobody wanted: read, so that the client gets to hear why. */
  private static final int DRAINED_MAX = 4 << 20;

  /** Of all large documents at a time; each takes several times its length while it is read. */
  private static final int DOCUMENT_BYTES_MAX = 32 << 20;

  /** Headers that ask for what is not there. */
  private static final List<String> UNSUPPORTED =
      List.of(
          "x-amz-server-side-encryption",
          "x-amz-object-lock-",
          "x-amz-grant-",
          "x-amz-bypass-governance",
          "x-amz-if-match-",
          "x-amz-write-offset-bytes");

  private static final Set<String> PRIVATE =
      Set.of("", "private", "bucket-owner-full-control", "bucket-owner-read");

  private final Signatures signatures;
  private final Gateway.Options options;
  private final ObjectStore store;
  private final Objects own;
  private final UserStores users;
  private final RandomGenerator random = new SecureRandom();
  private final Documents documents = new Documents(DOCUMENT_BYTES_MAX, Duration.ofSeconds(10));
  private final AtomicInteger inFlight = new AtomicInteger();
  private final GatewayMetrics metrics = new GatewayMetrics(inFlight::get);

  S3Handler(ObjectStore store, Signatures signatures, Gateway.Options options) {
    this.store = store;
    this.own = new Objects(store);
    this.users = new UserStores(store);
    this.signatures = signatures;
    this.options = options;
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) {
    String path = request.getHttpURI().getPath();
    if (path != null && path.startsWith("/-/")) {
      page(path, response, callback);
      return true;
    }
    long begin = System.nanoTime();
    Call call = new Call(request, response);
    try {
      if (inFlight.incrementAndGet() > options.requestsMax()) {
        throw S3Error.SLOW_DOWN.with(
            "more than %d concurrent requests: retry later".formatted(options.requestsMax()));
      }
      call.run();
      callback.succeeded();
    } catch (IOException | RuntimeException e) {
      call.fail(e, callback);
    } finally {
      inFlight.decrementAndGet();
      long took = System.nanoTime() - begin;
      metrics.record(call.title, response.getStatus(), took);
      if (took > SLOW_NANOS) {
        log.info(
            "{} from {} took {} ms: {}",
            call.title,
            Request.getRemoteAddr(request),
            took / 1_000_000,
            call.resource);
      }
    }
    return true;
  }

  /** For those who look after the gateway: no bucket can have this name. */
  private void page(String path, Response response, Callback callback) {
    int status = 200;
    String text;
    switch (path) {
      case "/-/metrics" -> text = metrics.scrape();
      case "/-/healthz" -> {
        try {
          store.client().stat(store.root());
          text = "ok\n";
        } catch (IOException e) {
          status = 503;
          text = "the cluster is unavailable: " + e.getMessage() + "\n";
        }
      }
      default -> {
        status = 404;
        text = "no such page\n";
      }
    }
    response.setStatus(status);
    response.getHeaders().put("Content-Type", "text/plain; charset=utf-8");
    Content.Sink.write(response, true, text, callback);
  }

  /** One request, as far as it is understood. */
  private final class Call {
    private final Request request;
    private final Response response;
    private final String id;
    private String title = "Unknown";
    private String resource = "/";

    Call(Request request, Response response) {
      this.request = request;
      this.response = response;
      this.id = Long.toString(IDS.incrementAndGet(), 36);
      response.getHeaders().put("x-amz-request-id", id);
    }

    void run() throws IOException {
      String query = request.getHttpURI().getQuery();
      String path = request.getHttpURI().getPath();
      Signatures.Message message =
          new Signatures.Message(
              request.getMethod(),
              path == null ? "/" : path,
              query == null ? "" : query,
              headers(request.getHeaders()));
      resource = Uris.decode(message.path(), false);
      Seal seal = signatures.verify(message);
      Exchange exchange = exchange(message, seal);
      Operation operation =
          Operation.of(
              message.method(),
              !exchange.bucket().isEmpty(),
              !exchange.key().isEmpty(),
              exchange.parameters(),
              !exchange.header("x-amz-copy-source").isEmpty());
      title = operation.title();
      requireSupported(exchange);
      answer(operation, exchange, view(seal.user(), operation));
    }

    private Exchange exchange(Signatures.Message message, Seal seal) throws S3Exception {
      String host = message.header("host").replaceFirst(":[0-9]+$", "").toLowerCase(Locale.ROOT);
      String ending = "." + options.domain();
      boolean virtual = !options.domain().isEmpty() && host.endsWith(ending);
      String rest = resource.substring(1);
      int slash = rest.indexOf('/');
      String bucket =
          virtual
              ? host.substring(0, host.length() - ending.length())
              : slash < 0 ? rest : rest.substring(0, slash);
      String key = virtual ? rest : slash < 0 ? "" : rest.substring(slash + 1);
      if (!bucket.isEmpty() && !Buckets.isName(bucket)) {
        throw message.method().equals("PUT")
            ? S3Error.INVALID_BUCKET_NAME.with("invalid bucket name")
            : S3Error.NO_SUCH_BUCKET.with("invalid bucket name");
      }
      Map<String, String> parameters = new LinkedHashMap<>();
      for (Uris.Parameter parameter : Uris.parameters(message.query())) {
        parameters.put(parameter.name(), parameter.value());
      }
      InputStream in = Content.Source.asInputStream(request);
      return new Exchange(message, bucket, key, parameters, Body.of(message, seal, in), response);
    }

    void fail(Exception e, Callback callback) {
      S3Exception refusal = refusal(e);
      if (response.isCommitted()) {
        callback.failed(e); // what was promised cannot be kept: the connection ends
        return;
      }
      try {
        drain();
        byte[] text =
            Xml.error()
                .element("Code", refusal.error().code)
                .element("Message", refusal.message())
                .element("Resource", resource)
                .element("RequestId", id)
                .bytes();
        boolean bodiless = request.getMethod().equals("HEAD") || refusal.error().status == 304;
        response.setStatus(refusal.error().status);
        response.getHeaders().remove("Content-Length");
        response.getHeaders().put("Content-Type", "application/xml");
        Content.Sink.write(response, true, ByteBuffer.wrap(bodiless ? new byte[0] : text));
        callback.succeeded();
      } catch (IOException | RuntimeException f) {
        callback.failed(f);
      }
    }

    /**
     * A client that waits for leave to send is told at once. Nobody knows yet who the others are:
     * they are not waited for longer than those who may.
     */
    private void drain() {
      boolean waits = request.getHeaders().contains("Expect");
      long length = request.getLength();
      if (!waits && length > 0 && length <= DRAINED_MAX) {
        try (InputStream in = Content.Source.asInputStream(request)) {
          Pace pace = new Pace();
          byte[] unwanted = new byte[8 << 10];
          for (int count = 0; count >= 0; ) {
            long begin = System.nanoTime();
            count = in.read(unwanted);
            pace.add(System.nanoTime() - begin, Math.max(0, count));
          }
        } catch (IOException e) {
          // There was less of it, or it came too slowly.
        }
      }
    }

    private S3Exception refusal(Exception e) {
      return switch (e) {
        case S3Exception refused -> refused;
        case EofException gone ->
            S3Error.INCOMPLETE_BODY.with("the request body is shorter than its declared length");
        case PosixException posix -> refusal(posix);
        default -> {
          log.warn("{} {} failed", title, resource, e);
          yield S3Error.INTERNAL.with("internal error: retry the request");
        }
      };
    }

    private S3Exception refusal(PosixException e) {
      S3Exception refusal = S3Exception.of(e);
      if (refusal.error() == S3Error.INTERNAL) {
        log.warn("{} {} failed", title, resource, e);
      }
      return refusal;
    }
  }

  private static Signatures.Headers headers(HttpFields fields) {
    return new Signatures.Headers() {
      @Override
      public List<String> values(String name) {
        return fields.getFields(name).stream()
            .map(HttpField::getValue)
            .map(value -> value == null ? "" : value)
            .toList();
      }

      @Override
      public Set<String> names() {
        Set<String> names = new TreeSet<>();
        fields.forEach(field -> names.add(field.getLowerCaseName()));
        return names;
      }
    };
  }

  private static void requireSupported(Exchange exchange) throws S3Exception {
    for (String name : exchange.message().headers().names()) {
      if (UNSUPPORTED.stream().anyMatch(name::startsWith)) {
        throw S3Error.NOT_IMPLEMENTED.with(name + " is not supported");
      }
    }
    if (!PRIVATE.contains(exchange.header("x-amz-acl"))) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "x-amz-acl is not supported: all buckets and objects are private");
    }
    String version = exchange.parameter("versionId");
    if (!version.isEmpty() && !version.equals("null")) {
      throw S3Error.NOT_IMPLEMENTED.with("object versions are not supported");
    }
  }

  private ObjectStore view(String user, Operation operation) throws IOException {
    if (user.isEmpty()) {
      return store;
    }
    return switch (operation) {
      case PUT_OBJECT,
          COPY_OBJECT,
          CREATE_MULTIPART_UPLOAD,
          UPLOAD_PART,
          COMPLETE_MULTIPART_UPLOAD,
          ABORT_MULTIPART_UPLOAD,
          LIST_PARTS,
          LIST_MULTIPART_UPLOADS ->
          users.forUploads(user);
      default -> users.of(user);
    };
  }

  private void answer(Operation operation, Exchange exchange, ObjectStore view) throws IOException {
    Buckets buckets = new Buckets(view);
    Objects objects = own.of(view);
    Parts parts = new Parts(view, objects, new Uploads(view, random), documents);
    switch (operation) {
      case LIST_BUCKETS -> buckets.list(exchange);
      case CREATE_BUCKET -> buckets.create(exchange);
      case DELETE_BUCKET -> buckets.delete(exchange);
      case HEAD_BUCKET -> buckets.head(exchange);
      case GET_BUCKET_LOCATION -> buckets.location(exchange);
      case GET_BUCKET_VERSIONING -> buckets.versioning(exchange);
      case GET_ACL -> buckets.accessControl(exchange);
      case PUT_ACL -> buckets.setAccessControl(exchange);
      case LIST_OBJECTS -> new ObjectLists(view, true).list(exchange);
      case DELETE_OBJECTS -> new BulkDelete(view, documents).handle(exchange);
      case GET_OBJECT -> objects.get(exchange);
      case PUT_OBJECT -> objects.put(exchange);
      case COPY_OBJECT -> objects.copy(exchange);
      case DELETE_OBJECT -> objects.delete(exchange);
      case GET_OBJECT_ATTRIBUTES -> parts.describe(exchange);
      case GET_OBJECT_TAGGING -> objects.getTags(exchange);
      case PUT_OBJECT_TAGGING -> objects.putTags(exchange);
      case DELETE_OBJECT_TAGGING -> objects.deleteTags(exchange);
      case CREATE_MULTIPART_UPLOAD -> parts.begin(exchange);
      case UPLOAD_PART -> parts.put(exchange);
      case COMPLETE_MULTIPART_UPLOAD -> parts.complete(exchange);
      case ABORT_MULTIPART_UPLOAD -> parts.abort(exchange);
      case LIST_PARTS -> parts.listParts(exchange);
      case LIST_MULTIPART_UPLOADS -> parts.listUploads(exchange);
    }
  }
}
