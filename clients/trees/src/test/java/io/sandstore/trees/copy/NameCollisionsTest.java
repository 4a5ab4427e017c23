package io.sandstore.trees.copy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.trees.copy.NameCollisions.Origin;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NameCollisionsTest {
  @TempDir Path target;

  private final Set<Path> stored = new HashSet<>();
  private final CopyPlan plan = new CopyPlan();
  private final List<String> skipped = new ArrayList<>();
  private final EntryFailures failures =
      new EntryFailures(error -> skipped.add(((NotCopiedException) error).getFile()));

  /** Looks names up as a case-insensitive disk does. */
  private NameCollisions ignoringCase(Path top) {
    return new NameCollisions(new CopyStep.Root("/t", top.toString()), plan, failures) {
      @Override
      boolean exists(Path path) {
        String[] names = path.toFile().getParentFile().list();
        return names != null
            && Stream.of(names).anyMatch(path.getFileName().toString()::equalsIgnoreCase);
      }
    };
  }

  private String resolve(Origin origin, List<String> paths, String... newFiles) throws IOException {
    try (NameCollisions collisions = ignoringCase(target)) {
      for (String path : paths) {
        collisions.add(path, origin);
      }
      for (String path : newFiles) {
        collisions.add(path, Origin.NEW_FILE);
      }
      collisions.resolve();
    }
    failures.close();
    return String.join(", ", skipped).replace(target + "/", "");
  }

  @Test
  void everyCollisionIsSkippedWithItsContentsAndReported() throws IOException {
    assertThat(
            resolve(
                    Origin.NEW_DIRECTORY,
                    List.of("Doc", "doc", "doc/sub"),
                    "DOC",
                    "README",
                    "ReadMe",
                    "readme",
                    "Doc/a",
                    "doc/sub/b")
                .split(", "))
        .containsExactly(
            "/t/doc (collides with Doc)",
            "/t/DOC (collides with Doc)",
            "/t/ReadMe (collides with README)",
            "/t/readme (collides with README)");
    assertThat(plan.isDropped(target + "/doc/sub/b")).isTrue();
    assertThat(plan.isDropped(target + "/Doc/a")).isFalse();
    assertThat(target).isEmptyDirectory();
  }

  @Test
  void localFileIsReplacedOnlyByItsOwnName() throws IOException {
    Files.createFile(target.resolve("readme"));
    Files.createFile(target.resolve("x"));
    assertThat(resolve(Origin.KEPT, List.of("readme"), "README", "X"))
        .isEqualTo("/t/README (collides with readme), /t/X (collides with x)");
    assertThat(ignoringCase(target.resolve("Readme")).admitsTop(stored)).isFalse();
    assertThat(ignoringCase(target.resolve("readme")).admitsTop(stored)).isTrue();
  }

  @Test
  void directoryOfSeveralTopsIsListedOnce() throws IOException {
    Path first = Files.createFile(target.resolve("a"));
    Path second = Files.createFile(target.resolve("b"));
    assertThat(ignoringCase(first).admitsTop(stored)).isTrue();
    Files.move(second, target.resolve("B")); // Another listing would find a collision.
    assertThat(ignoringCase(second).admitsTop(stored)).isTrue();
  }

  @Test
  void changeOfCaseDeletesTheOldNameFirst() throws IOException {
    Files.createFile(target.resolve("readme"));
    assertThat(resolve(Origin.TO_DELETE, List.of("readme"), "README")).isEmpty();
    assertThat(plan.removedFirst).containsExactly(target + "/readme");
  }

  @Test
  void directoryKeepsItsContentsIfItsReplacementIsSkipped() throws IOException {
    Files.createDirectory(target.resolve("Docs"));
    assertThat(resolve(Origin.PARTLY_DELETED, List.of("Docs"), "docs")).contains("collides");
    assertThat(plan.isDropped(target + "/Docs/file")).isTrue();
  }

  @Test
  void similarNamesAreKeptIfTheDiskTellsThemApart() throws IOException {
    assertThat(resolve(Origin.NEW_FILE, List.of("a", "a.", "a "))).isEmpty();
  }

  @Test
  void directoryThatAlreadyHoldsBothNamesIsNotWrittenTo() throws IOException {
    Files.createFile(target.resolve("a"));
    Files.createFile(target.resolve("a."));
    Files.setLastModifiedTime(target, FileTime.fromMillis(0));
    assertThat(resolve(Origin.KEPT, List.of("a", "a."), "b")).isEmpty();
    assertThat(Files.getLastModifiedTime(target).toMillis()).isZero();
  }
}
