package io.sandstore.control;

import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.node.StatusReport;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The cluster's health as this node sees it, as metrics. Thread-safe. */
final class HealthMetrics {

  /** Anyone may scrape, and each poll sends a request to every node. */
  private static final Duration CACHED = Duration.ofSeconds(2);

  private final StatusReport status;
  private @Nullable Health last;
  private long polledAtNanos;

  HealthMetrics(StatusReport status) {
    this.status = status;
  }

  void register(PrometheusRegistry registry) {
    GaugeWithCallback.builder()
        .name("sandstore_health_status")
        .help("Severity of the cluster's worst health condition: 0 ok, 1 warning, 2 critical")
        .callback(callback -> callback.call(health().severity().number()))
        .register(registry);
    GaugeWithCallback.builder()
        .name("sandstore_health_condition")
        .help("1 for each health condition of the cluster, and 0 for each code that has none")
        .labelNames("code", "severity", "node")
        .callback(this::conditions)
        .register(registry);
  }

  private void conditions(GaugeWithCallback.Callback callback) {
    List<Condition> conditions = health().conditions();
    for (Code code : Code.values()) {
      List<String> nodes =
          conditions.stream()
              .filter(c -> c.code() == code)
              .map(Condition::node)
              .distinct()
              .toList();
      nodes.forEach(node -> callback.call(1, code.label(), code.severity().label(), node));
      if (nodes.isEmpty()) {
        callback.call(0, code.label(), code.severity().label(), "");
      }
    }
  }

  private synchronized Health health() {
    if (last == null || System.nanoTime() - polledAtNanos > CACHED.toNanos()) {
      try {
        last = Health.of(status.ofAll());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IllegalStateException("interrupted while polling the nodes", e);
      }
      polledAtNanos = System.nanoTime();
    }
    return last;
  }
}
