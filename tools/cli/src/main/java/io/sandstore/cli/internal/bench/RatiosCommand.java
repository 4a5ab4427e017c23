package io.sandstore.cli.internal.bench;

import io.sandstore.bench.BarChart;
import io.sandstore.bench.BenchResult;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.text.TextFile;
import io.sandstore.text.internal.Text;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Compares runs that were taken in turns. */
@Command(
    description =
        "Compare alternating runs with two labels in a file written by 'bench --csv'. For "
            + "each pair of runs, divide the throughput of --of by that of --over: MB/s for data "
            + "operations, otherwise operations per second.")
public final class RatiosCommand implements Callable<Integer> {

  private static final int BYTES_MAX = 64 << 20;
  private static final int COLUMNS = BenchResult.CSV_HEADER.split(",", -1).length;

  @Parameters(paramLabel = "FILE", description = "CSV file written by 'bench --csv'")
  Path csv = Path.of("");

  @Option(
      names = "--of",
      required = true,
      paramLabel = "LABEL",
      description = "label of the numerator")
  String of = "";

  @Option(
      names = "--over",
      required = true,
      paramLabel = "LABEL",
      description = "label of the baseline")
  String over = "";

  @Option(
      names = "--at-least",
      paramLabel = "RATIO",
      description = "exit with 65 if a median ratio is below RATIO (default: no check)")
  Optional<Double> goal = Optional.empty();

  @Option(names = "--plot", paramLabel = "FILE", description = "write a chart of the ratios as SVG")
  Optional<Path> plot = Optional.empty();

  private record Line(String operation, String label, double rate, String ofCeiling) {}

  private record Row(String operation, List<Double> sorted, String ofCeiling) {
    double least() {
      return sorted.getFirst();
    }

    double greatest() {
      return sorted.getLast();
    }

    double lowerQuartile() {
      return sorted.get(sorted.size() / 4);
    }

    double upperQuartile() {
      return sorted.get(sorted.size() - 1 - sorted.size() / 4);
    }

    double median() {
      int middle = sorted.size() / 2;
      return sorted.size() % 2 == 1
          ? sorted.get(middle)
          : (sorted.get(middle - 1) + sorted.get(middle)) / 2;
    }
  }

  @Override
  public Integer call() throws IOException {
    List<Row> rows = rows(read());
    if (rows.isEmpty()) {
      throw new IllegalArgumentException(
          "%s has no operation with both labels, %s and %s".formatted(csv, of, over));
    }
    System.out.printf("throughput of %s relative to %s, per pair of runs%n", of, over);
    Table table =
        new Table()
            .left("OPERATION", 16)
            .right("RUNS", 6)
            .right("MIN", 8)
            .right("MEDIAN", 8)
            .right("MAX", 8)
            .gap(2)
            .left("OF CEILING (" + of + ")");
    for (Row row : rows) {
      table.row(
          row.operation,
          row.sorted.size(),
          Text.hundredths(row.least()),
          Text.hundredths(row.median()),
          Text.hundredths(row.greatest()),
          row.ofCeiling + (below(row) ? "  below " + goal.get() : ""));
    }
    table.print();
    if (plot.isPresent()) {
      Files.writeString(plot.get(), plot(rows));
    }
    return rows.stream().anyMatch(this::below) ? ExitCode.DATA.number() : 0;
  }

  private boolean below(Row row) {
    return goal.isPresent() && row.median() < goal.get();
  }

  private List<Line> read() throws IOException {
    List<String> text = TextFile.read(csv, BYTES_MAX);
    if (text.isEmpty() || !text.getFirst().equals(BenchResult.CSV_HEADER)) {
      throw new IllegalArgumentException(
          csv
              + " has an unexpected header; expected a file written by 'bench --csv' of this "
              + "release");
    }
    List<Line> lines = new ArrayList<>();
    for (String line : text.subList(1, text.size())) {
      if (line.isBlank()) {
        continue;
      }
      String[] field = line.split(",", -1);
      if (field.length < COLUMNS) {
        throw new IllegalArgumentException(
            "%s has a row with %d columns; expected %d".formatted(csv, field.length, COLUMNS));
      }
      lines.add(
          new Line(
              field[0] + " x" + field[1],
              field[9],
              Double.parseDouble(field[12]) > 0
                  ? Double.parseDouble(field[12])
                  : Double.parseDouble(field[11]),
              Math.round(Double.parseDouble(field[15])) + "% of " + field[16]));
    }
    return lines;
  }

  private List<Row> rows(List<Line> lines) {
    Map<String, List<Line>> operations = new LinkedHashMap<>();
    lines.forEach(l -> operations.computeIfAbsent(l.operation, o -> new ArrayList<>()).add(l));
    List<Row> rows = new ArrayList<>();
    operations.forEach(
        (operation, all) -> {
          List<Line> one = all.stream().filter(l -> l.label.equals(of)).toList();
          List<Line> other = all.stream().filter(l -> l.label.equals(over)).toList();
          List<Double> ratios = new ArrayList<>();
          for (int turn = 0; turn < Math.min(one.size(), other.size()); turn++) {
            ratios.add(one.get(turn).rate / other.get(turn).rate);
          }
          if (!ratios.isEmpty()) {
            rows.add(
                new Row(operation, ratios.stream().sorted().toList(), one.getLast().ofCeiling));
          }
        });
    return rows;
  }

  private String plot(List<Row> rows) {
    return new BarChart(
            "Throughput of %s relative to %s".formatted(of, over),
            "ratio",
            false,
            rows.stream().map(Row::operation).toList(),
            List.of(
                new BarChart.Series(
                    "median and quartiles",
                    rows.stream().map(Row::median).toList(),
                    rows.stream().map(Row::lowerQuartile).toList(),
                    rows.stream().map(Row::upperQuartile).toList())),
            OptionalDouble.of(1))
        .svg();
  }
}
