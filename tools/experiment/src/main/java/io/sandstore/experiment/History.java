package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Range;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** One operation over all experiments that were kept. */
@Command(
    name = "history",
    description = "Show the throughput of one operation in each experiment, with its commit.",
    mixinStandardHelpOptions = true)
final class History implements Callable<Integer> {

  private static final int WIDTH = 40;

  @Parameters(paramLabel = "OPERATION", description = "name as in the reports, such as 'create x8'")
  String phase = "";

  @Option(
      names = "--out",
      description = "directory of the reports (default: target/experiments in the checkout)")
  Path out = Checkout.resolve("target/experiments");

  private record Line(String id, String commit, Turn.Pair pair, Range range) {}

  @Override
  public Integer call() throws IOException {
    List<Line> lines = lines();
    if (lines.isEmpty()) {
      throw new IllegalArgumentException("no experiment in " + out + " measured '" + phase + "'");
    }
    double most = lines.stream().mapToDouble(line -> line.range.median()).max().orElse(1);
    for (Line line : lines) {
      System.out.printf(
          Locale.ROOT,
          "%s  %-26s %-28s %,12.1f  %s%n",
          line.id,
          line.commit,
          line.pair,
          line.range.median(),
          "#".repeat((int) Math.round(WIDTH * line.range.median() / most)));
    }
    return 0;
  }

  private List<Line> lines() throws IOException {
    List<Line> lines = new java.util.ArrayList<>();
    if (!Files.isDirectory(out)) {
      return lines;
    }
    try (Stream<Path> all = Files.list(out)) {
      for (Path directory : all.sorted().toList()) {
        if (!Files.exists(directory.resolve("plan.json"))) {
          continue;
        }
        Results results = new Results(Plan.read(directory), Plan.turns(directory));
        for (Turn.Pair pair : results.measured()) {
          Range range = results.throughput(pair, phase);
          if (!range.isEmpty()) {
            String commit =
                pair.version().isEmpty()
                    ? results.plan().machine().getOrDefault("commit", "")
                    : pair.version();
            lines.add(new Line(results.plan().id(), commit, pair, range));
          }
        }
      }
    }
    return lines;
  }
}
