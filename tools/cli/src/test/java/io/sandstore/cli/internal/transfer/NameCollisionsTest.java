package io.sandstore.cli.internal.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NameCollisionsTest {

  @TempDir Path target;

  /** Looks names up as a case-insensitive disk does. */
  private static final class IgnoringCase extends NameCollisions {
    @Override
    boolean exists(Path path) {
      String[] names = path.toFile().getParentFile().list();
      return names != null
          && Stream.of(names).anyMatch(path.getFileName().toString()::equalsIgnoreCase);
    }
  }

  private static List<TreeTransfer.Item> items(String... paths) {
    return Stream.of(paths)
        .map(path -> new TreeTransfer.Item(path, 1, 0644, 0, 0, Instant.EPOCH, Instant.EPOCH, ""))
        .toList();
  }

  private static TreeTransfer.Plan plan(List<TreeTransfer.Item> directories, String... files) {
    return new TreeTransfer.Plan(directories, items(files), List.of(), files.length);
  }

  @Test
  void everyCollisionIsSkippedWithItsContentsAndReported() throws IOException {
    NameCollisions collisions = new IgnoringCase();
    TreeTransfer.Plan all =
        plan(
            items("", "Doc", "doc", "doc/sub"),
            "DOC",
            "README",
            "ReadMe",
            "readme",
            "Doc/a",
            "doc/sub/b");
    TreeTransfer.Plan kept = collisions.without(all, "/t", target.resolve("new"), true);
    assertThat(kept.directories()).isEqualTo(items("", "Doc"));
    assertThat(kept.files()).isEqualTo(items("README", "Doc/a"));
    assertThat(kept.bytes()).isEqualTo(2);
    assertThat(collisions.skipped())
        .map(text -> text.replace(target + "/new/", ""))
        .containsExactly(
            "/t/doc (collides with Doc)",
            "/t/DOC (collides with Doc)",
            "/t/ReadMe (collides with README)",
            "/t/readme (collides with README)");
    assertThat(target).isEmptyDirectory();
  }

  @Test
  void localFileIsReplacedOnlyByItsOwnName() throws IOException {
    Files.createFile(target.resolve("readme"));
    NameCollisions collisions = new IgnoringCase();
    assertThat(collisions.without(plan(items(""), "README", "readme"), "/t", target, true).files())
        .isEqualTo(items("readme"));
    assertThat(
            collisions
                .without(plan(items(), ""), "/u/Readme", target.resolve("Readme"), false)
                .files())
        .isEmpty();
    assertThat(collisions.skipped()).hasSize(2);
  }

  @Test
  void similarNamesAreKeptIfTheDiskTellsThemApart() throws IOException {
    TreeTransfer.Plan all = plan(items(""), "a", "a.", "a ");
    assertThat(new IgnoringCase().without(all, "/t", target, true)).isEqualTo(all);
  }

  @Test
  void twoSourcesWithOneNameCollideOnAnyDisk() throws IOException {
    NameCollisions collisions = new NameCollisions();
    for (String source : List.of("/a/x", "/a/x", "/b/x")) {
      collisions.without(plan(items(), ""), source, target.resolve("x"), false);
    }
    assertThat(collisions.skipped()).containsExactly("/b/x (collides with /a/x)");
  }

  @Test
  void directoryThatAlreadyHoldsBothNamesIsNotWrittenTo() throws IOException {
    Files.createFile(target.resolve("a"));
    Files.createFile(target.resolve("a."));
    Files.setLastModifiedTime(target, FileTime.fromMillis(0));
    TreeTransfer.Plan all = plan(items(""), "a", "a.");
    assertThat(new NameCollisions().without(all, "/t", target, true)).isEqualTo(all);
    assertThat(Files.getLastModifiedTime(target).toMillis()).isZero();
  }
}
