package io.sandstore.s3.internal.server;

import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.Unit;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.function.IntSupplier;

/** Collects the Prometheus metrics of one gateway. Thread-safe. */
final class GatewayMetrics {

  private final PrometheusRegistry registry = new PrometheusRegistry();
  private final PrometheusTextFormatWriter writer = PrometheusTextFormatWriter.create();
  private final Counter requests =
      Counter.builder()
          .name("sandstore_s3_requests_total")
          .help("Completed S3 requests, by operation and HTTP status")
          .labelNames("operation", "status")
          .withoutExemplars()
          .register(registry);
  private final Counter seconds =
      Counter.builder()
          .name("sandstore_s3_request_seconds_total")
          .help("Total time spent serving S3 requests, by operation")
          .labelNames("operation")
          .withoutExemplars()
          .register(registry);

  /**
   * @param inFlight returns the number of requests that are being served
   */
  GatewayMetrics(IntSupplier inFlight) {
    GaugeWithCallback.builder()
        .name("sandstore_s3_requests_under_way")
        .help("S3 requests in flight")
        .callback(gauge -> gauge.call(inFlight.getAsInt()))
        .register(registry);
  }

  /** Records a completed request. */
  void record(String operation, int status, long nanos) {
    requests.labelValues(operation, Integer.toString(status)).inc();
    seconds.labelValues(operation).inc(Unit.nanosToSeconds(nanos));
  }

  /** Returns all metrics in the Prometheus text format. */
  String scrape() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try {
      writer.write(out, registry.scrape());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return out.toString(StandardCharsets.UTF_8);
  }
}
