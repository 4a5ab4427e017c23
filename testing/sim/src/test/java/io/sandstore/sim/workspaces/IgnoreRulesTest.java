package io.sandstore.sim.workspaces;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.merge.IgnoreRules;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real git judges which files are ignored. */
@Tag("slow")
class IgnoreRulesTest {
  private static final List<String> NAMES = List.of("a", "b", "ab", "a.o", "b.o", "c d", "#e");
  private static final List<String> GLOBS =
      List.of("a", "b", "ab", "*", "**", "*.o", "a*", "?", "[ab]", "[!a]*", "c\\ d", "\\#e");

  @TempDir Path root;
  private final BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private GitMirror git;

  private void run(BatchCluster.Action action) throws Exception {
    cluster.run(
        () -> {
          git = new GitMirror(cluster.client, root);
          action.run();
        });
  }

  private List<String> ignoredFiles(IgnoreRules rules, String name) throws IOException {
    List<String> ignored = new ArrayList<>();
    for (Path file : git.paths(name)) {
      String path = root.resolve(name).relativize(file).toString();
      if (!Files.isDirectory(file, NOFOLLOW_LINKS)
          && !("/" + path + "/").contains("/.git/")
          && rules.isIgnored(path, false)) {
        ignored.add(path);
      }
    }
    return ignored;
  }

  private List<String> ignoredAfter(String script) throws Exception {
    git.sh("repo", script);
    git.upload("repo");
    return ignoredFiles(IgnoreRules.of(cluster.client, "/repo"), "repo");
  }

  private static String pick(Random random, List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private static String patterns(Random random) {
    StringBuilder text = new StringBuilder();
    for (int line = random.nextInt(5); line >= 0; line--) {
      text.append(pick(random, List.of("", "", "", "!", "!", "/", "!/", "#")));
      text.append(pick(random, GLOBS));
      for (int more = random.nextInt(5) - 2; more > 0; more--) {
        text.append("/").append(pick(random, GLOBS));
      }
      text.append(pick(random, List.of("\n", "\n", "/\n", " \n", "\r\n")));
    }
    return text.toString();
  }

  private static void fill(Random random, Path directory, int depth) throws IOException {
    Files.createDirectories(directory);
    if (random.nextInt(depth + 1) == 0) {
      Files.writeString(directory.resolve(".gitignore"), patterns(random));
    }
    for (String name : NAMES) {
      int kind = random.nextInt(4);
      if (kind == 0 && depth < 3) {
        fill(random, directory.resolve(name), depth + 1);
      } else if (kind == 1) {
        Files.createFile(directory.resolve(name));
      }
    }
  }

  @Test
  void randomPatternsIgnoreWhatGitIgnores() throws Exception {
    compareWithGit(6);
  }

  @Tag("long")
  @Tag("seeds")
  @Test
  void manyRandomPatternsIgnoreWhatGitIgnores() throws Exception {
    compareWithGit(400);
  }

  private void compareWithGit(int seeds) throws Exception {
    run(
        () -> {
          int ignored = 0;
          for (int seed = 0; seed < seeds; seed++) {
            Random random = new Random(seed * 7919L);
            String name = "r" + seed;
            fill(random, root.resolve(name), 0);
            git.sh(name, "git init -q; mkdir .git/info");
            Files.writeString(root.resolve(name + "/.git/info/exclude"), patterns(random));
            String listed = git.sh(name, "git ls-files --others --ignored --exclude-standard");
            String patterns = git.sh(name, "grep -r '' --include=.gitignore --include=exclude .");
            git.upload(name);
            assertThat(ignoredFiles(IgnoreRules.of(cluster.client, "/" + name), name))
                .as("seed %d:%n%s", seed, patterns)
                .containsExactlyInAnyOrderElementsOf(listed.lines().toList());
            ignored += (int) listed.lines().count();
          }
          assertThat(ignored).isPositive();
        });
  }

  @Test
  void trackedFilesAreNotIgnoredInAnyIndexFormat() throws Exception {
    run(
        () -> {
          for (String format : List.of("sha1", "sha256")) {
            git.sh(
                "repo",
                """
                rm -rf .git; git init -q --object-format=%s; mkdir -p out/deep
                printf '\\357\\273\\277out/\\n' >.gitignore; touch out/junk out/deep/intended
                commit out/deep/tracked; commit out/é
                """
                    .formatted(format));
            assertThat(ignoredAfter("git update-index --index-version 2"))
                .containsExactly("out/deep/intended", "out/junk");
            assertThat(ignoredAfter("git add -fN out/deep/intended")).containsExactly("out/junk");
            assertThat(ignoredAfter("git update-index --index-version 4"))
                .containsExactly("out/junk");
          }
          IgnoreRules rules = IgnoreRules.of(cluster.client, "/repo");
          assertThat(rules.isIgnored("out", true)).isFalse();
          assertThat(rules.topmostIgnored("out/new/deep/file", false)).contains("out/new");
        });
  }

  @Test
  void nothingIsIgnoredInDoubt() throws Exception {
    run(
        () -> {
          assertThat(ignoredAfter("echo junk >.gitignore; touch junk")).isEmpty();
          assertThat(ignoredAfter("git init -q; commit f; cp .git/index ..")).hasSize(1);
          assertThat(ignoredAfter("git update-index --split-index")).isEmpty();
          assertThat(ignoredAfter("head -c 70 ../index >.git/index")).isEmpty();
          assertThat(ignoredAfter("cp ../index .git; echo '*a*a*a*b' >>.gitignore")).hasSize(1);
          assertThat(ignoredAfter("echo '*a*a*a*a*b' >>.gitignore")).isEmpty();
          assertThat(ignoredAfter("printf 'junk\n![j/]unk' >.gitignore")).isEmpty();
          assertThat(ignoredAfter("printf 'junk\n![junk' >.gitignore")).hasSize(1);
          assertThat(ignoredAfter("(echo junk; seq 19999) >.gitignore")).hasSize(1);
          assertThat(ignoredAfter("echo more >>.gitignore")).isEmpty();
          assertThat(ignoredAfter("echo junk >rules; ln -sf rules .gitignore")).isEmpty();
          assertThat(ignoredAfter("rm .gitignore; mv rules .gitignore")).hasSize(1);
          assertThat(ignoredAfter("rm -rf .git; echo 'gitdir: /other' >.git")).isEmpty();
        });
  }

  @Test
  void submoduleHasItsOwnPatternsAndIndex() throws Exception {
    run(
        () -> {
          git.sh("lib", "git init -q; commit .gitignore '*.o'; commit tracked.o");
          assertThat(
                  ignoredAfter(
                      """
                      git init -q; git submodule -q add ../lib; commit .gitignore '*.log'
                      touch a.o a.log lib/b.o lib/b.log
                      """))
              .containsExactly("a.log", "lib/b.o");
        });
  }

  @Test
  void workspaceCannotHideWhatItsSourceTracks() throws Exception {
    run(
        () -> {
          git.sh(
              "repo",
              """
              git init -q; commit src/main; commit lib/util; commit top
              git init -q vendor/own; (cd vendor/own; commit inner)
              cp -a . ../ws; cd ../ws; touch src/new lib/new
              git rm -rq --cached src lib top; commit forced; printf 'src\\nvendor\\nforced\\n' >.gitignore
              mkdir .git/info; echo top >.git/info/exclude
              git init -q lib; echo '*' >lib/.gitignore; rm -rf vendor/own/.git
              """);
          git.upload("repo");
          git.upload("ws");
          IgnoreRules rules = IgnoreRules.of(cluster.client, "/ws", "/repo");
          assertThat(ignoredFiles(rules, "ws"))
              .containsExactly("lib/.gitignore", "lib/new", "src/new");
          assertThat(rules.isIgnored("vendor", true)).isFalse();
        });
  }

  @Test
  void thousandDirectoriesTakeFewRequests() throws Exception {
    run(
        () -> {
          ignoredAfter("git init -q; commit .gitignore modules; mkdir src");
          StepBatch batch = new StepBatch(cluster.client.parts());
          StepBatch.Target src = StepBatch.existing(cluster.client.stat("/repo/src").inode());
          for (int i = 0; i < 500; i++) {
            batch.mkdir(src, "" + i, 0755, StepBatch.orFail("src"));
          }
          batch.flush();
          List<String> paths =
              IntStream.range(0, 1000)
                  .mapToObj(i -> (i < 500 ? "src/" : "modules/") + i + "/file")
                  .toList();
          cluster.requests.clear();
          IgnoreRules rules = IgnoreRules.of(cluster.client, "/repo");
          rules.load(paths);
          for (String path : paths) {
            assertThat(rules.isIgnored(path, false)).isEqualTo(path.startsWith("modules"));
          }
          assertThat(cluster.requests)
              .filteredOn(kind -> kind != Header.BodyCase.HELLO)
              .hasSizeLessThanOrEqualTo(10);
        });
  }
}
