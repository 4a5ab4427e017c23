package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Usage;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SweepTest {

  @TempDir Path directory;

  private static Sweep sweep(String argument, String... profiles) throws IOException {
    return Sweep.of(argument, List.of(profiles), Path.of("../../profiles"));
  }

  @Test
  void derivedProfileChangesOneKeyAndUsesTheOriginalsImage() throws IOException {
    NodeProfile derived = sweep("replicas=1,2", "flash").resolve("flash replicas=2", directory);
    assertThat(Profile.named(derived.profile()).line()).isEqualTo(Profile.named("flash-r2").line());
    assertThat(derived.imageOf()).isEqualTo("flash");
  }

  @Test
  void valueReplacesThatOfTheFileAndSurvivesItsDeletion() throws IOException {
    Path file = directory.resolve("mine.conf");
    Files.writeString(file, "# mine\nSANDSTORE_BUFFERS = 4\nlog = raft\nblocks = files\n");
    Sweep sweep = sweep("SANDSTORE_BUFFERS=2,8", file.toString());
    FindingsTest.results(List.of(), sweep).plan().write(directory);
    Files.delete(file);
    NodeProfile derived =
        Plan.read(directory).sweep().resolve(file + " SANDSTORE_BUFFERS=8", directory);
    assertThat(derived.required()).isEqualTo(Map.of("SANDSTORE_BUFFERS", "8"));
  }

  @Test
  void replicasInAProfilesNameAreKept() throws IOException {
    NodeProfile derived =
        sweep("blocks=files,segments", "raft-r1").resolve("raft-r1 blocks=segments", directory);
    assertThat(Profile.named(derived.profile()).line()).isEqualTo(Profile.named("flash-r1").line());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "replicas=1,2,9 | cannot run raft replicas=9: replicas must be",
        "colour=red,blue | cannot run raft colour=red: unknown key",
        "SANDSTORE_BUFFERS=2,many | cannot run raft SANDSTORE_BUFFERS=many",
        "replicas | must be KEY=VALUE",
        "replicas=1 | 2 to 16 values, not 1",
        "replicas=1,1 | must differ",
        "replicas=1,2, | 1 to 64 letters",
        "replicas=1,2 # | 1 to 64 letters"
      })
  void invalidSweepIsRejected(String argument, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> sweep(argument, "raft"))
        .withMessageContaining(message);
  }

  @Test
  void reportComparesWithTheFirstValueAndPlotsAll() throws IOException {
    Sweep sweep = sweep("replicas=1,2,3", "raft", "flash");
    List<Turn.Pair> pairs =
        sweep.variants().stream().map(variant -> new Turn.Pair(variant.label(), "ext4")).toList();
    List<Turn> turns = new ArrayList<>();
    for (int i = 0; i < pairs.size(); i++) {
      double rate = 600 - 100 * i;
      turns.addAll(FindingsTest.three(pairs.get(i), rate, rate, rate));
    }
    Results results = FindingsTest.results(turns, sweep, pairs.toArray(Turn.Pair[]::new));
    assertThat(Findings.of(results))
        .filteredOn(sentence -> sentence.contains(" against "))
        .map(sentence -> sentence.replace(" on ext4", "").replaceFirst(":.*", ""))
        .containsExactly(
            "raft replicas=2 against raft replicas=1",
            "raft replicas=3 against raft replicas=1",
            "flash replicas=1 against raft replicas=1",
            "flash replicas=2 against raft replicas=2",
            "flash replicas=2 against flash replicas=1",
            "flash replicas=3 against raft replicas=3",
            "flash replicas=3 against flash replicas=1");
    results.plan().write(directory);
    for (Turn turn : turns) {
      Plan.keep(directory, turn);
    }
    assertThat(Report.write(directory))
        .content()
        .contains("<title>1 raft on ext4: 600 </title>", "<title>3 flash on ext4: 100 </title>");
    assertThat(directory.resolve("report.md")).content().contains("(sweep-1.svg)");
    assertThat(directory.resolve("sweep-1.svg")).content().contains("create x8, /s, by replicas");
  }

  @Test
  void valueWithoutAResultHasNoBar() throws IOException {
    Sweep sweep = sweep("replicas=1,2", "raft");
    Turn.Pair first = new Turn.Pair("raft replicas=1", "ext4");
    Turn.Pair failed = new Turn.Pair("raft replicas=2", "ext4");
    Results results = FindingsTest.results(FindingsTest.three(first, 600), sweep, first, failed);
    assertThat(SweepPlots.of(results).getFirst().svg())
        .contains("<title>1 raft on ext4: 600 </title>", ">no result<")
        .doesNotContain("<title>2 ", "NaN");
  }

  @Test
  void shareOfTheDiskFollowsTheBytesThatWereWritten() throws IOException {
    Turn.Pair pair = new Turn.Pair("raft replicas=1", "ext4");
    PhaseResult once = FindingsTest.phase("seq-write x1", 80, 4096, 0, 0, Usage.UNKNOWN);
    Turn turn =
        new Turn(
            1,
            pair.profile(),
            pair.substrate(),
            "",
            false,
            1,
            List.of(once),
            List.of(new Turn.Control("seq-write", 100, 100, 1, 1)),
            Turn.Outage.NONE,
            Map.of(),
            List.of());
    FindingsTest.results(List.of(turn), Sweep.NONE, pair).plan().write(directory);
    Plan.keep(directory, turn);
    Report.write(directory);
    assertThat(directory.resolve("report.md")).content().contains("the first row | 80 % |");
  }
}
