package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.sandstore.sim.component.FaultyPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The check accepts correct components, and names the rule that a faulty one breaks. */
class ComponentCheckTest {

  private static final Duration LIMIT = Duration.ofMinutes(3);

  @TempDir Path directory;
  private final List<String> progress = new ArrayList<>();

  /** Semicolons separate the lines. */
  private String profile(String lines) throws IOException {
    String text = "log = raft\n" + lines.replace(';', '\n');
    return Files.writeString(directory.resolve("mine.conf"), text).toString();
  }

  private String faulty(String key, String fault) throws IOException {
    String blocks = key.equals("blocks") ? "" : "blocks = files;";
    return profile("%s%s = faulty;%s.fault = %s".formatted(blocks, key, key, fault));
  }

  private void check(String profile, long seed, int seeds) throws InterruptedException {
    new ComponentCheck(profile, LIMIT, progress::add).check(seed, seeds);
  }

  @ParameterizedTest
  @CsvSource({
    "blocks, no-sync, Durable",
    "blocks, no-directory-fsync, Durable",
    "blocks, ignores-failed-fsync, Durable|AtomicReplace",
    "blocks, omits-ids, ListsAll",
    "blocks, overwrites, AtomicReplace",
    "blocks, deletes-first, AtomicReplace",
    "blocks, renames-unsynced, AtomicReplace",
    "blocks, own-disk, UsesDisk",
    "blocks, other-directory, UsesDisk",
    "blocks, hides-no-room, FullMedium",
    "blocks, reads-at-start, Repairable",
    "blocks, hangs, Terminates",
    "codec, lossy, RoundTrip",
    "codec, changes-argument, KeepsArgument",
    "codec, format-by-option, AnyOptions",
    "codec, trusts-length, CorruptInput",
    "eviction, divides, RanksEveryFile",
    "eviction, counts, SameRank",
    "placement, throws, RanksEveryBlock",
    "placement, repeats, EachOnce",
    "placement, omits, EachOnce",
    "placement, invents, EachOnce",
    "placement, null, EachOnce",
    "placement, shuffles, Stable"
  })
  void faultyComponentIsRejectedWithItsRuleAndSeed(String key, String fault, String rule)
      throws Exception {
    String profile = faulty(key, fault);

    assertThatThrownBy(() -> check(profile, 7, 1))
        .isInstanceOf(ComponentCheck.Failure.class)
        .hasMessageFindingMatch("faulty.*, seed 7: (" + rule + "): ")
        .hasMessageEndingWith("make check-component PROFILE=%s SEED=7 SEEDS=1", profile);
  }

  @Test
  void printedSeedReplaysTheSameFailure() throws Exception {
    String profile = faulty("blocks", "no-directory-fsync");
    String first =
        catchThrowableOfType(ComponentCheck.Failure.class, () -> check(profile, 3, 5)).getMessage();
    Matcher seed = Pattern.compile("SEED=(\\d+)").matcher(first);
    assertThat(seed.find()).isTrue();

    assertThatThrownBy(() -> check(profile, Long.parseLong(seed.group(1)), 1)).hasMessage(first);
  }

  @Test
  void everySeedRunsTheContracts() throws Exception {
    String profile = faulty("eviction", "none");
    int before = FaultyPolicy.opened();
    check(profile, 1, 1);
    int forOne = FaultyPolicy.opened() - before;
    check(profile, 1, 3);

    assertThat(FaultyPolicy.opened() - before).isEqualTo(4 * forOne);
  }

  @ParameterizedTest
  @ValueSource(strings = {"eviction", "placement"})
  void componentThatBlocksInRealTimeFailsAtTheDeadline(String key) throws Exception {
    ComponentCheck check =
        new ComponentCheck(faulty(key, "hangs"), Duration.ofSeconds(1), progress::add);

    assertThatThrownBy(() -> check.check(1, 1)).hasMessageContaining("Terminates: no result");
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "blocks = faulty;codec = faulty;eviction = faulty;replicas = 1",
        "blocks = appended;metadata = rocksdb",
        "blocks = segments;codec = zstd"
      })
  void correctComponentsPassWithCorruptionInjected(String lines) throws Exception {
    check(profile(lines), 1, 1);

    assertThat(progress).anyMatch(line -> line.matches("cluster.* [1-9]\\d* corrupted files"));
    assertThat(progress.getLast()).startsWith("PASSED");
  }

  @Tag("long")
  @Tag("seeds")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "blocks = faulty",
        "blocks = appended;codec = zstd",
        "blocks = files;codec = zstd",
        "blocks = segments;placement = by-size"
      })
  void correctComponentsPassManySeedsWithResizing(String lines) throws Exception {
    int seeds = Math.max(4, Integer.getInteger("check.seeds", 24)); // Every fourth seed resizes.
    check(profile(lines), Integer.getInteger("check.first", 1), seeds);

    assertThat(progress).anyMatch(line -> line.matches(".* [1-9]\\d* nodes added"));
  }

  @Test
  void profileWithoutComponentsAndBadSeedCountAreRejected() throws Exception {
    assertThatThrownBy(() -> check("raft", 1, 1))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("names no component");
    assertThatThrownBy(() -> check(faulty("codec", "none"), 1, 0))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("SEEDS from 1 to");
  }
}
