package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.Node.file;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.FileStat;
import io.sandstore.client.Resolution;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The rules that git cannot judge: resolutions, directories, attributes, reads and bounds. */
class ThreeWayMergeTest {
  private static final String TEXT = numbered("line", 20);
  private static final String FIRST = "first\n" + TEXT;
  private static final String LAST = TEXT + "last\n";
  private static final String BOTH = "first\n" + TEXT + "last\n";

  private static String numbered(String word, int lines) {
    return IntStream.range(0, lines).mapToObj(i -> word + i + "\n").collect(joining());
  }

  private static MemoryMerge oneFile(String base, String ours, String theirs) {
    return new MemoryMerge(
        Map.of("f", file(base)), Map.of("f", file(ours)), Map.of("f", file(theirs)));
  }

  private static String reason(MemoryMerge merge, String path) throws IOException {
    return merge.run().conflicts().get(path).reason();
  }

  private static void assertRejected(
      MemoryMerge merge, Map<String, Resolution> resolutions, Errno errno, String message) {
    assertThatThrownBy(() -> merge.run(resolutions))
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno))
        .hasMessageContaining(message);
  }

  @Test
  void conflictShowsMarkersAndTakesEachResolution() throws IOException {
    MemoryMerge merge = oneFile("a\n", "b\n", "c\n");
    merge.ours.put("f", file("b\n").withMode(0755));
    assertThat(merge.run().conflicts().get("f").marked().orElseThrow())
        .asString(UTF_8)
        .isEqualTo("<<<<<<< source\nc\n=======\nb\n>>>>>>> workspace\n");
    assertThat(merge.run(Map.of("f", Resolution.ours())).tree()).isEqualTo(merge.ours);
    assertThat(merge.run(Map.of("f", Resolution.theirs())).tree()).isEqualTo(merge.theirs);
    assertThat(merge.run(Map.of("f", Resolution.edited(new byte[] {'d'}))).tree())
        .isEqualTo(Map.of("f", file("d").withMode(0755)));
  }

  @Test
  void resolutionWithoutConflictIsRejected() {
    for (String path : List.of("f", "missing")) {
      assertRejected(
          oneFile(TEXT, FIRST, LAST),
          Map.of(path, Resolution.ours()),
          Errno.EINVAL,
          "cannot resolve " + path + ": it has no conflict");
    }
  }

  @Test
  void conflictInRenamedFileIsResolvedAtTheNewPath() throws IOException {
    MemoryMerge merge =
        new MemoryMerge(
            Map.of("old", file(TEXT)),
            Map.of("new", file(LAST)),
            Map.of("old", file(TEXT + "x\n")));
    assertThat(merge.run().conflicts()).containsOnlyKeys("new");
    MemoryMerge.Result result = merge.run(Map.of("new", Resolution.theirs()));
    assertThat(result.tree()).isEqualTo(Map.of("new", file(TEXT + "x\n")));
    assertThat(result.oldPaths()).isEqualTo(Map.of("new", "old"));
  }

  @Test
  void fileAgainstDirectoryTakesOneSideAndRejectsBoth() throws IOException {
    MemoryMerge merge =
        new MemoryMerge(
            Map.of("d/f", file(TEXT)),
            Map.of("d", file("file")),
            Map.of("d/f", file(LAST), "d/g", file("new")));
    assertThat(merge.run().conflicts()).containsOnlyKeys("d", "d/f");
    assertThat(merge.run(Map.of("d", Resolution.ours())).tree()).isEqualTo(merge.ours);
    assertThat(merge.run(Map.of("d", Resolution.theirs(), "d/f", Resolution.theirs())).files())
        .isEqualTo(merge.theirs);
    assertRejected(
        merge,
        Map.of("d", Resolution.ours(), "d/f", Resolution.theirs()),
        Errno.EINVAL,
        "d is resolved as a file");
  }

  @Test
  void fileAddedToRenamedDirectoryConflictsAndCanStay() throws IOException {
    MemoryMerge merge =
        new MemoryMerge(
            Map.of("old/f", file(TEXT)),
            Map.of("old/f", file(TEXT), "old/g", file("g")),
            Map.of("new/f", file(TEXT)));
    assertThat(reason(merge, "old/g"))
        .isEqualTo("the workspace added it to old, which the source moved to new");
    assertThat(merge.run(Map.of("old/g", Resolution.ours())).tree())
        .containsOnlyKeys("new", "new/f", "old", "old/g");
    assertThat(merge.run(Map.of("old/g", Resolution.theirs())).tree())
        .containsOnlyKeys("new", "new/f");
  }

  @Test
  void removedDirectoryStaysOnlyForWhatTheOtherSideAdded() throws IOException {
    MemoryMerge merge = new MemoryMerge(Map.of("a/f", file("1"), "b/f", file("2")));
    merge.theirs.clear();
    merge.ours.put("a/empty", Node.DIRECTORY);
    assertThat(merge.run().tree()).containsOnlyKeys("a", "a/empty");
  }

  @Test
  void differentModesOfOneDirectoryConflict() throws IOException {
    MemoryMerge merge = new MemoryMerge(Map.of("d", Node.DIRECTORY, "d/f", file("1")));
    merge.ours.put("d", Node.DIRECTORY.withMode(0700));
    merge.theirs.put("d", Node.DIRECTORY.withMode(0750));
    assertThat(merge.run().conflicts()).containsOnlyKeys("d");
    assertThat(merge.run(Map.of("d", Resolution.ours())).tree()).isEqualTo(merge.ours);
    assertRejected(merge, Map.of("d", Resolution.edited(new byte[0])), Errno.EINVAL, "directory");
  }

  @Test
  void modeBitsMergeSeparatelyAndCombinedTextIsNotSetuid() throws IOException {
    MemoryMerge merge = oneFile(TEXT, FIRST, LAST);
    merge.ours.put("f", file(FIRST).withMode(0744));
    merge.theirs.put("f", file(LAST).withMode(04640));
    assertThat(merge.run().tree()).isEqualTo(Map.of("f", file(BOTH).withMode(0740)));
  }

  @Test
  void changedExtendedAttributesSurviveAnEditAndConflictWithRemoval() throws IOException {
    MemoryMerge merge = oneFile(TEXT, TEXT, LAST);
    merge.attributes.put("f", Attributes.OURS);
    assertThat(merge.run().tree()).isEqualTo(merge.theirs);
    PathOutcome outcome = merge.outcomes.getFirst();
    assertThat(((Write) outcome.action()).like()).contains(outcome.versions().ours());

    merge.theirs.clear();
    assertThat(reason(merge, "f")).isEqualTo("the workspace changed it, and the source removed it");
    merge.theirs.put("f", file(TEXT));
    merge.attributes.put("f", Attributes.BOTH_DIFFERENTLY);
    assertThat(reason(merge, "f")).contains("extended attributes differ");
  }

  @Test
  void specialFilesMergeOnlyWithTheirOwnType() throws IOException {
    Node fifo = new Node(FileStat.Type.FIFO, 0644, "");
    MemoryMerge merge =
        new MemoryMerge(Map.of(), Map.of("a", fifo, "b", fifo), Map.of("a", fifo, "b", file("")));
    assertThat(merge.run().conflicts()).containsOnlyKeys("b");
    assertThat(merge.batches).isEmpty();
  }

  @Test
  void deepestAttributeFileOfTheSourceSelectsTheDriver() throws IOException {
    MemoryMerge merge = new MemoryMerge(Map.of("a/f", file("")));
    for (String path : List.of("a/f", "a/g", "b/f")) {
      merge.base.put(path, file(TEXT));
      merge.ours.put(path, file(FIRST));
      merge.theirs.put(path, file(LAST));
    }
    merge.theirs.put(".gitattributes", file("* binary\n"));
    merge.theirs.put("a/.gitattributes", file("/f merge\n"));
    merge.ours.put("b/.gitattributes", file("* merge\n"));
    assertThat(merge.run().conflicts()).containsOnlyKeys("a/g", "b/f");
  }

  @Test
  void withoutBaseDataOnlyEqualEditsMerge() throws IOException {
    MemoryMerge merge = oneFile(TEXT, FIRST, LAST);
    merge.baseHasData = false;
    assertThat(reason(merge, "f")).endsWith("the workspace has not kept its original contents");
    merge.ours.put("f", file(LAST));
    assertThat(merge.run().conflicts()).isEmpty();
  }

  @Test
  void changesToDifferentPathsReadNothing() throws IOException {
    MemoryMerge merge = new MemoryMerge(Map.of("a", file(TEXT), "b", file(TEXT), "c", file(TEXT)));
    merge.ours.putAll(Map.of("a", file(FIRST), "new", file(TEXT)));
    merge.theirs.put("b", file(LAST));
    merge.theirs.put("moved", merge.theirs.remove("c"));
    assertThat(merge.run().tree()).containsOnlyKeys("a", "b", "moved", "new");
    assertThat(merge.batches).isEmpty();
  }

  @Test
  void namingRenamesReadsOneBoundedBatch() throws IOException {
    MemoryMerge merge = new MemoryMerge(Map.of());
    for (int i = 0; i < Renames.NAMING_FILES_MAX; i++) {
      Node node = file(numbered("file" + i, 9));
      merge.base.put("old/" + i, node);
      merge.theirs.put("old/" + i, node);
      merge.ours.put("new/" + i, node);
    }
    MemoryMerge.Result result = merge.run();
    assertThat(result.files()).isEqualTo(merge.ours);
    assertThat(result.oldPaths())
        .hasSize(Renames.NAMING_FILES_MAX / 2)
        .containsEntry("new/0", "old/0");
    assertThat(merge.batches)
        .singleElement()
        .satisfies(batch -> assertThat(batch).hasSize(Renames.NAMING_FILES_MAX));
  }

  @Test
  void editFollowsItsFileWhenMoreFilesMoveThanAreRead() throws IOException {
    MemoryMerge merge = new MemoryMerge(Map.of());
    for (int i = 0; i <= LoadedContents.FILES_MAX; i++) {
      Node node = file(numbered("file" + i, 3));
      merge.base.put("old/" + i, node);
      merge.ours.put("old/" + i, node);
      merge.theirs.put("new/" + i, node);
    }
    Node edited = file(numbered("file9999", 4));
    merge.ours.put("old/9999", edited);
    assertThat(merge.run().tree()).containsEntry("new/9999", edited).doesNotContainKey("old");
    assertThat(merge.batches).hasSize(2);
    assertThat(merge.batches.stream().mapToInt(List::size).sum())
        .isEqualTo(LoadedContents.FILES_MAX);
  }

  @Test
  void filesAreMergedUpToTheSizeLimit() throws IOException {
    String body = "x".repeat(LoadedContents.FILE_BYTES_MAX - 3) + "\n";
    assertThat(oneFile(body, "a\n" + body, body + "b\n").run().conflicts()).isEmpty();
    MemoryMerge larger = oneFile(body, "aa\n" + body, body + "b\n");
    assertThat(reason(larger, "f")).endsWith("larger than 8 MiB");
    byte[] edited = new byte[LoadedContents.FILE_BYTES_MAX];
    assertThat(larger.run(Map.of("f", Resolution.edited(edited))).conflicts()).isEmpty();
    assertRejected(
        larger,
        Map.of("f", Resolution.edited(new byte[edited.length + 1])),
        Errno.EFBIG,
        "at most 8388608");
  }

  @Test
  void filesBeyondTheTotalSizeConflict() throws IOException {
    Node large = file("x".repeat(LoadedContents.FILE_BYTES_MAX));
    MemoryMerge merge = new MemoryMerge(Map.of());
    for (String path : List.of("a", "b", "c", "d", "e")) {
      merge.ours.put(path, large);
      merge.theirs.put(path, large);
    }
    MemoryMerge.Result result = merge.run();
    assertThat(result.conflicts()).containsOnlyKeys("e");
    assertThat(result.conflicts().get("e").reason()).endsWith("64 MiB");
  }

  @Test
  void filesAreMergedUpToTheLineLimit() throws IOException {
    String body = numbered("", TextMerge.LINES_MAX - 1);
    assertThat(oneFile(body, "a\n" + body, body + "b\n").run().conflicts()).isEmpty();
    assertThat(reason(oneFile(body, "a\na\n" + body, body + "b\n"), "f"))
        .endsWith("more than 250000 lines");
  }

  @Test
  void comparisonStopsAtItsWorkLimit() {
    byte[] base = numbered("", 1000).getBytes(UTF_8);
    byte[] spaced = numbered("x\n", 1000).getBytes(UTF_8);
    assertThat(new TextMerge(base, spaced, base, new WorkLimit(FileMerge.STEPS_MAX)).result(false))
        .isEqualTo(spaced);
    assertThatThrownBy(() -> new TextMerge(base, spaced, base, new WorkLimit(100_000)))
        .isInstanceOf(WorkLimit.Exceeded.class);
  }
}
