package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The output of one workload in one run.
 *
 * @param skipped the reason why there are no metrics, or empty
 * @param stolenPercent CPU steal while it ran
 */
record WorkloadResult(
    String workload,
    String parameters,
    List<Metric> metrics,
    List<String> warnings,
    String skipped,
    double stolenPercent) {

  /**
   * A measured value.
   *
   * @param headline true for a throughput of Sand Store, which is plotted and compared
   */
  record Metric(String name, String unit, double value, boolean headline) {
    String label() {
      return name + ", " + unit;
    }
  }

  static WorkloadResult parse(String json, double stolenPercent) throws IOException {
    WorkloadResult read = new ObjectMapper().readValue(json, WorkloadResult.class);
    return new WorkloadResult(
        read.workload, read.parameters, read.metrics, read.warnings, read.skipped, stolenPercent);
  }

  /** Returns the headline metrics by operation name, such as "checkpoint save". */
  Map<String, Metric> headlines() {
    Map<String, Metric> headlines = new LinkedHashMap<>();
    metrics.stream()
        .filter(Metric::headline)
        .forEach(metric -> headlines.put(workload + " " + metric.name, metric));
    return headlines;
  }

  String summary() {
    List<String> rates =
        headlines().values().stream()
            .map(metric -> metric.name + " " + Report.number(metric.value) + " " + metric.unit)
            .toList();
    return workload + ": " + (skipped.isEmpty() ? String.join(", ", rates) : "skipped: " + skipped);
  }
}
