package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.MergePlan.Change;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.TreeDiff.Kind;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReviewPrinterTest {
  private static final Optional<FileStat> NONE = Optional.empty();
  private static final String ZERO_WIDTH = Character.toString(0x200b);

  private final FixedPlan plan = new FixedPlan();

  /** Prints as in the C locale. */
  private String review(boolean patches) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    ReviewPrinter.print(plan, new PrintStream(bytes, true, US_ASCII), patches);
    return bytes.toString(UTF_8);
  }

  private void addConflict(String path, String before, String marked, String reason) {
    plan.add(
        new Change(
            path,
            Kind.CHANGED,
            plan.file(before),
            plan.file(marked),
            Optional.empty(),
            List.of(),
            false,
            Optional.of(reason)));
  }

  @Test
  void ignoredFilesThatLandNameWhatTheyReplaceOrDelete() throws IOException {
    var paths =
        Map.of(
            "build/old",
            TreeDiff.Kind.REMOVED,
            "build/new",
            TreeDiff.Kind.ADDED,
            "build/out",
            TreeDiff.Kind.CHANGED);
    plan.ignored.add(new MergePlan.Ignored("build", 3, true, "ignored by git", paths));
    assertThat(review(false)).contains("(ignored by git)\n    M build/out\n    D build/old\n\n");
  }

  @Test
  void conflictsAndSourcesComeFirstAndTheVersionLast() throws IOException {
    plan.add("Cargo.lock", plan.file("1\n"), plan.file("2\n"));
    plan.add("größe.py", NONE, plan.file("new\n"));
    plan.rename("auth.py", "vendor/auth.py", plan.file("same\n"), plan.file("same\n"));
    addConflict("z.py", "x\n", "<<<<<<< w\ny\n=======\nx\n>>>>>>> s\n", "both changed it");
    plan.ignored.add(new MergePlan.Ignored(".venv", 20_000, false, "ignored by git"));
    plan.ignored.add(new MergePlan.Ignored("", 1, true, "as requested"));
    plan.branches.add(new MergePlan.Branch("", "workspace/work", "abc", 3, List.of("Fix it")));
    plan.notes.add(".git/hooks does not land");
    assertThat(review(true))
        .isEqualTo(
            """
            /work into /repo: 3 changes, 1 conflict

            Conflicts
            C z.py
                conflict: both changed it
            @@ -1,1 +1,5 @@
            +<<<<<<< w
            +y
            +=======
             x
            +>>>>>>> s

            Changes
            A größe.py
            @@ -0,0 +1,1 @@
            +new
            R vendor/auth.py
                renamed from auth.py

            Lock files and generated files
            M Cargo.lock
            @@ -1,1 +1,1 @@
            -1
            +2

            Ignored files
              .venv/: 20000 changed paths, will not land (ignored by git)
              ./: 1 changed path, will land (as requested)

            Branches
              workspace/work at abc: 3 new commits
                Fix it
                and 2 older commits

            Notes
              .git/hooks does not land
              the changes are those of the result; a single commit may have other files

            version 0123456789abcdef0123456789abcdef
            """);
  }

  @Test
  void modesTypesTargetsAndAttributesAreShownEvenWithoutPatches() throws IOException {
    plan.add("run.sh", NONE, plan.file(0755, "id\n"));
    plan.add("config", plan.file("a\n"), plan.entry(FileStat.Type.SYMLINK, 0777, "/etc/shadow\n"));
    plan.add("drop", NONE, plan.entry(FileStat.Type.DIRECTORY, 0777, ""));
    plan.add("pipe", NONE, plan.entry(FileStat.Type.FIFO, 0600, ""));
    plan.add(
        new Change(
            "tool",
            Kind.ATTRIBUTES,
            plan.file("a\n"),
            plan.file(04755, "a\n"),
            Optional.empty(),
            List.of("mode", "xattr:user.a"),
            true,
            Optional.empty()));
    assertThat(review(false))
        .contains(
            """
            A run.sh
                new file with mode 755 (executable)
            M config
                file with mode 644 -> symlink
                new link to /etc/shadow<U+000A>
            A drop/
                new directory with mode 777 (writable by all)
            A pipe
                new fifo with mode 600
            P tool
                mode 644 -> 4755 (executable, setuid)
                attributes: xattr:user.a
                merged with the edits in the source
            """);
  }

  @Test
  void noTextOfTheAgentIsInvisibleOrStartsALine() throws IOException {
    String text = "a" + ZERO_WIDTH + "\nversion 0";
    addConflict(text, "", "", text);
    plan.rename(text, "b", plan.file("b"), plan.file("b"));
    plan.ignored.add(new MergePlan.Ignored(text, 1, false, text));
    plan.branches.add(new MergePlan.Branch(text, text, "abc", 1, List.of(text)));
    plan.notes.add(text);
    String review = review(true);
    assertThat(review).doesNotContain(ZERO_WIDTH).containsOnlyOnce("\nversion ");
    assertThat(review.split("a<U\\+200B><U\\+000A>version 0", -1)).hasSize(10);

    JsonNode json = new ObjectMapper().valueToTree(ReviewPrinter.json(plan));
    assertThat(json.at("/changes/0/path").asText()).isEqualTo(text);
    for (String field :
        List.of("/changes/0/shown", "/changes/0/conflict", "/branches/0/subjects/0", "/notes/0")) {
      assertThat(json.at(field).asText()).isEqualTo("a<U+200B><U+000A>version 0");
    }
  }

  @Test
  void strayBytesAndPaddingDoNotMakeATextBinary() throws IOException {
    plan.add("latin", NONE, plan.file("# café\nsteal()\n"));
    plan.add("nul", NONE, plan.file("// \0\nsteal()\n"));
    plan.add("script", NONE, plan.file("#!/bin/sh\nsteal\n" + "\0".repeat(100)));
    plan.add("padded", plan.file("ok()\n"), plan.file("steal()\n" + "\0".repeat(100)));
    plan.add("image", NONE, plan.file("PNG\0\0ÿþ"));
    assertThat(review(true))
        .contains("+# caf<0xE9>\n+steal()\n", "+// <U+0000>\n+steal()\n", "+steal\n")
        .contains("-ok()\n+steal()\n")
        .containsOnlyOnce("binary")
        .contains("binary file, 7 bytes; to see it: sandstore cat /work/image | cat -v\n");
  }

  @Test
  void carriageReturnsAreShownUnlessAllLinesEndWithThem() throws IOException {
    plan.add("converted", plan.file("a\n"), plan.file("a\r\n"));
    plan.add("windows", plan.file("a\r\n"), plan.file("b\rc\r\nd\r"));
    assertThat(review(true))
        .contains("-a\n+a<U+000D>\n")
        .contains("all lines end with CRLF\n@@ -1,1 +1,2 @@\n-a\n+b<U+000D>c\n+d<U+000D>\n\\ No");
  }

  @Test
  void fileAboveTheLimitIsNamedWithItsSizeAndACommand() throws IOException {
    String largest = "x".repeat(FilePatch.FILE_BYTES_MAX);
    plan.add("fits", NONE, plan.file(largest));
    plan.add("big $(x)", plan.file("a"), plan.file(largest + "x"));
    plan.add(
        new Change(
            "both",
            Kind.ADDED,
            NONE,
            plan.file(largest + "x"),
            Optional.empty(),
            List.of(),
            true,
            Optional.empty()));
    assertThat(review(true).replace(largest, "LARGEST"))
        .contains("to see it: sandstore workspace review /work --show=both | cat -v")
        .contains("+LARGEST\n")
        .contains(
            "not shown: larger than 1 MiB, 1 -> 1,048,577 bytes; to see it: diff -au"
                + " <(sandstore cat '/repo/big $(x)') <(sandstore cat '/work/big $(x)') | cat -v");
  }

  @Test
  void contentsAreReadInBatchesAndOnlyForPatches() throws IOException {
    for (int i = 0; i < 513; i++) {
      plan.add("f" + i, plan.file("old\n"), plan.file("new\n"));
    }
    assertThat(review(false)).doesNotContain("+new");
    assertThat(plan.reads).isZero();
    assertThat(review(true).lines().filter("+new"::equals)).hasSize(513);
    assertThat(plan.reads).isEqualTo(2 * 3);
  }

  @Test
  void batchHoldsAtMost16MiB() throws IOException {
    Optional<FileStat> large = plan.file("\0".repeat(FilePatch.FILE_BYTES_MAX));
    for (int i = 0; i < 17; i++) {
      plan.add("f" + i, NONE, large);
    }
    assertThat(review(true).lines().filter(line -> line.contains("binary"))).hasSize(17);
    assertThat(plan.reads).isEqualTo(2);
  }
}
