package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.testkit.LocalCluster;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Benchmarks concurrent creates on this build and on earlier releases, each on a fresh cluster that
 * its own {@code cluster up} starts, so with its own JVM options. Reports the rates and fails only
 * on errors.
 */
@Tag("long")
@Tag("release-speed")
class ReleaseSpeedTest {

  private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
  private static final Release BUILD =
      new Release("current", ROOT.resolve("tools/cli/target/lib") + File.separator + "*");
  private static final int WINDOW_SECONDS = 20;

  private final int rounds = Integer.getInteger("speed.rounds", 2);
  private final int intervals = Integer.getInteger("speed.intervals", 10);
  private final int intervalSeconds = Integer.getInteger("speed.seconds", 5);

  @TempDir Path directory;

  @Test
  @Timeout(value = 1, unit = TimeUnit.DAYS) // each process has its own limit
  void everyReleaseCreatesFilesWithoutErrors() throws Exception {
    assertThat(rounds).as("ROUNDS").isPositive();
    assertThat(intervals).as("INTERVALS").isGreaterThan(1);
    assertThat(intervalSeconds).as("INTERVAL_SECONDS").isPositive();
    List<Release> releases = List.of(BUILD, Release.of("0.2.0"), Release.of("0.1.0"));
    Map<Release, List<double[]>> rates = new LinkedHashMap<>();
    for (int round = 0; round < rounds; round++) {
      // The reversed order cancels a steady drift of the machine's speed.
      for (Release release : round % 2 == 0 ? releases : releases.reversed()) {
        rates.computeIfAbsent(release, _ -> new ArrayList<>()).add(measure(release));
      }
    }
    Files.writeString(ROOT.resolve("target/release-speed.md"), byInterval(rates) + summary(rates));
  }

  /** Returns the creates per second of each interval. */
  private double[] measure(Release release) throws Exception {
    Path data = directory.resolve("cluster");
    LocalCluster standard = LocalCluster.standard(data, Map.of());
    for (String node : standard.names()) {
      assertThat(standard.isAddressInUse(node))
          .as("%s is in use: stop the cluster of 'make up' first", standard.address(node))
          .isFalse();
    }
    try {
      String dir = "--dir=" + data;
      if (release.supportsTls()) {
        sandstore(release, "cluster", dir, "up", "--insecure");
      } else {
        sandstore(release, "cluster", dir, "up");
      }
      return load(release);
    } finally {
      sandstore(release, "cluster", "--dir=" + data, "down", "--wipe");
    }
  }

  private void sandstore(Release release, String... arguments) throws Exception {
    // The default heap holds a million files, which a run can exceed.
    ProcessBuilder builder = release.command(Map.of("_JAVA_OPTIONS", "-Xmx1g"), arguments);
    if (release.equals(BUILD)) {
      List<String> command = new ArrayList<>(List.of(ROOT.resolve("bin/sandstore").toString()));
      command.addAll(List.of(arguments));
      builder.command(command);
    }
    try (Child child = Child.start(builder, directory.resolve("command.log"))) {
      child.awaitSuccess();
    }
  }

  private double[] load(Release release) throws Exception {
    ProcessBuilder builder =
        release
            .with(Path.of("target/test-classes").toAbsolutePath())
            .program(
                CreateLoad.class.getName(),
                Map.of(
                    "_JAVA_OPTIONS",
                    "-XX:TieredStopAtLevel=4 -Djdk.virtualThreadScheduler.parallelism=8"),
                LocalCluster.SEEDS,
                Integer.toString(intervals),
                Integer.toString(intervalSeconds));
    try (Child child = Child.start(builder, directory.resolve("load.log"))) {
      child.process().waitFor(intervals * (long) intervalSeconds, TimeUnit.SECONDS);
      double[] rates =
          child
              .awaitSuccess()
              .lines()
              .filter(line -> line.startsWith(CreateLoad.RATE))
              .mapToDouble(line -> Double.parseDouble(line.substring(CreateLoad.RATE.length())))
              .toArray();
      assertThat(rates).as("intervals of release %s", release.version()).hasSize(intervals);
      return rates;
    }
  }

  private String byInterval(Map<Release, List<double[]>> rates) {
    StringBuilder table =
        new StringBuilder(
            "Creates/s with %d in flight and without TLS, by the end of each interval:\n\n"
                .formatted(CreateLoad.CONCURRENCY));
    table.append("| Release | Round |");
    IntStream.rangeClosed(1, intervals)
        .forEach(i -> table.append(" " + i * intervalSeconds + " s |"));
    table.append("\n" + "|-".repeat(intervals + 2) + "|\n");
    rates.forEach(
        (release, runs) -> {
          for (int round = 0; round < runs.size(); round++) {
            table.append("| " + release.version() + " | " + (round + 1) + " |");
            for (double rate : runs.get(round)) {
              table.append(String.format(Locale.ROOT, " %,.0f |", rate));
            }
            table.append('\n');
          }
        });
    return table.toString();
  }

  private String summary(Map<Release, List<double[]>> rates) {
    int window = Math.clamp(WINDOW_SECONDS / intervalSeconds, 1, intervals / 2);
    double ownFirst = mean(rates.get(BUILD), 0, window);
    double ownWarm = mean(rates.get(BUILD), intervals - window, intervals);
    String header =
        """

        Means of all rounds:

        | Release | First %1$d s | Warm (last %1$d s) | First / warm | Current / it, first | Current / it, warm |
        |-|-|-|-|-|-|
        """
            .formatted(window * intervalSeconds);
    return rates.entrySet().stream()
        .map(
            each -> {
              double first = mean(each.getValue(), 0, window);
              double warm = mean(each.getValue(), intervals - window, intervals);
              return String.format(
                  Locale.ROOT,
                  "| %s | %,.0f | %,.0f | %.2f | %.2f | %.2f |\n",
                  each.getKey().version(),
                  first,
                  warm,
                  first / warm,
                  ownFirst / first,
                  ownWarm / warm);
            })
        .collect(Collectors.joining("", header, ""));
  }

  private static double mean(List<double[]> runs, int from, int to) {
    return runs.stream()
        .flatMapToDouble(run -> Arrays.stream(run, from, to))
        .average()
        .orElseThrow();
  }
}
