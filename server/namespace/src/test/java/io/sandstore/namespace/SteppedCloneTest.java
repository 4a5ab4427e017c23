package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.query;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Clones that take several commands, compared with those that take one. */
class SteppedCloneTest {
  private static final int STEP = 1000;

  private final TestTrees trees = new TestTrees();
  private final NamespaceState state = trees.state;
  private UnaryOperator<Command> caller = UnaryOperator.identity();

  @BeforeEach
  void createDirectories() {
    trees.ok(mkdir("/src"), mkdir("/home"));
  }

  private void fill(int files) {
    for (int i = 0; i < files; i++) {
      trees.ok(put("/src/" + i, ""));
    }
  }

  private static Command inSteps(String source, String target) {
    Command.Builder command = cloneOf(source, target).toBuilder();
    command.getCloneTreeBuilder().setInSteps(true);
    return command.build();
  }

  private Outcome apply(Command command) {
    Outcome outcome = trees.apply(caller.apply(command));
    assertThat(outcome.getFault().getMessage()).isEmpty();
    return outcome;
  }

  private long start(String source) {
    long root = apply(inSteps(source, "/home/w")).getValue();
    assertThat(root).isPositive();
    return root;
  }

  private static Command step(long root) {
    return command("continue_clone { root: %d }", root);
  }

  private static Command finish(long root) {
    return command("continue_clone { root: %d target { path: '/home/w' } }", root);
  }

  /** Returns the error of the last step. */
  private Errno copy(long root) {
    Outcome outcome;
    do {
      outcome = trees.apply(caller.apply(step(root)));
    } while (outcome.getValue() == 1);
    return outcome.getFault().getErrno();
  }

  private void complete(long root) {
    assertThat(copy(root)).isEqualTo(Errno.OK);
    apply(finish(root));
  }

  private void fillDirectories() {
    for (int directory = 0; directory < 30; directory++) {
      trees.ok(mkdir("/src/" + directory));
      for (int file = 0; file < 40; file++) {
        trees.ok(put("/src/" + directory + "/" + file, "x"));
      }
    }
  }

  private List<String> contentDifferences(String before, String now) {
    return trees.diff(before, now).stream()
        .filter(each -> each.getCompareBytes() || each.getKind() != PathDifference.Kind.ATTRIBUTES)
        .map(PathDifference::getPath)
        .toList();
  }

  @Test
  void diffSkipsWhatNeitherSideHasChanged() {
    fillDirectories();
    complete(start("/src"));
    trees.ok(put("/home/w/3/3", "ours"), unlink("/src/20/1"));
    Answer page =
        trees.namespace.ask(
            TestTrees.query("diff_trees { before { path: '/src' } now { path: '/home/w' } }"));
    assertThat(page.getMore()).isFalse();
    assertThat(page.getDifferencesList())
        .map(PathDifference::getPath)
        .containsExactly("20/1", "3/3");
  }

  @Test
  void diffAgreesWithThatOfTwoUnrelatedCopies() {
    fillDirectories();
    complete(start("/src"));
    Random random = new Random(1);
    for (int round = 0; round < 30; round++) {
      String top = random.nextBoolean() ? "/src/" : "/home/w/";
      String one = top + random.nextInt(8);
      String other = top + random.nextInt(8);
      String file = "/" + random.nextInt(3);
      switch (round % 4) {
        case 0 -> trees.apply(put(one + file, "changed" + round));
        case 1 -> trees.apply(TestTrees.rename(one + file, other + "/" + random.nextInt(3)));
        case 2 -> trees.apply(TestTrees.link(one + file, other + "/link"));
        default ->
            trees.ok(
                TestTrees.rename(one, top + "aside"),
                one.equals(other) ? mkdir("/unused" + round) : TestTrees.rename(other, one),
                TestTrees.rename(top + "aside", other));
      }
      trees.ok(cloneOf("/src", "/a" + round), cloneOf("/home/w", "/b" + round));
      assertThat(contentDifferences("/src", "/home/w"))
          .isEqualTo(contentDifferences("/a" + round, "/b" + round));
    }
    assertThat(contentDifferences("/src", "/home/w")).isNotEmpty();
  }

  @Test
  void theVersionOfALargeCloneFollowsEveryChange() {
    fillDirectories();
    trees.ok(mkdir("/outside"), put("/outside/f", "x"));
    complete(start("/src"));
    state.tree.walkLimit = 100;
    Query query = TestTrees.query("describe_tree { directory { path: '/home/w' } version: true }");
    List<ByteString> versions = new ArrayList<>(List.of(trees.namespace.ask(query).getValue()));
    for (Command change :
        List.of(
            put("/home/w/1/1", "ours"),
            unlink("/home/w/2/2"),
            unlink("/home/w/2/3"),
            TestTrees.rename("/outside", "/home/w/inside"),
            TestTrees.set("/home/w/inside/f", "mode: 0600"),
            TestTrees.rename("/home/w/3", "/home/w/moved"))) {
      trees.ok(change);
      versions.add(trees.namespace.ask(query).getValue());
    }
    assertThat(versions).doesNotHaveDuplicates().doesNotContain(ByteString.EMPTY);

    Command.Builder promotion = TestTrees.promote("/home/w", "/src", false).toBuilder();
    promotion.getPromoteCloneBuilder().setVersion(versions.getFirst());
    trees.fails(Errno.ESTALE, promotion.build());
    promotion.getPromoteCloneBuilder().setVersion(versions.getLast());
    trees.ok(promotion.build());
    assertThat(trees.inode("/src/1/1").size()).isEqualTo(4);
  }

  @Test
  void aRestoreIsChargedForWhatItMayDelete() {
    fillDirectories();
    trees.ok(TestTrees.snapshot("/src", "s"));
    Command restore = TestTrees.restore("/src", "s");
    assertThat(trees.namespace.admission().affectedBytes(restore)).isZero();
    trees.ok(put("/src/1/1", "changed"));
    long ofOneFile = trees.namespace.admission().affectedBytes(restore);
    assertThat(ofOneFile).isBetween(1L, 1000L);
    trees.ok(TestTrees.rename("/src/2", "/src/moved"));
    assertThat(trees.namespace.admission().affectedBytes(restore) - ofOneFile)
        .isBetween(40 * 128L, 50 * 128L);
  }

  private List<Long> sizes() {
    trees.reap();
    return List.of(
        state.tree.inodes.size(),
        state.tree.directories,
        state.tree.dentries.size(),
        state.extents.runs.size(),
        state.tree.unnamed.records.size(),
        state.tree.unnamed.copiedFiles.size(),
        state.history.moments.all.size());
  }

  /** Describes all but the inode numbers and ctimes. A hard link shows as its first path. */
  private List<String> describe(String top) {
    List<String> lines = new ArrayList<>();
    describe(trees.inode(top), "", new HashMap<>(), lines);
    TreeRecord record =
        trees.namespace.ask(query("describe_tree { directory { path: '%s' } }", top)).getTrees(0);
    lines.add(
        List.of(
                record.getSource(),
                record.getSourcePath(),
                HexFormat.of().formatHex(record.getSourceVersion().toByteArray()),
                record.getBytes(),
                record.getFiles(),
                record.getCreator(),
                record.getReowned(),
                state.copies.get(record.getRoot()).getBindingsCount())
            .toString());
    return lines;
  }

  private void describe(Inode inode, String path, Map<Long, String> paths, List<String> lines) {
    paths.putIfAbsent(inode.id(), path);
    lines.add(
        List.of(
                path,
                paths.get(inode.id()),
                inode.type(),
                inode.bits(),
                inode.uid(),
                inode.gid(),
                inode.links(),
                inode.size(),
                inode.mtimeMs(),
                inode.target(),
                state.linked.of(inode.id()).values().stream().sorted().toList(),
                state.xattrs.matching(inode.id(), (_, _) -> true).entrySet().stream()
                    .map(each -> each.getKey() + each.getValue().toStringUtf8())
                    .toList(),
                TestTrees.layout(state, inode.id()))
            .toString());
    state
        .tree
        .entries(inode.id())
        .forEach(
            (key, id) -> describe(state.tree.inode(id), path + "/" + key.name(), paths, lines));
  }

  /** The seed's bits choose a user or root, and a directory or its snapshot. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3})
  void randomTreeThatKeepsChangingEqualsTheSingleCommandClone(int seed, @TempDir Path directory)
      throws IOException {
    Random random = new Random(seed);
    List<String> files = RandomTrees.fill(trees, "/src", 2 * STEP, random);
    trees.ok(
        link(files.getFirst(), "/outside"),
        xattr("/src", "user.top", "x"),
        xattr("/src", "system.posix_acl_default", "x"),
        mkdir("/src/q"),
        quota("/src/q", 0, 9),
        quota("/home", 0, 100 * STEP),
        snapshot("/src", "s"));
    caller = seed % 2 == 0 ? caller : command -> as(7, command);
    String source = seed / 2 % 2 == 0 ? "/src" : "/src/.snapshots/s";
    apply(cloneOf(source, "/home/single"));

    long root = start(source);
    int restartAt = 0;
    for (boolean more = true; more; ) {
      long steppedMs = trees.namespace.ageMs();
      for (int i = 0; i < 30; i++) {
        String file = files.remove(random.nextInt(files.size()));
        trees.ok(
            command("write { inode: %d inline_data: 'new' }", trees.inode(file).id()),
            i % 2 == 0 ? unlink(file) : rename(file, "/src/moved" + files.size()),
            put(file + "+", "added"));
      }
      trees.ok(command("reap_orphans { unused_since_ms: %d }", steppedMs));
      long before = state.tree.dentries.size() + state.extents.runs.size();
      more = apply(step(root)).getValue() == 1;
      assertThat(state.tree.dentries.size() + state.extents.runs.size() - before)
          .isLessThanOrEqualTo(400 + 1);
      assertThat(state.tree.child(trees.inode("/home").id(), "w")).isEmpty();
      RandomTrees.restart(trees);
      restartAt = restartAt == 0 ? trees.log.size() : restartAt;
    }
    apply(finish(root));

    assertThat(describe("/home/w")).isEqualTo(describe("/home/single"));
    assertThat(state.tree.unnamed.copiedFiles.live).isEmpty();
    RandomTrees.assertSameOnDisk(trees, directory, restartAt);
  }

  @Test
  void longRunsOfAddedAndRemovedNamesDoNotChangeTheCopy() {
    fill(STEP + 1);
    apply(cloneOf("/src", "/home/single"));
    long root = start("/src");
    for (int i = 0; i < STEP / 2; i++) {
      trees.ok(put("/src/1-" + i, ""), unlink("/src/" + (STEP / 2 + i)));
    }
    complete(root);
    assertThat(describe("/home/w")).isEqualTo(describe("/home/single"));
  }

  @Test
  void cloneOfADeletedSnapshotIsPromoted() {
    fill(STEP + 1);
    trees.ok(snapshot("/src", "s"));
    assertThat(apply(inSteps("/src/.snapshots", "/home/all")).hasAttributes()).isTrue();
    complete(start("/src/.snapshots/s"));
    trees.ok(deleteSnapshot("/src", "s"), promote("/home/w", "/src", false));
  }

  @Test
  void removingTheSourceSavesNoRowsForItsClone() {
    fill(STEP + 1);
    trees.ok(cloneOf("/src", "/other"));
    complete(start("/other"));
    trees.ok(discard("/other"));
    trees.reap();
    assertThat(state.history.saved.rows.size()).isZero();
  }

  @Test
  void unfinishedClonesOfAUserAreLimited() {
    fill(STEP + 1);
    caller = command -> as(7, command);
    for (int i = 0; i < 64; i++) {
      start("/src");
    }
    trees.fails(Errno.EMLINK, as(7, inSteps("/src", "/home/w")));
    trees.ok(as(8, inSteps("/src", "/home/w")));
  }

  @Test
  void onlyATreeAboveTheThresholdTakesSteps() {
    fill(STEP);
    assertThat(apply(inSteps("/src", "/home/small")).hasAttributes()).isTrue();
    trees.ok(put("/src/more", ""));
    assertThat(apply(cloneOf("/src", "/home/old-client")).hasAttributes()).isTrue();
    start("/src");
  }

  @Test
  void olderFeatureLevelIgnoresTheRequestForSteps() {
    TestTrees old = new TestTrees(FeatureLevel.RELEASE_0_3);
    old.ok(mkdir("/src"));
    RandomTrees.fill(old, "/src", STEP + 1, new Random(1));
    assertThat(old.apply(inSteps("/src", "/w")).hasAttributes()).isTrue();
  }

  @Test
  void fileWithManyExtentsIsCopiedOverSeveralSteps() {
    trees.ok(put("/src/f", "x"));
    long file = trees.inode("/src/f").id();
    for (int count = 1; count < 16_384; count += Math.min(count, 4096)) {
      trees.ok(
          command(
              "copy_range { source: %d target: %d target_offset: %d length: %d }",
              file, file, count, Math.min(count, 4096)));
    }
    long root = start("/src");
    apply(step(root));
    assertThat(state.extents.runs.size()).isLessThan(16_384 + STEP);
    complete(root);
    assertThat(state.extents.areEqual(file, trees.inode("/home/w/f").id())).isTrue();
    assertThat(trees.inode("/src/f").has(Inode.CLONED)).isTrue();
  }

  @Test
  void extentThatIsSplitBetweenTwoStepsIsCopiedOnce() {
    trees.ok(put("/src/f", "xy"));
    long file = trees.inode("/src/f").id();
    for (int size = 2; size < 32_768; size += Math.min(size, 8192)) {
      trees.ok(
          command(
              "copy_range { source: %d target: %d target_offset: %d length: %d }",
              file, file, size, Math.min(size, 8192)));
    }
    String expected = TestTrees.layout(state, file);
    long root = start("/src");
    apply(step(root));
    long lastCopied = trees.namespace.piecesFrom(file + 1, 0, 16_384).getLast().offset();
    trees.ok(
        command("write { inode: %d inline_offset: %d inline_data: 'z' }", file, lastCopied + 1));
    complete(root);
    assertThat(TestTrees.layout(state, trees.inode("/home/w/f").id())).isEqualTo(expected);
  }

  @Test
  void cloneIsPromotedUnlessItsSourceChangedDuringTheCopy() {
    fill(STEP + 1);
    complete(start("/src"));
    trees.ok(put("/home/w/0", "new"), promote("/home/w", "/src", false));
    assertThat(trees.inode("/src/0").size()).isEqualTo(3);

    long root = start("/src");
    trees.ok(put("/src/1", "late"));
    complete(root);
    trees.fails(Errno.ESTALE, promote("/home/w", "/src", false));
  }

  @Test
  void unreadableEntryOrFullQuotaFailsTheCloneAndLeavesNothing() {
    List<String> files = RandomTrees.fill(trees, "/src", 2 * STEP, new Random(1));
    trees.ok(link(files.getFirst(), "/src/0"), put("/src/zz", ""), set("/src/zz", "mode: 0600"));
    List<Long> before = sizes();

    caller = command -> as(7, command);
    long root = start("/src");
    assertThat(copy(root)).isEqualTo(Errno.EACCES);
    trees.fails(Errno.ESTALE, as(7, step(root)), as(7, finish(root)));
    assertThat(sizes()).isEqualTo(before);

    caller = UnaryOperator.identity();
    trees.ok(quota("/home", 0, STEP));
    assertThat(copy(start("/src"))).isEqualTo(Errno.EDQUOT);
    assertThat(sizes()).isEqualTo(before);
    assertThat(trees.usage("/home").heldFiles()).isOne();
  }

  @Test
  void cloneWithoutStepsIsReapedAndOneWithStepsIsNot() {
    fill(2 * STEP + 1);
    List<Long> before = sizes();
    long root = start("/src");
    apply(step(root));
    trees.ok(command("reap_orphans { unused_since_ms: %d }", trees.namespace.ageMs()));
    apply(step(root));
    assertThat(sizes()).isEqualTo(before);
    trees.fails(Errno.ESTALE, step(root));

    apply(command("continue_clone { root: %d abandon: true }", start("/src")));
    complete(start("/src"));
    trees.ok(discard("/home/w"));
    assertThat(sizes()).isEqualTo(before);
  }

  @Test
  void partialCloneIsOutOfReach() {
    fill(STEP + 1);
    trees.addUser("ann", 7, "/");
    caller = command -> as("ann", command);
    long root = start("/src");
    apply(step(root));
    long file = state.tree.child(root, "0").orElseThrow().id();
    trees.fails(
        Errno.ESTALE,
        as(8, step(root)),
        command("mkdir { location { base: %d path: 'x' } }", root));
    trees.fails(Errno.ESTALE, as(7, command("write { inode: %d inline_data: 'x' }", file)));
    trees.ok(snapshot("/", "meanwhile"));
    complete(root);
    assertThat(trees.diff("/.snapshots/meanwhile/src", "/src")).isEmpty();
    assertThat(state.tree.isEmpty(trees.inode("/.snapshots/meanwhile/home"))).isTrue();
  }

  @Test
  void cloneGetsNoNameIfItIsIncompleteOrItsTargetChanged() {
    fill(STEP + 1);
    trees.fails(Errno.EINVAL, finish(start("/src")));

    long root = start("/src");
    assertThat(copy(root)).isEqualTo(Errno.OK);
    trees.ok(quota("/home", 0, 9));
    trees.fails(Errno.ESTALE, finish(root));

    trees.ok(quota("/home", 0, 0));
    root = start("/src");
    assertThat(copy(root)).isEqualTo(Errno.OK);
    trees.ok(mkdir("/home/w"));
    trees.fails(Errno.EEXIST, finish(root));
  }

  @Test
  void deletingTheSnapshotFailsItsCloneButDeletingTheDirectoryDoesNot() {
    fill(STEP + 1);
    trees.ok(snapshot("/src", "s"), cloneOf("/src", "/other"));
    long root = start("/src/.snapshots/s");
    trees.ok(deleteSnapshot("/src", "s"));
    assertThat(copy(root)).isEqualTo(Errno.ESTALE);

    root = start("/other");
    trees.ok(discard("/other"));
    complete(root);
    assertThat(trees.diff("/src", "/home/w")).isEmpty();
  }
}
