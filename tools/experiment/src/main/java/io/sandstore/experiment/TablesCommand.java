package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.ResultFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Generates the tables of earlier benchmarks from the result file. */
@Command(
    name = "tables",
    description = "Print the latest results of the benchmarks as Markdown.",
    mixinStandardHelpOptions = true)
final class TablesCommand implements Callable<Integer> {

  @Parameters(paramLabel = "NAME", description = "benchmarks to print (default: all)")
  List<String> names = List.of();

  @Option(
      names = "--file",
      description = "result file (default: target/benchmarks.json in the checkout)")
  Path path = ResultFile.standard().path();

  @Override
  public Integer call() throws IOException {
    ResultFile file = new ResultFile(path);
    if (file.read().isEmpty()) {
      throw new IOException("no results in " + path + ": see docs/internals/benchmarking.md");
    }
    if (names.isEmpty()) {
      file.read().forEach(result -> System.out.print(result.markdown()));
    }
    for (String name : names) {
      System.out.print(file.read(name).markdown());
    }
    return 0;
  }
}
