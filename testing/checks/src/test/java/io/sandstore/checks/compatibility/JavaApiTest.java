package io.sandstore.checks.compatibility;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares the documented types of the previous release with today's. */
class JavaApiTest {

  private static final Path DOCUMENTED =
      Path.of("src/test/resources/compatibility/documented-types.txt");

  /** The breaks that have an upgrade step in the changelog. A release empties this list. */
  private static final List<String> ANNOUNCED =
      Stream.of(
              " PERMITTED_SUBTYPES_CHANGED",
              "#ours() METHOD_REMOVED",
              "#theirs() METHOD_REMOVED",
              "$Ours CLASS_REMOVED",
              "$Theirs CLASS_REMOVED")
          .map("io.sandstore.client.Resolution"::concat)
          .toList();

  private static final Set<String> NAMED_IN_SAMPLE =
      Set.of(
          "io.sandstore.Api",
          "io.sandstore.Api$Port",
          "io.sandstore.Api$Point",
          "io.sandstore.Api$Shape");

  private static final String SAMPLE =
      """
      package io.sandstore;
      public class Api {
        public void read() {}
        public Result result() { return null; }
        @Deprecated public void old() {}
        public record Result(int size) {}
        public static class Undocumented {}
        void internal() {}
        public interface Port { void start(); }
        public record Point(int x) {}
        public sealed interface Shape { record Dot() implements Shape {} }
      }
      """;

  @TempDir Path work;

  @Test
  void everyDocumentedElementOfThePreviousReleaseIsStillThere() throws Exception {
    List<Path> today = new ArrayList<>();
    for (Path module : ClassPath.shipped()) {
      today.add(Files.isDirectory(module) ? Javac.jar(module, work) : module);
    }
    Set<String> named =
        Files.readAllLines(DOCUMENTED).stream()
            .filter(line -> !line.startsWith("#"))
            .collect(toSet());
    assertThat(ApiDiff.breaks(named, Release.PREVIOUS.jar(named), today, ClassPath.libraries()))
        .as("changes that break programs which follow the docs of %s", Release.PREVIOUS)
        .containsExactlyInAnyOrderElementsOf(ANNOUNCED);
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
  void aTypeInADocumentedSignatureKeepsItsMembersButMayGrow() throws Exception {
    assertThat(breaksOfReplacing("(int size) {}", "(int length) {}"))
        .containsExactly("Api$Result#size() METHOD_REMOVED");
    assertThat(
            breaksOfReplacing(
                "(int size) {}",
                "(int size, int age) { public Result(int size) { this(size, 0); } }"))
        .isEmpty();
  }

  @Test
  void undocumentedTypesAndDeprecatedMembersAreNotApi() throws Exception {
    assertThat(breaksOfReplacing("Undocumented", "Renamed")).isEmpty();
    assertThat(breaksOfReplacing("@Deprecated public void old() {}", "")).isEmpty();
  }

  @Test
  void aTreeWithoutTheHistoryIsReportedWithTheRemedy() throws Exception {
    assertThatIOException()
        .isThrownBy(() -> Release.PREVIOUS.export(work, work))
        .withMessageContaining("has no .git");
    assertThat(new ProcessBuilder("git", "init", "-q", work.toString()).start().waitFor()).isZero();
    assertThatIOException()
        .isThrownBy(() -> Release.PREVIOUS.export(work, work))
        .withMessageContaining("git fetch --unshallow");
  }

  private List<String> breaksOfReplacing(String text, String replacement) throws Exception {
    assertThat(SAMPLE).contains(text);
    return ApiDiff.breaks(
            NAMED_IN_SAMPLE,
            compile(SAMPLE),
            List.of(compile(SAMPLE.replace(text, replacement))),
            List.of())
        .stream()
        .map(line -> line.replace("io.sandstore.", ""))
        .toList();
  }

  private Path compile(String source) throws IOException {
    Path file = Files.writeString(work.resolve("Api.java"), source);
    return Javac.compile(List.of(file), List.of(work), work);
  }
}
