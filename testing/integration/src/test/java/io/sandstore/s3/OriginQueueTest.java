package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.internal.origin.OriginCache;
import io.sandstore.s3.internal.origin.OriginDirectory;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The bounds on the fetches of an attached bucket whose origin stalls. */
@Tag("slow")
class OriginQueueTest {

  private static final int FETCHES_MAX = 32;
  private static final int QUEUED_MAX = 2048;

  private final Set<String> requested = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();

  @Test
  @Tag("long")
  @Tag("integration")
  void fullQueueRejectsOnlyNewKeysAndDrainsWhenTheOriginResumes(@TempDir Path directory)
      throws Exception {
    HttpServer server =
        HttpServer.create(
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0, "/", this::respond);
    server.setExecutor(Thread::startVirtualThread);
    server.start();
    try (TestCluster cluster = new TestCluster(directory, Map.of());
        SandstoreClient client = cluster.client()) {
      OriginCache cache = attach(client, server.getAddress().getPort());
      List<Future<Optional<StoredObject>>> loads = new ArrayList<>();
      for (int i = 0; i < QUEUED_MAX; i++) {
        loads.add(cache.start("key" + i));
      }
      assertSlowDown(() -> cache.load("extra", Duration.ZERO), "limit of 2048");
      assertThat(cache.start("key0")).isSameAs(loads.getFirst());

      TestCluster.await(() -> requested.size() >= FETCHES_MAX);
      assertSlowDown(() -> cache.load("key0", Duration.ofMillis(500)), "still being fetched");
      assertThat(requested).hasSize(FETCHES_MAX);

      resumed.complete(true);
      for (Future<Optional<StoredObject>> load : loads) {
        assertThat(load).succeedsWithin(TestCluster.LIMIT).isEqualTo(Optional.empty());
      }
      assertThat(cache.load("extra")).isEmpty();
      assertThat(requested).hasSize(QUEUED_MAX + 1);
    } finally {
      resumed.complete(true);
      server.stop(0);
    }
  }

  private static OriginCache attach(SandstoreClient client, int port) throws IOException {
    Map<String, String> environment =
        Map.of(
            "AWS_ENDPOINT_URL",
            "http://127.0.0.1:" + port,
            "AWS_ACCESS_KEY_ID",
            "key",
            "AWS_SECRET_ACCESS_KEY",
            "secret");
    OriginDirectory cached =
        new OriginDirectory(
            Origin.of(environment, "s3://origin").remote, new ObjectStore(client, "/"), "cached");
    cached.prepare(0755, Optional.empty());
    return new OriginCache(cached, false);
  }

  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      requested.add(exchange.getRequestURI().getPath());
      resumed.join();
      byte[] body = "<Error><Code>NoSuchKey</Code></Error>".getBytes(UTF_8);
      exchange.sendResponseHeaders(404, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  private static void assertSlowDown(ThrowingCallable call, String message) {
    assertThatThrownBy(call)
        .hasMessageContaining(message)
        .isInstanceOfSatisfying(
            S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.SLOW_DOWN));
  }
}
