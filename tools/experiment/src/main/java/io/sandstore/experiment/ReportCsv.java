package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Stages;
import io.sandstore.host.Stage;
import java.util.Arrays;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;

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

  private static String stages(PhaseResult phase) {
    Stages stages = phase.stages();
    DoubleStream values =
        DoubleStream.concat(
            DoubleStream.of(phase.meanMillis(), stages.coverage()),
            Arrays.stream(Stage.values()).mapToDouble(phase::millis));
    return values
        .mapToObj(value -> stages.known() ? String.format(Locale.ROOT, "%.4f", value) : "")
        .collect(Collectors.joining(","));
  }

  /** A version's label is the user's text. */
  private static String side(Turn turn) {
    String version = turn.version();
    return String.format(
        Locale.ROOT,
        "%s,%s",
        version.matches("[^,\"]*") ? version : '"' + version.replace("\"", "\"\"") + '"',
        turn.conditions().othersPercent() < 0
            ? ""
            : String.format(Locale.ROOT, "%.1f", turn.conditions().othersPercent()));
  }

  private String phases() {
    StringBuilder out =
        new StringBuilder(
            "round,profile,substrate,operation,concurrency,ops_per_s,mb_per_s,p50_ms,p95_ms,p99_ms,"
                + "p999_ms,errors,operations,user_bytes,device_bytes,device_flushes,"
                + "processor_us_per_op,stolen_percent,device_read_bytes,limit,disk_share,cpu_share,"
                + "throttled_share,load_cpu_share,round_trip_share,bandwidth_share,version,others_percent,"
                + "mean_ms,stage_coverage,"
                + Arrays.stream(Stage.values())
                    .map(stage -> stage.label() + "_ms")
                    .collect(Collectors.joining(","))
                + "\n");
    for (Turn turn : results.turns()) {
      for (PhaseResult p : turn.phases()) {
        out.append(
            String.format(
                Locale.ROOT,
                "%d,%s,%s,%s,%d,%.1f,%.2f,%.3f,%.3f,%.3f,%.3f,%d,%d,%d,%d,%d,%.1f,%.1f,%d,%s,%s,%s,%s%n",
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
                shares(p),
                side(turn),
                stages(p)));
      }
    }
    return out.toString();
  }

  private String workloads() {
    StringBuilder out =
        new StringBuilder(
            "round,profile,substrate,workload,metric,unit,value,stolen_percent,version,others_percent\n");
    for (Turn turn : results.turns()) {
      for (WorkloadResult result : turn.workloads()) {
        for (WorkloadResult.Metric metric : result.metrics()) {
          out.append(
              String.format(
                  Locale.ROOT,
                  "%d,%s,%s,%s,%s,%s,%.3f,%.1f,%s%n",
                  turn.round(),
                  turn.profile(),
                  turn.substrate(),
                  result.workload(),
                  metric.name(),
                  metric.unit(),
                  metric.value(),
                  result.stolenPercent(),
                  side(turn)));
        }
      }
    }
    return out.toString();
  }
}
