package io.sandstore.s3.internal.server;

import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.CounterWithCallback;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.Unit;
import io.sandstore.client.DiskCache;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Supplier;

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

  /** Adds the metrics of the disk cache. They are 0 if there is none. */
  void addDiskCache(Supplier<Optional<DiskCache.Stats>> stats) {
    counter("hits", "Ranges read from the disk cache", stats, DiskCache.Stats::hits);
    counter("hit_bytes", "Bytes read from the disk cache", stats, DiskCache.Stats::hitBytes);
    counter("misses", "Ranges that the disk cache lacked", stats, DiskCache.Stats::misses);
    counter("miss_bytes", "Bytes that the disk cache lacked", stats, DiskCache.Stats::missBytes);
    counter("corrupt", "Corrupt ranges found in the disk cache", stats, DiskCache.Stats::corrupt);
    GaugeWithCallback.builder()
        .name("sandstore_s3_disk_cache_size_bytes")
        .help("Size of the disk cache's files")
        .callback(gauge -> gauge.call(stats.get().map(DiskCache.Stats::sizeBytes).orElse(0L)))
        .register(registry);
  }

  private void counter(
      String name,
      String help,
      Supplier<Optional<DiskCache.Stats>> stats,
      Function<DiskCache.Stats, Long> value) {
    CounterWithCallback.builder()
        .name("sandstore_s3_disk_cache_" + name + "_total")
        .help(help)
        .callback(counter -> counter.call(stats.get().map(value).orElse(0L)))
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
