package io.sandstore.integration.upgrade;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.concurrent.atomic.LongAdder;

/**
 * Creates empty files concurrently and prints the rate of each interval. Uses only the API of the
 * previous release. The arguments are the seeds, the number of intervals and the seconds of each.
 */
final class CreateLoad {

  static final int CONCURRENCY = 64;
  static final String RATE = "creates/s ";

  private CreateLoad() {}

  public static void main(String[] arguments) throws IOException, InterruptedException {
    int intervals = Integer.parseInt(arguments[1]);
    Duration interval = Duration.ofSeconds(Integer.parseInt(arguments[2]));
    SandstoreClient client = new SandstoreClient(JvmHost.create(32), ClientConfig.of(arguments[0]));
    client.mkdir("/load", 0755);
    LongAdder created = new LongAdder();
    long start = System.nanoTime();
    for (int i = 0; i < CONCURRENCY; i++) {
      String prefix = "/load/" + i + "-";
      Thread.ofVirtual().start(() -> createForever(client, prefix, created));
    }
    long before = 0;
    for (int i = 0; i < intervals; i++) {
      Thread.sleep(interval);
      long now = System.nanoTime();
      long total = created.sum();
      System.out.println(RATE + (total - before) * 1e9 / (now - start));
      before = total;
      start = now;
    }
    System.exit(0);
  }

  private static void createForever(SandstoreClient client, String prefix, LongAdder created) {
    try {
      for (long number = 0; ; number++) {
        client.open(prefix + number, EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644).close();
        created.increment();
      }
    } catch (IOException | RuntimeException e) {
      System.err.println("create failed: " + e);
      System.exit(1);
    }
  }
}
