package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.Resolution;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares {@link ThreeWayMerge} with git on random edits and renames. {@code -Dmerge.seeds=N} runs
 * more, and {@code -Dmerge.first=N} replays a seed.
 */
@Tag("seeds")
class MergeAgainstGitTest {
  private static final int FIRST = Integer.getInteger("merge.first", 1);
  private static final int SEEDS = Integer.getInteger("merge.seeds", 20_000);
  private static final int BATCH = 1000;

  @TempDir Path scratch;

  @Test
  void resultsAndConflictsEqualThoseOfGit() throws Exception {
    List<String> problems = new ArrayList<>();
    List<String> otherTies = new ArrayList<>();
    int clean = 0;
    for (long first = FIRST; first < FIRST + SEEDS; first += BATCH) {
      for (GitMerges.Result git :
          GitMerges.of(first, Math.min(first + BATCH, FIRST + SEEDS), scratch)) {
        clean += git.clean() ? 1 : 0;
        compare(git.trees(), git)
            .ifPresent(
                problem ->
                    (isRepetitive(git.trees()) && !problem.contains(" loses ")
                            ? otherTies
                            : problems)
                        .add("seed " + git.trees().seed + ": " + problem));
      }
    }
    assertThat(String.join("\n", problems)).isEmpty();
    assertThat(otherTies).hasSizeLessThanOrEqualTo(SEEDS / 1000);
    if (SEEDS >= 100) {
      assertThat(clean).as("merges without a conflict").isBetween(SEEDS / 4, SEEDS * 3 / 4);
    }
  }

  /** Above 64 equal lines, JGit and git may choose different diffs of the same length. */
  private static boolean isRepetitive(RandomTrees trees) {
    return Stream.of(trees.base, trees.ours, trees.theirs)
        .flatMap(tree -> tree.values().stream())
        .flatMap(
            node ->
                node.text().lines().collect(groupingBy(line -> line, counting())).values().stream())
        .anyMatch(count -> count > 64);
  }

  private static Optional<String> compare(RandomTrees trees, GitMerges.Result git)
      throws IOException {
    MemoryMerge merge = new MemoryMerge(trees.base, trees.ours, trees.theirs);
    SplittableRandom random = new SplittableRandom(-trees.seed);
    trees.base.keySet().stream().filter(_ -> random.nextInt(4) == 0).forEach(merge.touched::add);
    MemoryMerge.Result result = merge.run();
    if (git.clean() != result.conflicts().isEmpty() && !gitDropsAChange(git, result)) {
      return Optional.of(
          "git has the conflicts " + git.conflicts() + ", and we have " + result.conflicts());
    }
    if (result.conflicts().isEmpty()) {
      Set<String> differing = new TreeSet<>(git.files().keySet());
      differing.addAll(result.files().keySet());
      differing.removeIf(
          path ->
              git.files().containsKey(path)
                  && git.files().get(path).equals(result.tree().get(path)));
      return differing.isEmpty() ? Optional.empty() : Optional.of("results differ in " + differing);
    }
    if (trees.seed % 2 == 1) {
      for (var conflict : result.conflicts().entrySet()) {
        String marked =
            git.files().get(conflict.getKey()).text().replaceAll("(source|workspace)\\d+", "$1");
        if (conflict.getValue().marked().stream()
            .anyMatch(bytes -> !new String(bytes, ISO_8859_1).equals(marked))) {
          return Optional.of("the markers differ");
        }
      }
    }
    Optional<String> lost = lostLines(merge, result, Resolution.ours(), trees.ours);
    return lost.isPresent() ? lost : lostLines(merge, result, Resolution.theirs(), trees.theirs);
  }

  /** Recognizes the two cases in docs/reference/merging.md that conflict only here. */
  private static boolean gitDropsAChange(GitMerges.Result git, MemoryMerge.Result result) {
    RandomTrees trees = git.trees();
    return result.conflicts().entrySet().stream()
        .anyMatch(
            conflict -> {
              String path = conflict.getKey();
              String reason = conflict.getValue().reason();
              return reason.endsWith("added this path too")
                  ? trees.ours.get(path).equals(trees.theirs.get(path))
                      && trees.ours.get(path).equals(git.files().get(path))
                  : reason.contains(" moved to ") && !git.files().containsKey(path);
            });
  }

  /** If one side wins every conflict, the result must have all lines that it has written. */
  private static Optional<String> lostLines(
      MemoryMerge merge, MemoryMerge.Result first, Resolution resolution, Map<String, Node> side)
      throws IOException {
    Map<String, Resolution> resolutions = new HashMap<>();
    first.conflicts().keySet().forEach(path -> resolutions.put(path, resolution));
    MemoryMerge.Result resolved = merge.run(resolutions);
    assertThat(resolved.conflicts()).isEmpty();
    Set<String> lost = lines(side);
    lost.removeAll(lines(merge.base));
    lost.removeAll(lines(resolved.tree()));
    return lost.isEmpty() ? Optional.empty() : Optional.of(resolution + " loses " + lost);
  }

  private static Set<String> lines(Map<String, Node> tree) {
    Set<String> lines = new TreeSet<>();
    tree.values().forEach(node -> node.text().lines().forEach(lines::add));
    return lines;
  }
}
