package io.sandstore.checks.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Compares the public classes that ship with those of the earlier releases. */
class JavaApiTest {

  private static final String SAMPLE =
      """
      public class Api {
        public void read() {}
        void internal() {}
        public interface Port { void start(); }
        public record Point(int x) {}
        public sealed interface Shape { record Dot() implements Shape {} }
      }
      """;

  @TempDir Path work;

  /** That release passed this test for those before it. */
  @Test
  void everyPublicElementOfTheLatestReleaseIsStillThere() throws Exception {
    everyPublicElementOfAReleaseIsStillThere(Release.ALL.getLast());
  }

  @Tag("long")
  @Tag("upgrade")
  @ParameterizedTest
  @FieldSource("io.sandstore.checks.compatibility.Release#ALL")
  void everyPublicElementOfAReleaseIsStillThere(Release release) throws Exception {
    List<Path> today = new ArrayList<>();
    for (Path module : ClassPath.shipped()) {
      today.add(Files.isDirectory(module) ? Javac.jar(module, work) : module);
    }
    Set<String> breaks = ApiDiff.breaks(List.of(release.jar()), today);
    List<String> conflicts = conflicts(release);
    assertThat(breaks.stream().filter(change -> !conflicts.contains(change)))
        .as("changes that break programs written for %s; keep a @Deprecated alias", release)
        .isEmpty();
    assertThat(conflicts.stream().filter(change -> !breaks.contains(change)))
        .as("listed conflicts with %s that no longer exist", release)
        .isEmpty();
  }

  private static List<String> conflicts(Release release) throws IOException {
    Path file = Path.of("src/test/resources/compatibility/conflicts-" + release + ".txt");
    return Files.exists(file)
        ? Files.readAllLines(file).stream().filter(l -> !l.isBlank() && !l.startsWith("#")).toList()
        : List.of();
  }

  @Test
  void removingOrHidingAPublicMethodIsABreak() throws Exception {
    assertThat(breaksOfReplacing("public void read() {}", ""))
        .containsExactly("Api#read() METHOD_REMOVED");
    assertThat(breaksOfReplacing("public void read", "void read"))
        .containsExactly("Api#read() METHOD_LESS_ACCESSIBLE");
  }

  @Test
  void removingAPublicTypeIsABreak() throws Exception {
    assertThat(breaksOfReplacing("Port", "Renamed")).containsExactly("Api$Port CLASS_REMOVED");
  }

  @Test
  void aNewAbstractMethodOnAPortIsABreak() throws Exception {
    assertThat(breaksOfReplacing("void start();", "void start(); void stop();"))
        .containsExactly("Api$Port#stop() METHOD_ADDED_TO_INTERFACE");
  }

  @Test
  void aNewRecordComponentIsABreakEvenIfTheOldConstructorStays() throws Exception {
    assertThat(
            breaksOfReplacing(
                "(int x) {}", "(int x, int y) { public Point(int x) { this(x, 0); } }"))
        .containsExactly("Api$Point RECORD_COMPONENTS_CHANGED");
  }

  @Test
  void aNewSubtypeOfASealedTypeIsABreak() throws Exception {
    assertThat(breaksOfReplacing("record Dot", "record Line() implements Shape {} record Dot"))
        .containsExactly("Api$Shape PERMITTED_SUBTYPES_CHANGED");
  }

  @Test
  void additionsAndInternalChangesAreNotBreaks() throws Exception {
    assertThat(breaksOfReplacing("void internal() {}", "public void write() {}")).isEmpty();
    assertThat(breaksOfReplacing("void start();", "void start(); default void stop() {}"))
        .isEmpty();
  }

  @Test
  void classesOfInternalPackagesAreNotApi() throws Exception {
    String internal = "package a.internal.b; public class Api { %s }";
    assertThat(
            ApiDiff.breaks(
                compile(internal.formatted("public int x;")), compile(internal.formatted(""))))
        .isEmpty();
  }

  @Test
  void aTreeWithoutTheHistoryIsReportedWithTheRemedy() throws Exception {
    assertThatIOException()
        .isThrownBy(() -> Release.V0_2_0.export(work, work))
        .withMessageContaining("has no .git");
    assertThat(new ProcessBuilder("git", "init", "-q", work.toString()).start().waitFor()).isZero();
    assertThatIOException()
        .isThrownBy(() -> Release.V0_2_0.export(work, work))
        .withMessageContaining("git fetch --unshallow");
  }

  private Set<String> breaksOfReplacing(String text, String replacement) throws Exception {
    assertThat(SAMPLE).contains(text);
    return ApiDiff.breaks(compile(SAMPLE), compile(SAMPLE.replace(text, replacement)));
  }

  private List<Path> compile(String source) throws IOException {
    Path file = Files.writeString(work.resolve("Api.java"), source);
    return List.of(Javac.compile(List.of(file), List.of(work), work));
  }
}
