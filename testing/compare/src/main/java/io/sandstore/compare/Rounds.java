package io.sandstore.compare;

import java.io.IOException;
import java.io.Writer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine.Option;

/** Runs peers in alternating rounds, in an order that rotates, and collects their rates. */
final class Rounds {

  /** Runs all selected workloads once on one peer. */
  @FunctionalInterface
  interface Run {
    /**
     * Returns the rate of each workload.
     *
     * @param index counts from 0, including the warm-up rounds
     */
    Map<? extends RateTable.Row, Double> rates(int index) throws IOException, InterruptedException;
  }

  @Option(names = "--rounds", description = "measured rounds (default: ${DEFAULT-VALUE})")
  private int rounds = 3;

  @Option(
      names = "--warm-up-rounds",
      description = "earlier rounds that do not count (default: ${DEFAULT-VALUE})")
  private int warmUpRounds = 1;

  void checkOptions() throws IOException {
    if (rounds < 1) {
      throw new IOException("--rounds must be at least 1, not " + rounds);
    }
    if (warmUpRounds < 0) {
      throw new IOException("--warm-up-rounds must be at least 0, not " + warmUpRounds);
    }
  }

  /** Prints every rate, and writes those of the measured rounds as CSV. */
  RateTable measure(Map<String, Run> peers, Writer csv) throws IOException, InterruptedException {
    csv.write("round,peer,workload,unit,rate\n");
    RateTable table = new RateTable();
    List<Map.Entry<String, Run>> order = new ArrayList<>(peers.entrySet());
    for (int i = 0; i < warmUpRounds + rounds; i++) {
      int round = i + 1 - warmUpRounds;
      String label = round > 0 ? "round " + round : "warm-up " + (i + 1);
      for (Map.Entry<String, Run> run : order) {
        String peer = run.getKey();
        for (var result : run.getValue().rates(i).entrySet()) {
          RateTable.Row workload = result.getKey();
          String rate = String.format(Locale.ROOT, "%.1f", result.getValue());
          System.out.printf("%s: %s: %s: %s %s%n", label, peer, workload, rate, workload.unit());
          if (round > 0) {
            table.add(workload, peer, result.getValue());
            csv.write("%s,%s,%s,%s,%s\n".formatted(round, peer, workload, workload.unit(), rate));
            csv.flush();
          }
        }
      }
      Collections.rotate(order, -1);
    }
    return table;
  }
}
