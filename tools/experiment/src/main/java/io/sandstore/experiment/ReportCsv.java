package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import java.util.Locale;

/** Formats results as CSV, with a row for each run and phase, or each run and metric. */
record ReportCsv(Results results) {

  String text() {
    return results.plan().hasWorkloads() ? workloads() : phases();
  }

  private static String shares(PhaseResult phase) {
    return String.join(
        ",",
        phase.usage().shares().stream()
            .map(share -> share < 0 ? "" : String.format(Locale.ROOT, "%.3f", share))
            .toList());
  }

  private String phases() {
    StringBuilder out =
        new StringBuilder(
            "round,profile,substrate,operation,concurrency,ops_per_s,mb_per_s,p50_ms,p95_ms,p99_ms,"
                + "p999_ms,errors,operations,user_bytes,device_bytes,device_flushes,"
                + "processor_us_per_op,stolen_percent,device_read_bytes,limit,disk_share,cpu_share,"
                + "throttled_share,load_cpu_share,round_trip_share,bandwidth_share\n");
    for (Turn turn : results.turns()) {
      for (PhaseResult p : turn.phases()) {
        out.append(
            String.format(
                Locale.ROOT,
                "%d,%s,%s,%s,%d,%.1f,%.2f,%.3f,%.3f,%.3f,%.3f,%d,%d,%d,%d,%d,%.1f,%.1f,%d,%s,%s%n",
                turn.round(),
                turn.profile(),
                turn.substrate(),
                p.name(),
                p.concurrency(),
                p.rate(),
                p.megabytes(),
                p.p50(),
                p.p95(),
                p.p99(),
                p.p999(),
                p.errors(),
                p.operations(),
                p.userBytes(),
                p.writtenBytes(),
                p.flushes(),
                p.processorMicros(),
                p.stolenPercent(),
                p.readBytes(),
                Limit.of(p.usage()),
                shares(p)));
      }
    }
    return out.toString();
  }

  private String workloads() {
    StringBuilder out =
        new StringBuilder("round,profile,substrate,workload,metric,unit,value,stolen_percent\n");
    for (Turn turn : results.turns()) {
      for (WorkloadResult result : turn.workloads()) {
        for (WorkloadResult.Metric metric : result.metrics()) {
          out.append(
              String.format(
                  Locale.ROOT,
                  "%d,%s,%s,%s,%s,%s,%.3f,%.1f%n",
                  turn.round(),
                  turn.profile(),
                  turn.substrate(),
                  result.workload(),
                  metric.name(),
                  metric.unit(),
                  metric.value(),
                  result.stolenPercent()));
        }
      }
    }
    return out.toString();
  }
}
