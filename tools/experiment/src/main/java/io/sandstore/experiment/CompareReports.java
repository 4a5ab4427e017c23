package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Range;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Two experiments side by side: the same pairs, on another day, commit or machine. */
@Command(
    name = "compare",
    description =
        "Show the throughput of two experiments side by side, and how their environments differ.",
    mixinStandardHelpOptions = true)
final class CompareReports implements Callable<Integer> {

  @Parameters(
      arity = "2",
      paramLabel = "ID",
      description = "experiment ids (the names of their directories)")
  List<String> ids = List.of();

  @Option(
      names = "--out",
      description = "directory of the reports (default: target/experiments in the checkout)")
  Path out = Checkout.resolve("target/experiments");

  private Results results(String id) throws IOException {
    Path directory = out.resolve(id);
    return new Results(Plan.read(directory), Plan.turns(directory));
  }

  @Override
  public Integer call() throws IOException {
    Results one = results(ids.get(0));
    Results other = results(ids.get(1));
    one.plan()
        .machine()
        .forEach(
            (name, fact) -> {
              String there = other.plan().machine().getOrDefault(name, "not recorded");
              if (!there.equals(fact)) {
                System.out.printf("%s: %s | %s%n", name, fact, there);
              }
            });
    System.out.printf(
        "%-14s %-28s %22s %22s %7s%n", "OPERATION", "PAIR", ids.get(0), ids.get(1), "RATIO");
    boolean any = false;
    for (String phase : one.operations()) {
      for (Turn.Pair pair : one.measured()) {
        Range before = one.throughput(pair, phase);
        Range after = other.throughput(pair, phase);
        if (before.isEmpty() || after.isEmpty()) {
          continue;
        }
        any = true;
        System.out.printf(
            Locale.ROOT,
            "%-14s %-28s %,22.1f %,22.1f %7.2f%n",
            phase,
            pair,
            before.median(),
            after.median(),
            after.median() / before.median());
      }
    }
    if (!any) {
      throw new IllegalArgumentException(
          "cannot compare: the experiments have no profile, substrate and operation in common");
    }
    System.out.println(
        "These runs did not alternate, so a ratio includes the machine's drift. "
            + "To establish a difference, use 'make experiment VERSIONS=A,B'.");
    return 0;
  }
}
