package io.sandstore.experiment;

import io.sandstore.bench.internal.load.LoadJob;
import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Runs the programs of one version on this machine, with that version's jars and JVM options.
 *
 * @param home from {@link Builds}
 */
record BuiltVersion(Path home, Disk disk) {

  private static final Duration LOAD_LIMIT = Duration.ofHours(6);

  /** Returns its {@code sandstore} command. */
  Path launcher() {
    return home.resolve("bin/sandstore");
  }

  /** Runs a load with its client. */
  LoadResult load(LoadJob job) throws IOException, InterruptedException {
    Path entryPoint = Checkout.resolve("tools/experiment/target/classes");
    ChildProcess child = loadProcess(disk);
    Process process =
        child.start(
            List.of(
                home.resolve("bin/tool-java").toString(),
                "-Dsandstore.log=ERROR",
                "-cp",
                "%s/tools/cli/target/lib/*:%s/extensions/*:%s".formatted(home, home, entryPoint),
                VersionLoad.class.getName(),
                VersionLoad.json().writeValueAsString(job)),
            Map.of());
    if (!process.waitFor(LOAD_LIMIT)) {
      throw child.failure("timed out after " + LOAD_LIMIT.toHours() + " hours");
    }
    if (process.exitValue() != 0) {
      throw child.failure("exited with status " + process.exitValue());
    }
    String result = child.output().lines().reduce("", (_, line) -> line);
    return VersionLoad.json().readValue(result, LoadResult.class);
  }

  /** Returns the load's process on a substrate, which may not be running. */
  static ChildProcess loadProcess(Disk disk) {
    return new ChildProcess(disk.directory(), "load");
  }
}
