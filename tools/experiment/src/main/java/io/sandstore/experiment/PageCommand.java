package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Publication;
import io.sandstore.experiment.internal.runner.Result;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The last step of {@code make benchmarks}. */
@Command(
    name = "page",
    description = "Generate docs/benchmarks.md, its plots and the README's comparison.",
    mixinStandardHelpOptions = true)
final class PageCommand implements Callable<Integer> {

  @Option(
      names = "--run",
      paramLabel = "DIR",
      description = "results of 'make benchmarks' (default: those in docs/figures/benchmarks.json)")
  Optional<Path> run = Optional.empty();

  @Option(
      names = "--preview",
      paramLabel = "DIR",
      description = "write below this directory instead, and accept the results of a quick run")
  Optional<Path> preview = Optional.empty();

  @Option(
      names = "--step",
      paramLabel = "STEP",
      description = "take only this step from --run, and keep the other published results")
  Optional<String> step = Optional.empty();

  @Override
  public Integer call() throws IOException {
    Publication publication = new Publication(Checkout.resolve(""));
    List<Result> results =
        run.isPresent() ? Publication.readRun(run.get()) : publication.resultFile().read();
    if (step.isPresent()) {
      results = publication.withStep(step.get(), results);
    }
    if (preview.isPresent()) {
      publication.preview(results, preview.get());
    } else {
      publication.publish(results);
    }
    return 0;
  }
}
