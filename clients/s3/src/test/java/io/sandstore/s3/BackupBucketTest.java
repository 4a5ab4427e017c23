package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import io.sandstore.backup.DamagedBackupException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkServiceException;

class BackupBucketTest {

  @Test
  @Timeout(60)
  void anAnswerThatStopsHalfWayIsAskedForAgain() throws Exception {
    AtomicInteger asked = new AtomicInteger();
    CountDownLatch over = new CountDownLatch(1);
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    try {
      server.setExecutor(threads);
      server.createContext(
          "/",
          exchange -> {
            exchange.sendResponseHeaders(206, 3);
            exchange.getResponseBody().write(new byte[] {1, 2});
            exchange.getResponseBody().flush();
            if (asked.incrementAndGet() == 1) {
              await(over);
            }
            exchange.getResponseBody().write(3);
            exchange.close();
          });
      server.start();
      URI endpoint = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
      BackupBucket bucket =
          new BackupBucket(
              new BackupBucket.Access(endpoint, "r", "key", "secret", ""),
              "bucket",
              Duration.ofSeconds(3),
              "");
      assertThat(bucket.read("packs/1", 0, 3)).containsExactly(1, 2, 3);
    } finally {
      over.countDown();
      server.stop(0);
      threads.close();
    }
  }

  private static HttpServer serve(HttpHandler handler) throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", handler);
    server.start();
    return server;
  }

  private static void reply(HttpExchange exchange, int status, String body) throws IOException {
    byte[] bytes = body.getBytes(UTF_8);
    exchange.sendResponseHeaders(status, bytes.length == 0 ? -1 : bytes.length);
    exchange.getResponseBody().write(bytes);
    exchange.close();
  }

  private static BackupBucket bucket(HttpServer server, String path, String place) {
    return new BackupBucket(
        BackupBucket.Access.of(
            Map.of(
                "AWS_ENDPOINT_URL", "http://127.0.0.1:" + server.getAddress().getPort() + path,
                "AWS_DEFAULT_REGION", "my_region",
                "AWS_ACCESS_KEY_ID", "key",
                "AWS_SECRET_ACCESS_KEY", "secret",
                "AWS_SESSION_TOKEN", "session")),
        place);
  }

  @Test
  void uploadIsAPlainSignedPathStyleRequestAndIsRetried() throws Exception {
    List<String> requests = new CopyOnWriteArrayList<>();
    Headers headers = new Headers();
    HttpServer server =
        serve(
            exchange -> {
              String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
              headers.putAll(exchange.getRequestHeaders());
              requests.add(exchange.getRequestURI() + " " + body);
              reply(exchange, requests.size() == 1 ? 503 : 200, "");
            });
    try {
      bucket(server, "/proxy/", "Old_Bucket/a b/").put("packs/1", "abcdef".getBytes(UTF_8), 3);
      assertThat(requests).hasSize(2).containsOnly("/proxy/Old_Bucket/a%20b/packs/1 abc");
      assertThat(headers.getFirst("authorization")).contains("=key/", "/my_region/s3/");
      assertThat(headers.getFirst("x-amz-security-token")).isEqualTo("session");
      assertThat(headers.getFirst("content-md5")).isEqualTo("kAFQmDzST7DWlj99KOF/cg==");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void listingFollowsPagesAndOnlyMissingOrShortObjectsCountAsCorruption() throws Exception {
    String page =
        "<ListBucketResult>%s<Contents><Key>p/packs/%s</Key><Size>5</Size></Contents></ListBucketResult>";
    String next = "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>";
    HttpServer server =
        serve(
            exchange -> {
              switch (exchange.getRequestURI().getPath()) {
                case "/b/p/missing" ->
                    reply(exchange, 404, "<Error><Code>NoSuchKey</Code></Error>");
                case "/b/p/empty" -> reply(exchange, 416, "");
                case "/b/p/denied" ->
                    reply(exchange, 403, "<Error><Code>AccessDenied</Code></Error>");
                case "/b/p/no-ranges" -> reply(exchange, 200, "x".repeat(4 << 20) + "tail");
                default -> {
                  boolean second = exchange.getRequestURI().getQuery().contains("token=t");
                  reply(exchange, 200, second ? page.formatted("", 2) : page.formatted(next, 1));
                }
              }
            });
    try {
      BackupBucket bucket = bucket(server, "", "b/p");
      assertThat(bucket.list("packs")).isEqualTo(Map.of("packs/1", 5L, "packs/2", 5L));
      assertThat(bucket.read("no-ranges", 4 << 20, 4)).asString().isEqualTo("tail");
      for (String name : List.of("missing", "empty")) {
        assertThatThrownBy(() -> bucket.read(name, 0, 1))
            .isInstanceOf(DamagedBackupException.class);
      }
      assertThatThrownBy(() -> bucket.read("denied", 0, 1))
          .isExactlyInstanceOf(IOException.class)
          .hasMessageEndingWith("HTTP 403 AccessDenied");
    } finally {
      server.stop(0);
    }
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void deletionUsesThePrefixAndAcceptsAMissingObject() throws Exception {
    List<String> requests = new CopyOnWriteArrayList<>();
    HttpServer server =
        serve(
            exchange -> {
              requests.add(exchange.getRequestMethod() + " " + exchange.getRequestURI().getPath());
              reply(exchange, List.of(204, 404, 403).get(requests.size() - 1), "");
            });
    try {
      BackupBucket bucket = bucket(server, "", "bucket/prefix");
      bucket.delete("packs/1");
      bucket.delete("packs/1");
      assertThatThrownBy(() -> bucket.delete("packs/1")).hasMessageContaining("403");
      assertThat(requests).hasSize(3).containsOnly("DELETE /bucket/prefix/packs/1");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void readsOfAnIndexFetchOnlyItsBytesAndFurtherReadsShareAChunk() throws Exception {
    List<String> ranges = new CopyOnWriteArrayList<>();
    HttpServer server =
        serve(
            exchange -> {
              ranges.add(exchange.getRequestHeaders().getFirst("range"));
              reply(exchange, 200, "0123456789");
            });
    try {
      BackupBucket bucket = bucket(server, "", "bucket");
      for (int i = 0; i < 10; i++) {
        assertThat(bucket.read("packs/1", i, 1)).asString().isEqualTo("" + i);
      }
      assertThat(ranges).containsExactly("bytes=0-0", "bytes=1-1", "bytes=2-2", "bytes=0-4194303");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void missingResponseOrOverloadIsTemporaryButAFullStoreIsNot() {
    assertThat(BackupBucket.isTemporary(new IOException(SdkClientException.create("reset"))))
        .isTrue();
    for (int status : new int[] {403, 503, 507}) {
      IOException error = new IOException(SdkServiceException.builder().statusCode(status).build());
      assertThat(BackupBucket.isTemporary(error)).isEqualTo(status == 503);
    }
  }
}
