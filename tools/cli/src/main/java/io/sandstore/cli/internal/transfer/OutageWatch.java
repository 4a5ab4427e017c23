package io.sandstore.cli.internal.transfer;

import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.trees.copy.CopyListener;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Polls the cluster during a copy, to report an outage long before a request times out. */
final class OutageWatch implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private final Thread thread;

  OutageWatch(SandstoreClient client, CopyListener listener) {
    thread = Thread.ofVirtual().start(() -> watch(client, listener));
  }

  private static void watch(SandstoreClient client, CopyListener listener) {
    Host host = client.parts().host();
    boolean responding = true;
    try {
      while (true) {
        Thread.sleep(INTERVAL);
        CompletableFuture<?> poll = Waits.start(host, "poll cluster", client::statfs);
        if (!Waits.succeeds(host.clock(), poll, PATIENCE) && !poll.isDone() && responding) {
          listener.notice(
              "no response from the cluster for " + PATIENCE.toSeconds() + " s; waiting");
        }
        responding = Waits.succeeds(host.clock(), poll, SandFile.FOREVER);
      }
    } catch (InterruptedException closed) {
      // The copy has ended.
    }
  }

  @Override
  public void close() {
    thread.interrupt();
  }
}
