package io.sandstore.s3.internal.server;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class GatewayMetricsTest {

  @Test
  void scrapeHasTheReleasedNamesLabelsAndTypes() {
    GatewayMetrics metrics = new GatewayMetrics(() -> 3);
    metrics.record("GetObject", 200, 250_000_000);
    metrics.record("GetObject", 200, 250_000_000);
    metrics.record("GetObject", 404, 1_000_000_000);

    assertThat(metrics.scrape().lines().filter(line -> !line.startsWith("# HELP ")))
        .containsExactlyInAnyOrder(
            "# TYPE sandstore_s3_requests_total counter",
            "sandstore_s3_requests_total{operation=\"GetObject\",status=\"200\"} 2.0",
            "sandstore_s3_requests_total{operation=\"GetObject\",status=\"404\"} 1.0",
            "# TYPE sandstore_s3_request_seconds_total counter",
            "sandstore_s3_request_seconds_total{operation=\"GetObject\"} 1.5",
            "# TYPE sandstore_s3_requests_under_way gauge",
            "sandstore_s3_requests_under_way 3.0");
  }
}
