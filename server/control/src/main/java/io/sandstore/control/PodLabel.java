package io.sandstore.control;

import io.sandstore.host.Failures;
import io.sandstore.kubernetes.ApiServer;
import io.sandstore.node.Node;
import io.sandstore.wire.NodeStatus;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a label on this node's own pod by which a Service finds the primary: {@code true} while it
 * is the primary or knows of none, {@code false} while it knows another. Pods begin with {@code
 * true}, so that where the API server cannot be reached every pod is an entry, which is always
 * correct and only a hop longer.
 */
final class PodLabel implements Closeable {

  private static final Logger log = LoggerFactory.getLogger(PodLabel.class);
  private static final Duration LOOK_EVERY = Duration.ofMillis(100);
  private static final Duration RETRY = Duration.ofSeconds(5);

  private final String pod;
  private final String label;
  private final Node node;
  private final Thread thread;
  private Optional<Boolean> written = Optional.empty();
  private boolean complained;

  PodLabel(String pod, String label, Node node) {
    this.pod = pod;
    this.label = label;
    this.node = node;
    this.thread = Thread.ofVirtual().name("pod label").start(this::run);
  }

  private void run() {
    try {
      if (!ApiServer.isThere()) {
        log.warn("SANDSTORE_POD_LABEL is set, but this process is not in a Kubernetes pod");
        return;
      }
      while (true) {
        Thread.sleep(look() ? LOOK_EVERY : RETRY);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean look() throws InterruptedException {
    try {
      NodeStatus status = node.status().ofThis();
      boolean follows =
          !status.getPrimary().isEmpty() && !status.getPrimary().equals(status.getName());
      boolean entry = !follows && !node.draining();
      if (!written.equals(Optional.of(entry))) {
        patch(entry);
        written = Optional.of(entry);
        complained = false;
        log.info("this pod is {} entry point for clients", entry ? "an" : "no");
      }
      return true;
    } catch (IOException | RuntimeException | Error e) {
      if (!complained) {
        log.warn(
            "cannot update the pod label, so clients may need an extra hop: {}",
            Failures.describe(e));
        complained = true;
      }
      return false;
    }
  }

  private void patch(boolean entry) throws IOException, InterruptedException {
    String path = "/api/v1/namespaces/%s/pods/%s".formatted(ApiServer.namespace(), pod);
    String change = "{\"metadata\":{\"labels\":{\"%s\":\"%s\"}}}".formatted(label, entry);
    int code = ApiServer.send("PATCH", path, "application/merge-patch+json", change).statusCode();
    if (code != 200) {
      throw new IOException("the Kubernetes API server returned HTTP " + code);
    }
  }

  @Override
  public void close() {
    thread.interrupt();
  }
}
