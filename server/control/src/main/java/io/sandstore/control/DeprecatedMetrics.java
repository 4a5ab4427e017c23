package io.sandstore.control;

import static java.util.Map.entry;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Label;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.sandstore.replication.CommandLog;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Repeats the log's metrics under the names and labels that they had in 0.1.0. The copies are made
 * at scrape time, so recording a value costs nothing extra.
 */
final class DeprecatedMetrics {

  private static final Map<String, String> OLD_NAMES =
      Map.ofEntries(
          entry("sandstore_log_primary", "sandstore_raft_leader"),
          entry("sandstore_log_primary_known", "sandstore_raft_leader_known"),
          entry("sandstore_log_term", "sandstore_raft_term"),
          entry("sandstore_log_commit_index", "sandstore_raft_commit_index"),
          entry("sandstore_log_applied_index", "sandstore_raft_applied_index"),
          entry("sandstore_log_last_index", "sandstore_raft_last_index"),
          entry("sandstore_log_member_lag_entries", "sandstore_raft_follower_lag_entries"),
          entry("sandstore_log_snapshots", "sandstore_raft_snapshots"),
          entry("sandstore_log_append_duration_seconds", "sandstore_raft_append_duration_seconds"),
          entry("sandstore_log_commit_duration_seconds", "sandstore_raft_commit_duration_seconds"),
          entry("sandstore_log_batch_commands", "sandstore_raft_batch_commands"),
          entry("sandstore_log_append_bytes", "sandstore_raft_append_bytes"),
          entry("sandstore_log_role_changes", "sandstore_raft_role_changes"));

  private DeprecatedMetrics() {}

  /** Returns the scrape with the copies added. */
  static MetricSnapshots addTo(MetricSnapshots scrape) {
    List<MetricSnapshot> all = new ArrayList<>();
    for (MetricSnapshot metric : scrape) {
      all.add(metric);
      String oldName = OLD_NAMES.get(metric.getMetadata().getName());
      if (oldName != null) {
        all.add(copy(metric, oldName));
      }
    }
    return new MetricSnapshots(all);
  }

  private static MetricSnapshot copy(MetricSnapshot metric, String oldName) {
    String suffix = metric instanceof CounterSnapshot ? "_total" : "";
    String help = "Deprecated: use " + metric.getMetadata().getName() + suffix;
    MetricMetadata metadata = new MetricMetadata(oldName, help);
    return switch (metric) {
      case GaugeSnapshot gauge ->
          new GaugeSnapshot(
              metadata, gauge.getDataPoints().stream().map(DeprecatedMetrics::relabel).toList());
      case CounterSnapshot counter ->
          new CounterSnapshot(
              metadata, counter.getDataPoints().stream().map(DeprecatedMetrics::relabel).toList());
      case HistogramSnapshot histogram ->
          new HistogramSnapshot(metadata, histogram.getDataPoints());
      default -> throw new IllegalArgumentException("cannot copy the type of " + oldName);
    };
  }

  private static GaugeDataPointSnapshot relabel(GaugeDataPointSnapshot point) {
    return GaugeDataPointSnapshot.builder()
        .labels(oldLabels(point.getLabels()))
        .value(point.getValue())
        .build();
  }

  private static CounterDataPointSnapshot relabel(CounterDataPointSnapshot point) {
    return CounterDataPointSnapshot.builder()
        .labels(oldLabels(point.getLabels()))
        .value(point.getValue())
        .build();
  }

  private static Labels oldLabels(Labels labels) {
    Labels.Builder old = Labels.builder();
    for (Label label : labels) {
      String name = label.getName();
      boolean primary = name.equals("role") && label.getValue().equals(CommandLog.PRIMARY);
      old.label(name.equals("member") ? "follower" : name, primary ? "LEADER" : label.getValue());
    }
    return old.build();
  }
}
