package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.client.FileStat.Type;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;

/** Lets the real git merge the trees of many seeds, with five processes for all of them. */
final class GitMerges {

  /** The merged files, in which git has marked any conflicts. */
  record Result(
      RandomTrees trees, boolean clean, SortedMap<String, Node> files, Set<String> conflicts) {}

  private final Path directory;
  private final Map<String, String> objects = new HashMap<>();

  private GitMerges(Path directory) {
    this.directory = directory;
  }

  /** Merges each workspace into its source. Skips the test if git is older than 2.39. */
  static List<Result> of(long firstSeed, long endSeed, Path scratch) throws Exception {
    List<RandomTrees> seeds =
        LongStream.range(firstSeed, endSeed).mapToObj(RandomTrees::new).toList();
    return new GitMerges(Files.createTempDirectory(scratch, "git")).merge(seeds);
  }

  private List<Result> merge(List<RandomTrees> seeds) throws Exception {
    String[] version = git("", "version").split("[ .]", -1);
    assumeTrue(
        Integer.parseInt(version[2]) * 1000 + Integer.parseInt(version[3]) >= 2039,
        "merge-tree --stdin needs git 2.39");
    git("", "init", "--quiet", "--bare", "--template=", ".");
    Files.writeString(
        Files.createDirectory(directory.resolve("info")).resolve("attributes"),
        RandomTrees.ATTRIBUTES);
    StringBuilder commits = new StringBuilder();
    for (RandomTrees trees : seeds) {
      commit(commits, "base", "mark :1\n", "", trees.base);
      commit(commits, "source" + trees.seed, "", "from :1\n", trees.theirs);
      commit(commits, "workspace" + trees.seed, "", "from :1\n", trees.ours);
    }
    git(commits.toString(), "fast-import", "--quiet");
    Map<RandomTrees, Iterator<String>> outputs = new LinkedHashMap<>();
    mergeAll(seeds, outputs);
    readObjects();
    List<Result> results = new ArrayList<>();
    outputs.forEach(
        (trees, fields) -> {
          Result result =
              new Result(trees, fields.next().equals("1"), new TreeMap<>(), new TreeSet<>());
          readTree(fields.next(), "", result.files);
          fields.forEachRemaining(result.conflicts::add);
          results.add(result);
        });
    return results;
  }

  /** Some combinations of directory renames fail an assertion in git. Bisection skips them. */
  private void mergeAll(List<RandomTrees> seeds, Map<RandomTrees, Iterator<String>> outputs)
      throws Exception {
    StringBuilder pairs = new StringBuilder();
    seeds.forEach(trees -> pairs.append("source" + trees.seed + " workspace" + trees.seed + "\n"));
    if (run(pairs.toString(), "merge-tree", "--stdin", "--name-only", "--no-messages") == 0) {
      String[] merges = output().split("\0\0", -1);
      for (int i = 0; i < seeds.size(); i++) {
        outputs.put(seeds.get(i), List.of(merges[i].split("\0", -1)).iterator());
      }
    } else if (seeds.size() > 1) {
      mergeAll(seeds.subList(0, seeds.size() / 2), outputs);
      mergeAll(seeds.subList(seeds.size() / 2, seeds.size()), outputs);
    } else {
      assertThat(directory.resolve("stderr")).content().containsAnyOf("Assertion", "BUG:");
    }
  }

  private static void commit(
      StringBuilder out, String branch, String mark, String parent, Map<String, Node> files) {
    out.append("reset refs/heads/" + branch + "\ncommit refs/heads/" + branch + "\n" + mark);
    out.append("committer Test <test@example.com> 0 +0000\n");
    out.append("data " + branch.length() + "\n" + branch + "\n" + parent + "deleteall\n");
    files.forEach(
        (path, node) -> {
          int mode = node.type() == Type.SYMLINK ? 0120000 : 0100000 | node.mode();
          out.append("M " + Integer.toOctalString(mode) + " inline " + path + "\n");
          out.append("data " + node.text().length() + "\n" + node.text() + "\n");
        });
  }

  private void readObjects() throws Exception {
    String all = git("", "cat-file", "--batch", "--batch-all-objects", "--unordered", "--buffer");
    int at = 0;
    while (at < all.length()) {
      int start = all.indexOf('\n', at) + 1;
      String[] header = all.substring(at, start - 1).split(" ", -1);
      int end = start + Integer.parseInt(header[2]);
      objects.put(header[0], all.substring(start, end));
      at = end + 1;
    }
  }

  private void readTree(String id, String prefix, Map<String, Node> files) {
    String tree = objects.getOrDefault(id, "");
    int at = 0;
    while (at < tree.length()) {
      int space = tree.indexOf(' ', at);
      int zero = tree.indexOf('\0', space);
      int mode = Integer.parseInt(tree.substring(at, space), 8);
      String path = prefix + tree.substring(space + 1, zero);
      at = zero + 1 + id.length() / 2;
      String child = HexFormat.of().formatHex(tree.substring(zero + 1, at).getBytes(ISO_8859_1));
      switch (mode) {
        case 040000 -> readTree(child, path + "/", files);
        case 0120000 -> files.put(path, Node.link(objects.get(child)));
        default -> files.put(path, Node.file(objects.get(child)).withMode(mode & 0777));
      }
    }
  }

  private String git(String input, String... arguments) throws Exception {
    assertThat(run(input, arguments)).as(Files.readString(directory.resolve("stderr"))).isZero();
    return output();
  }

  private String output() throws IOException {
    return Files.readString(directory.resolve("stdout"), ISO_8859_1);
  }

  private int run(String input, String... arguments) throws Exception {
    Path in = Files.writeString(directory.resolve("stdin"), input, ISO_8859_1);
    Path out = directory.resolve("stdout");
    Path errors = directory.resolve("stderr");
    ProcessBuilder builder = new ProcessBuilder("git").directory(directory.toFile());
    builder.command().addAll(List.of(arguments));
    builder.environment().keySet().removeIf(name -> name.startsWith("GIT_"));
    builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
    builder.environment().put("GIT_CONFIG_NOSYSTEM", "1");
    builder.environment().put("GIT_DIR", directory.toString());
    Process process =
        builder
            .redirectInput(in.toFile())
            .redirectOutput(out.toFile())
            .redirectError(errors.toFile())
            .start();
    try {
      assertThat(process.waitFor(5, TimeUnit.MINUTES)).as("git has exited").isTrue();
    } finally {
      process.destroyForcibly();
    }
    return process.exitValue();
  }
}
