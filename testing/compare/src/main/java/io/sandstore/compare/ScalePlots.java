package io.sandstore.compare;

import io.sandstore.bench.BarChart;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalDouble;
import org.jspecify.annotations.NullMarked;

/** Plots the output of {@link StateMachineScale} against the number of files. */
@NullMarked
record ScalePlots(Path directory, List<String> profiles) {
  /** Takes a directory with a PROFILE.csv for each profile, and the profiles, longest run first. */
  public static void main(String[] args) throws IOException {
    ScalePlots plots = new ScalePlots(Path.of(args[0]), List.of(args).subList(1, args.length));
    plots.draw(1, "files-rate.svg", "Files added per second", "files/s");
    plots.draw(2, "files-memory.svg", "Peak resident memory", "MiB");
    plots.draw(3, "files-restart.svg", "Time to reopen the metadata", "ms");
  }

  private void draw(int column, String file, String title, String unit) throws IOException {
    List<String> sizes =
        column(profiles.getFirst(), 0).stream()
            .map(files -> String.format(Locale.ROOT, "%,.0f files", files))
            .toList();
    List<BarChart.Series> series = new ArrayList<>();
    for (String profile : profiles) {
      series.add(BarChart.series(profile, column(profile, column)));
    }
    Files.writeString(
        directory.resolve(file),
        new BarChart(title, unit, false, sizes, series, OptionalDouble.empty()).svg());
  }

  private List<Double> column(String profile, int column) throws IOException {
    return Files.readAllLines(directory.resolve(profile + ".csv")).stream()
        .filter(line -> line.matches("[\\d,]+"))
        .map(line -> Double.valueOf(line.split(",", -1)[column]))
        .toList();
  }
}
