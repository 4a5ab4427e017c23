package io.sandstore.compare;

import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine.Option;

/** The options and the CSV export that the comparisons of mounts and of S3 servers share. */
final class Comparison {

  /** A workload, which its {@code toString} names. */
  interface Metric {
    String unit();
  }

  /** Runs all selected workloads once on one peer. */
  @FunctionalInterface
  interface Rates {
    Map<? extends Metric, Double> measure(int index) throws IOException, InterruptedException;
  }

  @Option(names = "--profile", description = "Sand Store's profile (default: ${DEFAULT-VALUE})")
  String profile = "raft";

  @Option(names = "--dir", description = "directory for all data (default: ${DEFAULT-VALUE})")
  Path directory = Path.of("target/compare-data");

  @Option(names = "--rounds", description = "measured rounds (default: ${DEFAULT-VALUE})")
  private int rounds = 3;

  @Option(
      names = "--warm-up-rounds",
      description = "earlier rounds that do not count (default: ${DEFAULT-VALUE})")
  private int warmUpRounds = 1;

  void checkOptions(double scale, int maxScale) throws IOException {
    if (!(scale > 0 && scale <= maxScale)) {
      throw new IOException(
          "--scale must be above 0 and at most %d, not %s".formatted(maxScale, scale));
    }
    var _ = new Rounds(warmUpRounds, rounds);
  }

  void checkOptions(double scale, int maxScale, Set<?> peers, Set<?> workloads) throws IOException {
    checkOptions(scale, maxScale);
    if (peers.isEmpty() || workloads.isEmpty()) {
      throw new IOException("--peers and --workloads each need at least one name");
    }
  }

  void run(String name, Map<String, Rates> peers, Writer csv, String... baselines)
      throws Exception {
    csv.write("round,peer,workload,unit,rate\n");
    Runner runner = new Runner(name, directory, baselines);
    runner.compare(
        new Rounds(warmUpRounds, rounds),
        List.copyOf(peers.entrySet()),
        Map.Entry::getKey,
        (peer, run) -> {
          for (var rate : peer.getValue().measure(run.index()).entrySet()) {
            Metric metric = rate.getKey();
            run.record(metric.toString(), metric.unit(), rate.getValue());
            if (!run.isWarmUp()) {
              csv.write(
                  "%s,%s,%s,%s,".formatted(run.round(), peer.getKey(), metric, metric.unit()));
              csv.write(String.format(Locale.ROOT, "%.1f\n", rate.getValue()));
              csv.flush();
            }
          }
        });
    System.out.print(runner.tables());
  }
}
