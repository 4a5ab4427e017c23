package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.MergePlan.Change;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The merge of a directory that is no repository, on a simulated cluster. */
class PathMergeTest {

  /**
   * The start, one side's change, the other's, and the merged tree or the conflicts with the ends
   * of their reasons. See {@link #change} and {@link #tree} for the notation.
   */
  private static final String FILE_RULES =
      """
      f=abc | f=xbc                |                  | f=xbc
      f=abc | f=xbc                | f=abc            | f=xbc
      f=abc | f=xbc                | f=xbc            | f=xbc
      f=abc | f!                   | f=abc            |
      f=abc | f!                   | f!               |
      f=abc | f=xbc                | f=aby            | f=xby
      f=abc | f=xbc                | f=ybc            | conflict f: the same lines
      f=abc | f=xbc                | f=ayc            | conflict f: the same lines
      f=a0c | f=x0c                | f=a0y            | conflict f: it is binary
      f=a0c | f=x0c                | f=x0c            | f=x0c
      f>a   | f! f>b               | f! f>c           | conflict f: the link targets differ
      f>a   | f! f>b               | f! f>b           | f>b
      f=abc | f=xbc                | f%755            | f=xbc f%755
      f=abc | f=xbc                | f@1              | f=xbc f@1
      f=abc | f=xbc                | f~7              | f=xbc f~7
      f=abc | f%744                | f%640            | f=abc f%740
      f=abc | f=xbc f%744          | f=aby f%4640     | f=xby f%740
      f=abc | f@1                  | f@2              | conflict f: extended attributes differ
      f=abc | f~7                  | f~8              | conflict f: extended attributes differ
      f=abc | f!                   | f=xbc            | conflict f: removed it
      f=abc | f!                   | f%755            | conflict f: removed it
      f=abc | f!                   | f@1              | conflict f: removed it
      f=abc | f!                   | f~7              | conflict f: removed it
      f=abc | f!                   | f%600            |
      f=abc | f! f>a               | f=xbc            | conflict f: the file types differ
      f=abc | f! f>a               | f=abc            | f>a
            | f=a                  | f=a              | f=a
            | f=a                  | f=               | f=a
            | f=a                  | f=b              | conflict f: with different contents
            | f=a                  | f=a f%755        | conflict f: only one made it executable
            | f^                   | f^               | f^
            | f^                   | f=               | conflict f: the file types differ
      f=abc | f! g=abc             | f=xbc            | conflict f: removed it
      f=abc | f=xbc .gitignore=f   | f=aby            | .gitignore=f f=xby
      """;

  private static final String DIRECTORY_RULES =
      """
      d/ d/f=a e/ e/f=b | d/f! d! e/f! e! | d/new/      | d/ d/new/
      d/ d/f=a          | d/f! d!         | d/g=b       | d/ d/g=b
      d/ d/f=a          | d/f! d!         | d%700       | d/ d%700
      d/ d/f=a          | d/f! d!         | d/f=b       | conflict d/f: removed it
      d/ d/f=a          | d%700           | d/f=b       | d/ d%700 d/f=b
      d/ d/f=a          | d%700           | d%750       | conflict d: extended attributes
                        | d/ d/f=a        | d/ d/g=b    | d/ d/f=a d/g=b
                        | d=a             | d/ d/f=b    | conflict d: a file
      d/ d/f=a          | d/f! d! d=a     | d/g=b       | conflict d: a file
      """;

  private SandstoreClient client;
  private Workspaces workspaces;
  private int clones;
  private String source;
  private String workspace;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    Simulated.cluster(
        (_, admin) -> {
          client = admin;
          workspaces = new Workspaces(client);
          action.run();
        });
  }

  /** Creates a source and its workspace, and changes both. */
  private void diverge(String base, String inWorkspace, String inSource) throws IOException {
    source = "/source" + ++clones;
    workspace = "/workspace" + clones;
    client.mkdir(source, 0755);
    change(source, base);
    workspaces.create(source, workspace, Optional.empty());
    change(workspace, inWorkspace);
    change(source, inSource);
  }

  /**
   * Applies steps: {@code f=abc} writes one line for each letter, where 0 is a zero byte; {@code
   * d/} creates a directory, {@code f>a} a link and {@code f^} a FIFO; {@code f!} removes; {@code
   * f%755}, {@code f~7} and {@code f@1} set the mode, the owner and an extended attribute.
   */
  private void change(String top, String steps) throws IOException {
    for (String step : steps.isEmpty() ? new String[0] : steps.split(" ", -1)) {
      String name = step.replaceFirst("([=>^!%~@].*|/)$", "");
      String path = top + "/" + name;
      String value = step.substring(name.length() + 1);
      switch (step.charAt(name.length())) {
        case '=' -> write(path, value.replaceAll("[^\n]", "$0\n").replace('0', '\0'));
        case '/' -> client.mkdir(path, 0755);
        case '>' -> client.symlink(value, path);
        case '^' -> client.makeNode(path, FileStat.Type.FIFO, 0644, 0);
        case '%' -> client.setattr(path, AttributeChange.NONE.withMode(Integer.parseInt(value, 8)));
        case '~' -> client.setattr(path, AttributeChange.NONE.withUid(Integer.parseInt(value)));
        case '@' -> client.xattrs(path).set("user.x", value.getBytes(ISO_8859_1));
        default -> {
          if (client.lstat(path).isDirectory()) {
            client.rmdir(path);
          } else {
            client.unlink(path);
          }
        }
      }
    }
  }

  private void write(String path, String text) throws IOException {
    new AtomicFile(client, path).write(text.getBytes(ISO_8859_1));
  }

  /** Returns the steps that create a tree. */
  private String tree(String top) throws IOException {
    List<String> steps = new ArrayList<>();
    describe(top, "", steps);
    return String.join(" ", steps);
  }

  private void describe(String top, String prefix, List<String> steps) throws IOException {
    for (DirectoryPage.Entry entry : client.readdir(top + "/" + prefix)) {
      String name = prefix + entry.name();
      String path = top + "/" + name;
      FileStat stat = entry.stat();
      steps.add(
          name
              + switch (stat.type()) {
                case DIRECTORY -> "/";
                case SYMLINK -> ">" + client.readlink(path);
                case FIFO -> "^";
                default ->
                    "="
                        + new String(client.readAll(path), ISO_8859_1)
                            .replace("\n", "")
                            .replace('\0', '0');
              });
      if (!stat.isSymlink() && stat.mode() != (stat.isDirectory() ? 0755 : 0644)) {
        steps.add(name + "%" + Integer.toOctalString(stat.mode()));
      }
      if (stat.uid() != client.stat(top).uid()) {
        steps.add(name + "~" + stat.uid());
      }
      if (client.lxattrs(path).list().contains("user.x")) {
        steps.add(name + "@" + new String(client.lxattrs(path).get("user.x"), ISO_8859_1));
      }
      if (stat.isDirectory()) {
        describe(top, name + "/", steps);
      }
    }
  }

  private MergePlan plan(Map<String, Resolution> resolutions) throws IOException {
    return workspaces.plan(workspace, MergeOptions.DEFAULT.withResolutions(resolutions));
  }

  private String merge(Map<String, Resolution> resolutions) throws IOException {
    workspaces.merge(plan(resolutions));
    return tree(source);
  }

  private String conflicts() throws IOException {
    return plan(Map.of()).conflicts().stream()
        .map(each -> each.path() + ": " + each.conflict().orElseThrow())
        .collect(Collectors.joining("\n"));
  }

  private static void assertFails(Errno errno, String message, Action action) {
    assertThatThrownBy(action::run)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno))
        .hasMessageContaining(message);
  }

  /** Checks each rule in both directions, and each conflict with each side as its resolution. */
  private void check(String rules) throws IOException {
    for (String rule : rules.lines().toList()) {
      String[] cells = rule.strip().split(" *\\| *", -1);
      for (int side = 1; side <= 2; side++) {
        diverge(cells[0], cells[side], cells[3 - side]);
        if (!cells[3].startsWith("conflict ")) {
          assertThat(conflicts()).as(rule).isEmpty();
          assertThat(merge(Map.of())).as(rule).isEqualTo(cells[3]);
          continue;
        }
        String[] conflict = cells[3].substring("conflict ".length()).split(": ", -1);
        assertThat(conflicts()).as(rule).matches(conflict[0] + ": .*" + conflict[1]);
        String before = tree(source);
        assertFails(Errno.ESTALE, conflict[0], () -> merge(Map.of()));
        assertThat(tree(source)).as(rule).isEqualTo(before);
        String chosen = tree(workspace);
        assertThat(stepsAt(conflict[0], merge(Map.of(conflict[0], Resolution.workspace()))))
            .as(rule)
            .isEqualTo(stepsAt(conflict[0], chosen));
        diverge(cells[0], cells[side], cells[3 - side]);
        assertThat(stepsAt(conflict[0], merge(Map.of(conflict[0], Resolution.source()))))
            .as(rule)
            .isEqualTo(stepsAt(conflict[0], before));
      }
    }
  }

  private static List<String> stepsAt(String path, String tree) {
    return List.of(tree.split(" ", -1)).stream()
        .filter(step -> step.matches(path + "(/|[=>^%~@].*)"))
        .toList();
  }

  @Test
  void filesFollowTheRules() throws Exception {
    run(() -> check(FILE_RULES));
  }

  @Test
  void directoriesFollowTheRules() throws Exception {
    run(() -> check(DIRECTORY_RULES));
  }

  @Test
  void conflictShowsMarkersAndAnEditKeepsTheMergedMode() throws Exception {
    run(
        () -> {
          diverge("f=a", "f=b f%755", "f=c");
          MergePlan plan = plan(Map.of());
          assertThat(
                  plan.read(plan.conflicts().getFirst(), MergePlan.Side.RESULT, 99).orElseThrow())
              .asString(ISO_8859_1)
              .isEqualTo("<<<<<<< source\nc\n=======\nb\n>>>>>>> workspace\n");
          assertThat(merge(Map.of("f", Resolution.edited(new byte[] {'d'}))))
              .isEqualTo("f=d f%755");
        });
  }

  @Test
  void lineEndingsAndBytesAreNotConverted() throws Exception {
    run(
        () -> {
          diverge("f=abc", "", "");
          write(workspace + "/f", "é\r\n\r\nb\nc\n");
          write(source + "/f", "a\nb\nno\rend");
          workspaces.merge(plan(Map.of()));
          assertThat(client.readAll(source + "/f"))
              .asString(ISO_8859_1)
              .isEqualTo("é\r\n\r\nb\nno\rend");
        });
  }

  @Test
  void resolutionWithoutAConflictOrAnEditOfADirectoryIsRejected() throws Exception {
    run(
        () -> {
          diverge("d/ f=abc", "d%700 f=xbc", "d%750 f=aby");
          for (String path : List.of("f", "missing")) {
            assertFails(
                Errno.EINVAL,
                "cannot resolve " + path + ": it has no conflict",
                () -> plan(Map.of(path, Resolution.workspace())));
          }
          assertFails(
              Errno.EINVAL, "directory", () -> plan(Map.of("d", Resolution.edited(new byte[0]))));
        });
  }

  @Test
  void fileAgainstDirectoryTakesOneSideAndRejectsBoth() throws Exception {
    run(
        () -> {
          diverge("d/ d/f=a", "d/f! d! d=x", "d/f=b d/g=c");
          assertThat(plan(Map.of()).conflicts()).map(Change::path).containsExactly("d", "d/f");
          assertFails(
              Errno.EINVAL,
              "d is resolved as a file",
              () -> plan(Map.of("d", Resolution.workspace(), "d/f", Resolution.source())));
          assertThat(merge(Map.of("d", Resolution.workspace()))).isEqualTo("d=x");

          diverge("d/ d/f=a", "d/f! d! d=x", "d/f=b d/g=c");
          assertThat(merge(Map.of("d", Resolution.source(), "d/f", Resolution.source())))
              .isEqualTo("d/ d/f=b d/g=c");
        });
  }

  @Test
  void withoutTheOriginalContentsOnlyEqualEditsMerge() throws Exception {
    run(
        () -> {
          diverge("f=abc", "", "");
          workspace = "/plain";
          workspaces.clone(source, workspace);
          change(workspace, "f=xbc");
          change(source, "f=aby");
          assertThat(conflicts()).endsWith("the workspace has not kept its original contents");
          change(workspace, "f=aby");
          assertThat(merge(Map.of())).isEqualTo("f=aby");
        });
  }

  @Test
  void filesAreMergedAndEditedUpToTheSizeLimit() throws Exception {
    run(
        () -> {
          int limit = LoadedContents.FILE_BYTES_MAX;
          String body = "x".repeat(limit - 3) + "\n";
          diverge("", "", "");
          write(source + "/f", body);
          workspace = "/large";
          workspaces.create(source, workspace, Optional.empty());
          write(workspace + "/f", "a\n" + body);
          write(source + "/f", body + "b\n");
          assertThat(conflicts()).isEmpty();
          write(workspace + "/f", "aa\n" + body);
          assertThat(conflicts()).endsWith("larger than 8 MiB");
          assertThat(plan(Map.of("f", Resolution.edited(new byte[limit]))).conflicts()).isEmpty();
          assertFails(
              Errno.EFBIG,
              "at most 8388608",
              () -> plan(Map.of("f", Resolution.edited(new byte[limit + 1]))));
        });
  }

  @Test
  void filesBeyondTheTotalSizeConflict() throws Exception {
    run(
        () -> {
          diverge("", "", "");
          // Sparse files are cheap to create and to read.
          for (String top : List.of(workspace, source)) {
            for (String name : List.of("/a", "/b", "/c", "/d", "/e")) {
              write(top + name, "x");
              client.truncate(top + name, LoadedContents.FILE_BYTES_MAX);
            }
          }
          write(source + "/e", "y");
          assertThat(conflicts()).matches("e: .* 64 MiB");
        });
  }

  @Test
  void repositoryIsRejectedWithTheCommandThatMergesIt() throws Exception {
    run(
        () -> {
          String nested = "r/ r/.git/ r/.git/HEAD=a";
          for (List<String> trees :
              List.of(
                  List.of(".git/ .git/HEAD=a", "f=a"),
                  List.of(".git=a", "f=a"),
                  List.of(nested, "r/f=a"),
                  List.of(nested, "r/.git/HEAD=b"),
                  List.of("", nested),
                  List.of("", ".GIT/ .GIT/config=a"))) {
            diverge(trees.getFirst(), trees.getLast(), "");
            String remedy = "sandstore workspace merge " + workspace;
            assertFails(Errno.EINVAL, remedy, () -> plan(Map.of()));
            assertFails(
                Errno.EINVAL, remedy, () -> workspaces.merge(workspace, source, Optional.empty()));
            assertThat(tree(source)).isEqualTo(trees.getFirst());
          }
          diverge(nested, "f=a", "r/g=b");
          assertThat(merge(Map.of())).isEqualTo("f=a " + nested + " r/g=b");
        });
  }
}
