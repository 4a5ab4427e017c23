package io.sandstore.control;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.sandstore.host.Telemetry;
import io.sandstore.replication.CommandLog;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.NodeStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks the values behind the names that monitoring used with 0.1.0. */
@SuppressWarnings("deprecation")
class DeprecatedNamesTest {

  private final Metrics metrics = new Metrics(Duration.ZERO);

  @Test
  void oldMetricsHaveTheValuesOfTheNewOnesAndTheirOldLabels() throws IOException {
    metrics.role(CommandLog.PRIMARY);
    metrics.role("FOLLOWER");
    metrics.logged(1, 4096, 1_000_000);
    metrics.committed(3, 1, 1, 1);
    Gauge.builder()
        .name("sandstore_log_member_lag_entries")
        .labelNames("member")
        .register(metrics.registry())
        .labelValues("b")
        .set(7);
    assertThat(scrape())
        .contains(
            "sandstore_log_role_changes_total{role=\"PRIMARY\"} 1.0",
            "sandstore_raft_role_changes_total{role=\"LEADER\"} 1.0",
            "sandstore_raft_role_changes_total{role=\"FOLLOWER\"} 1.0",
            "sandstore_log_member_lag_entries{member=\"b\"} 7.0",
            "sandstore_raft_follower_lag_entries{follower=\"b\"} 7.0",
            "sandstore_raft_append_bytes_total 4096.0",
            "sandstore_raft_append_duration_seconds_sum 0.001",
            "sandstore_raft_commit_duration_seconds_count{stage=\"apply\"} 1",
            "sandstore_raft_batch_commands_bucket{le=\"2.0\"} 0",
            "sandstore_raft_batch_commands_bucket{le=\"4.0\"} 1");
  }

  @Test
  void statusJsonRepeatsThePrimaryAsLeader() {
    ClusterStatus.Entry.Builder node =
        ClusterStatus.Entry.newBuilder().setStatus(NodeStatus.newBuilder().setPrimary("b"));
    assertThat(StatusJson.nodes(ClusterStatus.newBuilder().addNodes(node).build()).getFirst())
        .containsEntry("primary", "b")
        .containsEntry("leader", "b");
  }

  @Test
  void notLeaderIsPrintedAsNotPrimary() {
    assertThat(Errno.NOT_LEADER).isSameAs(Errno.NOT_PRIMARY).hasToString("NOT_PRIMARY");
    assertThat(Fault.newBuilder().setErrno(Errno.NOT_LEADER).build().toString())
        .contains("NOT_PRIMARY");
    assertThat(Errno.MISMATCH.getValueDescriptor().getName()).isEqualTo("MISMATCH");
  }

  @Test
  void theLoadOfAnOldTelemetryIsReportedAsRates() {
    Telemetry old =
        (Telemetry)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Telemetry.class},
                (proxy, method, arguments) ->
                    method.getName().equals("load")
                        ? new Telemetry.Load(1, 2, 3)
                        : InvocationHandler.invokeDefault(proxy, method, arguments));
    assertThat(old.rates()).isEqualTo(new Telemetry.Rates(1, 2, 3));
  }

  private List<String> scrape() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrometheusTextFormatWriter.create()
        .write(out, DeprecatedMetrics.addTo(metrics.registry().scrape()));
    return out.toString(UTF_8).lines().toList();
  }
}
