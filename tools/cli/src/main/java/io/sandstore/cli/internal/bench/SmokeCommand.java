package io.sandstore.cli.internal.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.Latencies;
import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.Failover;
import io.sandstore.devcluster.NodeSmoke;
import io.sandstore.devcluster.Smoke;
import io.sandstore.text.internal.Text;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Tries everything a file store must do. */
@Command(
    description =
        "Check basic file operations, printing one line per step, then measure their "
            + "latency. Exits with 65 if a step fails.")
public final class SmokeCommand extends FileCommand {

  private static final int ROUNDS = 50;

  @Option(names = "--json", description = "print JSON")
  boolean json;

  @Option(
      names = "--failover",
      paramLabel = "COMMAND",
      description =
          "afterwards, run this shell command (which should kill the primary) under write "
              + "load, and print the longest write outage")
  Optional<String> failover = Optional.empty();

  @Option(
      names = "--node",
      paramLabel = "NAME",
      description =
          "check this node instead: as the primary, as a follower and as a replica. Moves the "
              + "primary there and back; needs the admin role")
  Optional<String> node = Optional.empty();

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    if (node.isPresent() && (json || failover.isPresent())) {
      throw new IllegalArgumentException("--node cannot be combined with --json or --failover");
    }
    boolean passed =
        node.isPresent()
            ? new NodeSmoke(client, target.seeds(), node.get(), System.out::println).run()
            : run(client, json, failover);
    exitCode = passed ? ExitCode.DONE : ExitCode.DATA;
  }

  /** Runs all steps; true if all passed. */
  public static boolean run(SandstoreClient client, boolean json, Optional<String> failover)
      throws IOException, InterruptedException {
    String dir = "/smoke-" + Long.toHexString(System.nanoTime());
    List<Smoke.Step> steps = new Smoke(client, dir, step -> print(step, json)).run();
    boolean passed = steps.stream().allMatch(Smoke.Step::passed);
    Map<String, Object> report = new LinkedHashMap<>();
    report.put("steps", steps);
    if (passed) {
      Map<String, Latencies.Row> rows = Latencies.measure(client, dir, ROUNDS);
      report.put("latency_ms", rows);
      if (!json) {
        print(rows);
      }
    }
    if (passed && failover.isPresent()) {
      Failover.Outcome outcome = Failover.measure(client, dir, failover.get());
      passed = outcome.errors() == 0 && outcome.writes() > 0;
      report.put("failover", outcome);
      if (!json) {
        System.out.printf(
            "%s  outage %d ms: longest time without an acknowledged write (%d writes, %d "
                + "errors%s)%n",
            passed ? "PASS" : "FAIL",
            outcome.outageMillis(),
            outcome.writes(),
            outcome.errors(),
            outcome.errors() == 0 ? "" : ", last: " + outcome.lastError());
      }
    }
    report.put("passed", passed);
    long good = steps.stream().filter(Smoke.Step::passed).count();
    System.out.println(
        json
            ? new ObjectMapper().writeValueAsString(report)
            : "%d of %d steps passed".formatted(good, steps.size()));
    return passed;
  }

  private static void print(Smoke.Step step, boolean json) {
    if (json) {
      return;
    }
    System.out.printf(
        "%s  %-55s %8.1f ms%s%n",
        step.passed() ? "PASS" : "FAIL",
        step.name(),
        step.millis(),
        step.passed() ? "" : "\n      " + step.failure());
  }

  private static void print(Map<String, Latencies.Row> rows) {
    Table table =
        new Table()
            .left("OPERATION", 22)
            .right("COUNT", 6)
            .right("P50 ms", 10)
            .right("P99 ms", 10)
            .right("MAX", 10);
    rows.forEach(
        (name, row) ->
            table.row(
                name,
                row.count(),
                Text.hundredths(row.p50()),
                Text.hundredths(row.p99()),
                Text.hundredths(row.max())));
    table.print();
  }
}
