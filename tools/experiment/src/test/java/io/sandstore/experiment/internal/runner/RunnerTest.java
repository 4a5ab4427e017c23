package io.sandstore.experiment.internal.runner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.experiment.internal.runner.Runner.Rounds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RunnerTest {

  @TempDir Path directory;

  private ResultFile file() {
    return ResultFile.inCheckout(directory);
  }

  private Runner runner(String name, String... baselines) throws IOException {
    return new Runner(file(), name, directory, baselines);
  }

  @Test
  void orderRotatesAndWarmUpIsNotStored() throws Exception {
    List<String> calls = new ArrayList<>();
    runner("test")
        .compare(
            new Rounds(1, 2),
            List.of("a", "b", "c"),
            peer -> peer,
            (peer, run) -> {
              calls.add(peer + run.index());
              run.record("calls", "count", calls.size());
            });
    assertThat(calls).containsExactly("a0", "b0", "c0", "b1", "c1", "a1", "c2", "a2", "b2");
    Result result = file().read("test");
    assertThat(result.peers()).containsExactly("a", "b", "c");
    assertThat(result.setup()).containsKeys("processor", "disk", "commit", "CPU steal");
    assertThat(result.samples())
        .hasSize(6)
        .startsWith(new Result.Sample(1, "b", "calls", "count", 4));
  }

  @Test
  void tablesHaveMediansRatiosAndGapsForMissingValues() throws Exception {
    Runner runner = runner("test", "1", "absent");
    int[] values = {900, 100, 400, 200};
    runner.compare(
        new Rounds(0, 4),
        List.of(1, 2),
        Object::toString,
        (factor, run) -> run.record("create", "/s", factor * values[run.index()]));
    runner.run(Rounds.ONE, 2, (_, run) -> run.record("stat", "ms", 0.5));
    runner.run(Rounds.ONE, 1, (_, run) -> run.record("stat", "ms", Double.NaN));
    assertThat(runner.tables())
        .endsWith(
            """
            | Metric | 1 | 2 |
            |---|---|---|
            | create, /s | 300 (100 to 900) | 600 (200 to 1,800) |
            | stat, ms |  | 0.500 |

            ## Relative to 1

            | Metric | 2 |
            |---|---|
            | create, /s | 2.000 |
            | stat, ms | - |
            """);
  }

  @Test
  void repeatedBenchmarkReplacesOnlyItsOwnResult() throws Exception {
    Runner.Workload<String> workload = (_, run) -> run.record("create", "/s", 1);
    runner("one").run(new Rounds(0, 3), "a", workload);
    runner("two").run(new Rounds(0, 2), "a", workload);
    runner("one").run(Rounds.ONE, "a", workload);
    assertThat(file().read()).hasSize(2);
    assertThat(file().read("one").samples()).hasSize(1);
    assertThat(file().read("two").samples()).hasSize(2);
    assertThatThrownBy(() -> file().read("three")).hasMessageContaining("it has [two, one]");
  }

  @Test
  void failureKeepsOnlyCompletedRuns() throws Exception {
    Runner.Workload<String> workload =
        (_, run) -> {
          run.record("create", "/s", 1);
          if (run.round() == 3) {
            throw new IOException("disk full");
          }
        };
    assertThatThrownBy(() -> runner("test").run(new Rounds(0, 5), "a", workload))
        .hasMessage("disk full");
    assertThat(file().read("test").samples()).hasSize(2);
  }

  @Test
  void invalidInputIsRejectedBeforeAnyRun() throws IOException {
    assertThatThrownBy(() -> new Rounds(0, 0)).hasMessageContaining("at least 1, not 0");
    assertThatThrownBy(() -> new Rounds(-1, 1)).hasMessageContaining("at least 0, not -1");
    Files.createDirectories(file().path().getParent());
    Files.writeString(file().path(), "[{}]");
    assertThatThrownBy(() -> runner("test"))
        .hasMessageContaining("not a file of benchmark results");
    assertThat(file().path()).hasContent("[{}]");
  }
}
