package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores and promotions that create more entries than one command may. */
class LargeReplacementTest {
  private static final int LIMIT = 200;

  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void lowerTheLimit() {
    trees.state.tree.walkLimit = LIMIT;
    trees.ok(mkdir("/t"), mkdir("/home"));
  }

  private Outcome succeed(Command command) {
    Outcome outcome = trees.apply(command);
    assertThat(outcome.getFault().getMessage()).isEmpty();
    return outcome;
  }

  private Map<String, Inode> below(TestTrees in, String top) {
    Map<String, Inode> found = new TreeMap<>();
    in.state
        .tree
        .entries(in.inode(top).id())
        .forEach(
            (key, id) -> {
              if (!key.name().equals(Tree.SNAPSHOTS)) {
                found.put(top + "/" + key.name(), in.state.tree.inode(id));
              }
            });
    for (String path : List.copyOf(found.keySet())) {
      if (found.get(path).isDirectory()) {
        found.putAll(below(in, path));
      }
    }
    return found;
  }

  private List<String> describe(TestTrees in, String top, boolean directoryTimes) {
    List<String> lines = new ArrayList<>();
    below(in, top)
        .forEach(
            (path, inode) ->
                lines.add(
                    List.of(
                            path.substring(top.length()),
                            inode.mode(),
                            inode.uid(),
                            inode.gid(),
                            inode.size(),
                            inode.isDirectory() ? inode.links() : 0,
                            inode.isDirectory() && !directoryTimes ? 0 : inode.mtimeMs(),
                            in.state.xattrs.matching(inode.id(), (_, _) -> true).keySet())
                        .toString()));
    return lines;
  }

  @Test
  void aPartOfAVeryDeepTreeKeepsNoPaths() {
    trees.state.tree.walkLimit = 100_000;
    String name = "n".repeat(255);
    long directory = trees.inode("/t").id();
    for (int depth = 0; depth < 4000; depth++) { // Their paths would take 2 GB.
      directory =
          succeed(
                  TestTrees.command(
                      "mkdir { location { base: %d path: '%s' } mode: 0777 }", directory, name))
              .getAttributes()
              .getInode();
    }
    trees.ok(TestTrees.snapshot("/t", "s"), TestTrees.rename("/t/" + name, "/home/moved"));
    long directories = trees.state.tree.directories;
    Command.Builder part = TestTrees.restore("/t", "s").toBuilder();
    part.getRestoreSnapshotBuilder().setAfter("");
    assertThat(succeed(part.build()).getResumeAfter()).isEmpty();
    assertThat(trees.state.tree.directories).isEqualTo(directories + 4000);
  }

  private void empty(String top) {
    new TreeMap<>(below(trees, top))
        .descendingMap()
        .forEach((path, inode) -> trees.ok(inode.isDirectory() ? rmdir(path) : unlink(path)));
  }

  private static Command part(String after) {
    Command.Builder command = restore("/t", "s").toBuilder();
    command.getRestoreSnapshotBuilder().setAfter(after);
    return command.build();
  }

  /** Returns the number of parts. Each leaves correct link counts, since it may be the last. */
  private int restoreInParts() {
    int parts = 0;
    String after = "";
    do {
      after = succeed(part(after)).getResumeAfter();
      parts++;
      Map<String, Inode> all = below(trees, "/t");
      for (Inode directory : all.values().stream().filter(Inode::isDirectory).toList()) {
        assertThat(all.values())
            .filteredOn(each -> each.isDirectory() && each.parent() == directory.id())
            .hasSize(directory.links() - 2);
      }
    } while (!after.isEmpty());
    return parts;
  }

  @Test
  void emptiedTreeComesBackWithOwnersModesAndTimes() {
    RandomTrees.fill(trees, "/t", 3 * LIMIT, new Random(1));
    trees.ok(snapshot("/t", "s"));
    List<String> before = describe(trees, "/t", true);
    empty("/t");
    trees.state.advanceTime(
        Batch.newBuilder().setTimeMs(trees.namespace.dateMs() + 5000).setElapsedMs(5000).build());
    trees.fails(Errno.E2BIG, restore("/t", "s"));

    assertThat(restoreInParts()).isBetween(12, 14);
    assertThat(describe(trees, "/t", true)).isEqualTo(before);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void interruptedRestoreOfAChangedTreeCanStartAgain(int seed, @TempDir Path disk)
      throws IOException {
    Random random = new Random(seed);
    List<String> files = RandomTrees.fill(trees, "/t", 3 * LIMIT, random);
    trees.ok(put("/t/kept", "x"), snapshot("/t", "s"));
    List<String> before = describe(trees, "/t", false);
    long kept = trees.inode("/t/kept").id();
    change(files, random);
    succeed(part(succeed(part("")).getResumeAfter()));
    int interruptedAt = trees.log.size();

    restoreInParts();
    assertThat(describe(trees, "/t", false)).isEqualTo(before);
    assertThat(trees.inode("/t/kept").id()).isEqualTo(kept);
    if (seed == 1) {
      RandomTrees.assertSameOnDisk(trees, disk, interruptedAt);
    }
  }

  private void change(List<String> files, Random random) {
    for (String file : files) {
      switch (random.nextInt(6)) {
        case 0 -> trees.ok(unlink(file));
        case 1 -> trees.ok(rename(file, file + "moved"));
        case 2 -> trees.ok(put(file, "other"));
        case 3 -> trees.ok(unlink(file), mkdir(file), put(file + "/f", ""));
        case 4 -> trees.ok(set(file, "mode: 0600"));
        default -> {}
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5})
  void laterPartsKeepOnlyWhatAnotherClientWrote(int seed, @TempDir Path disk) throws IOException {
    Random random = new Random(seed);
    List<String> files = RandomTrees.fill(trees, "/t", 3 * LIMIT, random);
    List<String> before = describe(trees, "/t", false);
    trees.ok(snapshot("/t", "s"), mkdir("/t/zlinks"));
    for (int i = 0; i < files.size(); i += 3) {
      trees.ok(TestTrees.link(files.get(i), "/t/zlinks/" + i));
    }
    change(files, random);
    Command.Builder next = part("").toBuilder();
    next.getRestoreSnapshotBuilder().setSaveAs("undo");
    Outcome outcome = succeed(next.build());
    next.getRestoreSnapshotBuilder().clearSaveAs().setSavedIn(outcome.getAttributes().getInode());
    trees.ok(put("/t/zz", "new"));
    int restartAt = trees.log.size();

    List<String> kept = new ArrayList<>();
    while (!outcome.getResumeAfter().isEmpty()) {
      next.getRestoreSnapshotBuilder().setAfter(outcome.getResumeAfter());
      outcome = succeed(next.build());
      kept.addAll(outcome.getKeptList());
      trees.reap();
    }
    assertThat(kept).containsExactly("zz");
    trees.ok(unlink("/t/zz"));
    assertThat(describe(trees, "/t", false)).isEqualTo(before);
    if (seed == 1) {
      RandomTrees.assertSameOnDisk(trees, disk, restartAt);
    }
  }

  @Test
  void directoryReturnsWithItsQuota() {
    trees.ok(mkdir("/t/q"), quota("/t/q", 0, 1000));
    RandomTrees.fill(trees, "/t/q", 2 * LIMIT, new Random(1));
    trees.ok(snapshot("/t", "s"));
    long files = trees.usage("/t/q").files();
    empty("/t");
    trees.reap();
    restoreInParts();
    assertThat(trees.usage("/t/q").files()).isEqualTo(files);
  }

  @Test
  void cursorGivesNoAccessToAnUnreadableDirectory() {
    trees.ok(mkdir("/t/d"), put("/t/d/f", "secret"), set("/t/d", "mode: 0700"));
    trees.ok(snapshot("/t", "s"), unlink("/t/d/f"), set("/t/d", "mode: 0777"));
    trees.fails(Errno.EACCES, as(7, part("d/a")));
    trees.fails(Errno.EINVAL, part("../d"));
  }

  private void install(TestTrees in) {
    in.ok(mkdir("/t/web"), put("/t/web/old", "1"), mkdir("/t/same"), put("/t/same/f", "1"));
    in.ok(mkdir("/t/web/untouched"), put("/t/web/untouched/f", "1"));
    in.ok(set("/t", "uid: 7 gid: 7"), set("/t/web", "uid: 7 gid: 7"), quota("/t", 0, 10_000));
    in.ok(
        command("clone_tree { source { path: '/t' } target { path: '/home/w' } uid: 7 gid: 7 }"),
        put("/home/w/web/old", "22"));
    for (String directory : List.of("/home/w/web/modules", "/home/w/venv")) {
      in.ok(mkdir(directory));
      RandomTrees.fill(in, directory, LIMIT + 50, new Random(1));
    }
    in.ok(rename("/home/w/same", "/home/w/venv/moved"), snapshot("/t", "s"));
    below(in, "/home/w")
        .forEach(
            (path, inode) -> {
              if (inode.isDirectory() && inode.uid() != 7) {
                in.ok(set(path, "uid: 7"));
              }
            });
  }

  private static Command promotion(int uid, String options) {
    Command.Builder command = promote("/home/w", "/t", false).toBuilder();
    command.mergeFrom(command("promote_clone { %s }", options));
    return as(uid, command.build());
  }

  private long prepare(int uid, String options) {
    long root = succeed(promotion(uid, options + " prepare: true")).getValue();
    while (succeed(as(uid, command("continue_clone { root: %d }", root))).getValue() != 0) {
      assertThat(trees.state.tree.unnamed.records.get(root)).isNotNull();
    }
    return root;
  }

  @ParameterizedTest
  @CsvSource({"0, force: false", "0, force: true", "0, merge: true", "7, force: false"})
  void preparedPromotionEqualsOneCommand(int uid, String options, @TempDir Path disk)
      throws IOException {
    TestTrees unlimited = new TestTrees();
    unlimited.ok(mkdir("/t"), mkdir("/home"));
    install(unlimited);
    unlimited.ok(promotion(uid, options));
    install(trees);
    List<String> before = describe(trees, "/t", true);
    trees.fails(Errno.E2BIG, promotion(uid, options));

    long root = prepare(uid, options);
    int preparedAt = trees.log.size();
    long web = trees.state.tree.child(root, "web").orElseThrow().id();
    assertThat(trees.state.tree.entries(web)).as("only what is new is copied").hasSize(1);
    trees.ok(snapshot("/t", "meanwhile"));
    assertThat(describe(trees, "/t", true)).isEqualTo(before);
    trees.ok(promotion(uid, options + " prepared: " + root));
    trees.reap();
    unlimited.reap();

    assertThat(describe(trees, "/t", false)).isEqualTo(describe(unlimited, "/t", false));
    assertThat(describe(trees, "/t/.snapshots/meanwhile", true)).isEqualTo(before);
    assertThat(trees.usage("/t")).isEqualTo(unlimited.usage("/t"));
    assertThat(trees.state.tree.inodes.size()).isEqualTo(unlimited.state.tree.inodes.size());
    trees.ok(deleteSnapshot("/t", "meanwhile"));
    trees.reap();
    assertThat(trees.state.history.moments.all.size())
        .isEqualTo(unlimited.state.history.moments.all.size());
    if (uid != 0) {
      RandomTrees.assertSameOnDisk(trees, disk, preparedAt);
    }
  }

  @Test
  void preparedCopyServesOnlyItsCreatorAndTheUnchangedClone() {
    install(trees);
    long root = prepare(0, "");
    trees.fails(Errno.ESTALE, promotion(7, "prepared: " + root), promotion(0, "prepared: 1"));
    trees.ok(put("/home/w/venv/late", ""));
    trees.fails(Errno.ESTALE, promotion(0, "prepared: " + root));
    trees.fails(Errno.EINVAL, command("continue_clone { root: %d target { path: '/t/x' } }", root));
  }
}
