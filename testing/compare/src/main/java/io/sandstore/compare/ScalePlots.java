package io.sandstore.compare;

import io.sandstore.bench.BarChart;
import io.sandstore.experiment.internal.runner.Result;
import io.sandstore.experiment.internal.runner.ResultFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import org.jspecify.annotations.NullMarked;

/** Plots the results of {@link StateMachineScale} against the number of files. */
@NullMarked
record ScalePlots(Path directory, List<String> profiles) {
  /** Takes a directory for the plots, and the profiles, longest run first. */
  public static void main(String[] args) throws IOException {
    ScalePlots plots = new ScalePlots(Path.of(args[0]), List.of(args).subList(1, args.length));
    plots.draw("add", "files-rate.svg", "Files added per second", "files/s");
    plots.draw("peak memory", "files-memory.svg", "Peak resident memory", "MiB");
    plots.draw("reopen", "files-restart.svg", "Time to reopen the metadata", "ms");
  }

  private void draw(String metric, String file, String title, String unit) throws IOException {
    List<String> sizes = result(profiles.getFirst()).peers();
    List<BarChart.Series> series = new ArrayList<>();
    for (String profile : profiles) {
      var samples = result(profile).samples().stream().filter(each -> each.metric().equals(metric));
      series.add(BarChart.series(profile, samples.map(Result.Sample::value).toList()));
    }
    Files.writeString(
        directory.resolve(file),
        new BarChart(title, unit, false, sizes, series, OptionalDouble.empty()).svg());
  }

  private static Result result(String profile) throws IOException {
    return ResultFile.standard().read("state-machine-scale-" + profile);
  }
}
