package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.ResultFile;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Benchmarks concurrent creates on this build and on the previous release, each on a fresh cluster
 * that its own {@code cluster up} starts, so with its own JVM options. Reports the rates and fails
 * only on errors.
 */
@Tag("long")
@Tag("release-speed")
class ReleaseSpeedTest {

  private static final Path ROOT = Release.CHECKOUT;
  private static final Release BUILD =
      new Release("current", ROOT.resolve("tools/cli/target/lib") + File.separator + "*");
  private static final int WINDOW_SECONDS = 20;

  private final int rounds = Integer.getInteger("speed.rounds", 2);
  private final int intervals = Integer.getInteger("speed.intervals", 10);
  private final int intervalSeconds = Integer.getInteger("speed.seconds", 5);

  @TempDir Path directory;

  @Test
  @Timeout(value = 1, unit = TimeUnit.DAYS) // each process has its own limit
  void bothReleasesCreateFilesWithoutErrors() throws Exception {
    assertThat(rounds).as("ROUNDS").isPositive();
    assertThat(intervals).as("INTERVALS").isGreaterThan(1);
    assertThat(intervalSeconds).as("INTERVAL_SECONDS").isPositive();
    Release previous = Release.previous();
    List<Release> releases = List.of(BUILD, previous);
    Runner runner =
        new Runner(ResultFile.inCheckout(ROOT), "release-speed", directory, previous.version());
    runner.compare(new Rounds(0, rounds), releases, Release::version, this::record);
    Files.writeString(ROOT.resolve("target/release-speed.md"), runner.tables());
  }

  private void record(Release release, Run run) throws Exception {
    double[] rates = measure(release);
    for (int i = 0; i < intervals; i++) {
      run.record("interval until %d s".formatted((i + 1) * intervalSeconds), "creates/s", rates[i]);
    }
    int window = Math.clamp(WINDOW_SECONDS / intervalSeconds, 1, intervals / 2);
    double first = Arrays.stream(rates, 0, window).sum() / window;
    double warm = Arrays.stream(rates, intervals - window, intervals).sum() / window;
    run.record("first %d s".formatted(window * intervalSeconds), "creates/s", first);
    run.record("warm (last %d s)".formatted(window * intervalSeconds), "creates/s", warm);
    run.record("first / warm", "ratio", first / warm);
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
      sandstore(release, "cluster", "--dir=" + data, "up", "--insecure");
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
                Map.of("_JAVA_OPTIONS", "-XX:TieredStopAtLevel=4"),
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
}
