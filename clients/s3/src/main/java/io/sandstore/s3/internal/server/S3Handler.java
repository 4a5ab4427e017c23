package io.sandstore.s3.internal.server;

import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.Failures;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.auth.Signatures;
import io.sandstore.s3.internal.event.BucketEvents;
import io.sandstore.s3.internal.event.Listeners;
import io.sandstore.s3.internal.extension.Batches;
import io.sandstore.s3.internal.extension.WorkspaceRoutes;
import io.sandstore.s3.internal.hub.HubRoute;
import io.sandstore.s3.internal.object.PublicReads;
import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.Pace;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.Uris;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.io.EofException;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Parses and authenticates HTTP requests, passes them to {@link Dispatcher} and reports errors. */
public final class S3Handler extends Handler.Abstract {

  private static final Logger log = LoggerFactory.getLogger(S3Handler.class);
  private static final AtomicLong IDS = new AtomicLong(System.currentTimeMillis() << 20);
  private static final long SLOW_NANOS = 1_000_000_000;

  /** Of a body that nobody wanted: read, so that the client gets to hear why. */
  private static final int DRAINED_MAX = 4 << 20;

  private final ClusterTracker<Backend> cluster;
  private final String domain;
  private final int requestsMax;
  private final AtomicInteger inFlight = new AtomicInteger();
  private final GatewayMetrics metrics = new GatewayMetrics(inFlight::get);
  private final Listeners listeners = new Listeners();
  private final StatusPages pages;

  public S3Handler(ClusterTracker<Backend> cluster, String domain, int requestsMax) {
    this.cluster = cluster;
    this.domain = domain;
    this.requestsMax = requestsMax;
    this.pages = new StatusPages(cluster, metrics, domain);
    metrics.addDiskCache(() -> cluster.latest().store().client().diskCacheStats());
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) {
    if (pages.answer(request, response, callback)) {
      return true;
    }
    long begin = System.nanoTime();
    Call call = new Call(request, response);
    try {
      if (inFlight.incrementAndGet() > requestsMax) {
        throw S3Error.SLOW_DOWN.with(
            "more than %d concurrent requests: retry later".formatted(requestsMax));
      }
      call.run(cluster.current());
      callback.succeeded();
    } catch (IOException | RuntimeException e) {
      call.fail(e, callback);
    } finally {
      inFlight.decrementAndGet();
      long took = System.nanoTime() - begin;
      metrics.record(call.title, response.getStatus(), took);
      if (took > SLOW_NANOS && !call.listens) {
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

  /** Ends all event streams, which would otherwise keep a shutdown waiting. */
  public void endListeners() {
    listeners.close();
  }

  /** One request, from its headers to its response. */
  private final class Call {
    private final Request request;
    private final Response response;
    private final String id;
    private String title = "Unknown";
    private String resource = "/";
    private Api api = Api.S3;
    private boolean listens;
    private boolean authenticated;

    Call(Request request, Response response) {
      this.request = request;
      this.response = response;
      this.id = Long.toString(IDS.incrementAndGet(), 36);
      response.getHeaders().put("x-amz-request-id", id);
    }

    void run(Backend backend) throws IOException {
      Message message = Message.of(request);
      resource = Uris.decode(message.path(), false);
      Target target = Target.of(message.header("host"), domain, resource);
      if (message.method().equals("OPTIONS")) {
        title = "Preflight";
        backend.cors().preflight(target.bucket(), message, response);
        return;
      }
      backend.cors().addHeaders(target.bucket(), message, response);
      List<Uris.Parameter> parameters = Uris.parameters(message.query());
      api = Api.of(message, target, parameters, backend.store());
      api.requireSupported();
      InputStream in = Content.Source.asInputStream(request);
      if (api == Api.HUB) {
        HubRoute route = HubRoute.parse(message.method(), message.path());
        title = route.action().title;
        backend.hub().answer(route, exchange(message, target, parameters, Seal.NONE, in));
        return;
      }
      if (FormUploads.isForm(message, target, parameters)) {
        title = "PostObject";
        backend.forms().upload(message, target, in, response);
        return;
      }
      boolean presigned = Signatures.isPresigned(parameters);
      if (!presigned && message.header("authorization").isEmpty()) {
        if (target.isExtension(Batches.PREFIX) || target.isExtension(WorkspaceRoutes.PREFIX)) {
          throw PublicReads.denied();
        }
        if (!message.isRead() || !Target.isBucketName(target.bucket())) {
          boolean mayCreate = message.method().equals("PUT") && target.key().isEmpty();
          throw mayCreate
              ? PublicReads.denied()
              : backend.dispatcher().anonymousRejection(target.bucket());
        }
        Exchange exchange = exchange(message, target, parameters, Seal.NONE, in);
        backend.dispatcher().answerAnonymous(operation(exchange), exchange);
        return;
      }
      if (!presigned && message.header("authorization").startsWith("Bearer ")) {
        api = Api.HUB;
        throw S3Error.HUB_WRONG_TOKEN.with(
            "tokens work only on the Hub's routes: add /v1/hub to HF_ENDPOINT, or sign for S3");
      }
      Seal seal =
          backend.signatures().verify(message, parameters, target.hosted() ? target.bucket() : "");
      authenticated = true;
      if (presigned) {
        message = message.withQuery(parameters);
      }
      if (target.isExtension(Batches.PREFIX)) {
        Batches.Route route = Batches.Route.of(message.method(), target);
        title = route.action().title;
        Exchange exchange = exchange(message, route.target(), parameters, seal, in);
        backend.batches().answer(route.action(), exchange, backend.view(seal.user()), seal.user());
      } else if (target.isExtension(WorkspaceRoutes.PREFIX)) {
        WorkspaceRoutes.Action action = WorkspaceRoutes.Action.of(message.method(), target);
        title = action.title;
        Exchange exchange = exchange(message, target, parameters, seal, in);
        backend.workspaces().answer(action, exchange, backend.view(seal.user()));
      } else {
        target.requireValidBucket(message.method());
        Exchange exchange = exchange(message, target, parameters, seal, in);
        Operation operation = operation(exchange);
        if (operation == Operation.LISTEN_BUCKET_NOTIFICATION) {
          Message sent = Message.of(request);
          String hostedBucket = target.hosted() ? target.bucket() : "";
          listen(
              backend,
              exchange,
              seal.user(),
              presigned // Such a stream ends with its URL.
                  ? () -> backend.signatures().verify(sent, parameters, hostedBucket)
                  : () -> backend.signatures().requireUnrevoked(seal));
        } else {
          backend.dispatcher().answer(operation, exchange, seal.user());
        }
      }
    }

    /** Listeners have their own limit, so that they cannot keep other requests out. */
    private void listen(Backend backend, Exchange exchange, String user, IoTask authorization)
        throws IOException {
      BucketEvents events = backend.dispatcher().listen(exchange, user);
      listens = true;
      inFlight.decrementAndGet();
      try {
        listeners.serve(exchange, events, user, authorization);
      } finally {
        inFlight.incrementAndGet();
      }
    }

    private Exchange exchange(
        Message message, Target to, List<Uris.Parameter> query, Seal seal, InputStream in)
        throws S3Exception {
      Body body = new Body(message, seal, in);
      return new Exchange(message, to.bucket(), to.key(), Uris.byName(query), body, response);
    }

    private Operation operation(Exchange exchange) throws S3Exception {
      Operation operation = Operation.of(exchange);
      title = operation.title();
      return operation;
    }

    void fail(Exception e, Callback callback) {
      S3Exception refusal = refusal(e);
      if (refusal.error() == S3Error.INTERNAL && refusal != e) {
        log.warn("{} {} failed", title, resource, e);
      }
      if (response.isCommitted()) {
        callback.failed(e); // what was promised cannot be kept: the connection ends
        return;
      }
      try {
        drain();
        byte[] text = api.errorDocument(refusal, resource, id);
        boolean bodiless = request.getMethod().equals("HEAD") || refusal.error().status == 304;
        response.setStatus(refusal.error().status);
        response.getHeaders().remove("Content-Length");
        api.setErrorHeaders(refusal, response.getHeaders());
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
      boolean waits = request.getHeaders().contains("Expect", "100-continue");
      long length = request.getLength();
      if (!waits && length > 0 && length <= DRAINED_MAX) {
        try (InputStream in = Content.Source.asInputStream(request)) {
          Pace pace = new Pace();
          byte[] unwanted = new byte[8 << 10];
          while (pace.read(in, unwanted, 0, unwanted.length) >= 0) {
            // Discarded.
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
        case PosixException posix -> S3Exception.of(posix);
        default -> S3Error.INTERNAL.with(cause(e) + "; the stack trace is in the gateway's log");
      };
    }

    /** An anonymous caller gets no details, because they may describe another user's data. */
    private String cause(Exception e) {
      if (!authenticated) {
        return "internal error";
      }
      return e instanceof IOException ? Failures.describe(e) : Failures.internal(e);
    }
  }
}
