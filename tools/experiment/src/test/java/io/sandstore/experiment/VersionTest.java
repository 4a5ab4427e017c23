package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VersionTest {

  @TempDir Path checkout;

  private String git(String... arguments) throws IOException {
    return Shell.HERE
        .through(
            "git",
            "-C",
            checkout.toString(),
            "-c",
            "user.name=test",
            "-c",
            "user.email=test@example.com",
            "-c",
            "commit.gpgsign=false")
        .run(arguments);
  }

  @BeforeEach
  void commitWithoutAndWithALoad() throws IOException {
    git("init");
    Files.writeString(checkout.resolve(".gitignore"), "target\n");
    git("add", "--all");
    git("commit", "--message=first");
    Files.createDirectories(checkout.resolve(Version.LOAD).resolveSibling(""));
    Files.writeString(checkout.resolve(Version.LOAD), "committed");
    git("add", "--all");
    git("commit", "--message=second");
  }

  @Test
  void snapshotHasChangedAndNewFilesAndLeavesTheIndexAlone() throws IOException {
    Files.writeString(checkout.resolve(Version.LOAD), "changed");
    Files.writeString(checkout.resolve("new"), "new");
    Files.writeString(checkout.resolve("target"), "ignored");
    String status = git("status", "--porcelain");

    Version version = Version.ofGit(".", checkout);

    assertThat(git("status", "--porcelain")).isEqualTo(status);
    assertThat(git("show", version.source() + ":" + Version.LOAD)).isEqualTo("changed");
    assertThat(git("ls-tree", "--name-only", version.source()).lines())
        .containsExactly(".gitignore", "new", "tools");
    assertThat(version.description())
        .contains(git("rev-parse", "--short=8", "HEAD"))
        .doesNotContain("no changes");
  }

  @Test
  void unchangedWorkingTreeSharesTheBuildOfItsCommit() throws IOException {
    Version tree = Version.ofGit(".", checkout);
    Version head = Version.ofGit("HEAD", checkout);
    assertThat(tree.source()).isEqualTo(head.source());
    assertThat(tree.description()).isEqualTo("commit " + head.label() + " with no changes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"nonesuch", "--all", "", "HEAD:tools", "^HEAD"})
  void nameOfNoCommitIsRejected(String name) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Version.ofGit(name, checkout))
        .withMessageContaining("is not a commit");
  }

  @Test
  void commitWithoutALoadGeneratorIsRejected() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Version.ofGit("HEAD~", checkout))
        .withMessageContaining("release 0.5.0 or a later");
  }

  @Test
  void versionsAreComparedWithTheFirstOnTheSameProfile() {
    List<Version> versions =
        List.of(new Version("a", "", ""), new Version("b", "", ""), new Version("c", "", ""));
    List<Turn.Pair> sides =
        Sides.of(List.of("raft", "flash"), List.of(Substrate.parse("plain", List.of())), versions);
    Plan plan =
        new Plan(
            "1",
            "",
            sides,
            List.of(),
            3,
            List.of(),
            List.of(8),
            1,
            0,
            4,
            0,
            false,
            Map.of(),
            WorkloadPlan.NONE,
            Sweep.NONE,
            false,
            false,
            "",
            3,
            versions,
            false);
    assertThat(sides)
        .filteredOn(other -> Sides.isComparable(plan, new Turn.Pair("raft", "plain", "c"), other))
        .containsExactly(new Turn.Pair("raft", "plain", "a"), new Turn.Pair("flash", "plain", "c"));
  }
}
