package io.sandstore.s3.internal.server;

import static java.util.Objects.requireNonNullElse;

import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.Failures;
import io.sandstore.s3.internal.auth.Signatures;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.Uris;
import java.io.IOException;
import java.util.Set;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;

/** Serves the metrics and the health checks, including MinIO's. None of them needs a key. */
record StatusPages(ClusterTracker<Backend> cluster, GatewayMetrics metrics, String domain) {

  private static final String LIVE = "/minio/health/live";
  private static final Set<String> MINIO =
      Set.of(LIVE, "/minio/health/ready", "/minio/health/cluster", "/minio/health/cluster/read");

  private record Page(int status, String text) {}

  /** Answers a request for a page. Otherwise returns false and sends nothing. */
  boolean answer(Request request, Response response, Callback callback) {
    String path = requireNonNullElse(request.getHttpURI().getPath(), "");
    if (!path.startsWith("/-/") && !MINIO.contains(path)) {
      return false;
    }
    Message message = Message.of(request);
    if (addressesObject(message)) {
      return false;
    }
    Page page = page(message);
    response.setStatus(page.status);
    response.getHeaders().put("Content-Type", "text/plain; charset=utf-8");
    Content.Sink.write(response, true, page.text, callback);
    return true;
  }

  /** A bucket can be named minio, and a bucket in the host name can have any key. */
  private boolean addressesObject(Message message) {
    boolean hosted = Target.of(message.header("host"), domain, "").hosted();
    boolean signed;
    try {
      signed =
          message.header("authorization").startsWith("AWS")
              || Signatures.isPresigned(Uris.parameters(message.query()));
    } catch (S3Exception e) {
      return true; // The caller reports the invalid query.
    }
    return MINIO.contains(message.path())
        ? hosted || signed || !message.isRead()
        : hosted && signed;
  }

  private Page page(Message message) {
    String path = message.path();
    if (MINIO.contains(path) && message.query().contains("maintenance=true")) {
      return new Page(501, "a gateway cannot report whether a node may be stopped\n");
    }
    return switch (path) {
      case "/-/metrics" -> new Page(200, metrics.scrape());
      case "/-/healthz" -> health();
      case LIVE -> new Page(200, "ok\n");
      default -> MINIO.contains(path) ? health() : new Page(404, "no such page\n");
    };
  }

  private Page health() {
    try {
      cluster.call(backend -> backend.store().client().stat(backend.store().root()));
      return new Page(200, "ok\n");
    } catch (IOException e) {
      return new Page(503, "the cluster is unavailable: " + Failures.describe(e) + "\n");
    }
  }
}
