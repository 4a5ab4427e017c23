package io.sandstore.s3;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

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
              Duration.ofSeconds(3));
      assertThat(bucket.read("packs/1", 0, 3)).containsExactly(1, 2, 3);
    } finally {
      over.countDown();
      server.stop(0);
      threads.close();
    }
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
