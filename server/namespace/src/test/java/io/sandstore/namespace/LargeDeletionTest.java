package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Deletes trees with more entries than one command may walk. */
class LargeDeletionTest {
  private static final int LIMIT = 100;
  private static final int STEP = 4096;

  private final TestTrees trees = withClone(FeatureLevel.newest());

  private static TestTrees withClone(FeatureLevel level) {
    TestTrees trees = new TestTrees(level);
    trees.state.tree.walkLimit = LIMIT;
    trees.ok(set("/", "mode: 0777"), mkdir("/src"), as(7, cloneOf("/src", "/w")));
    return trees;
  }

  private static void fill(
      TestTrees trees, String directory, int files, UnaryOperator<Command> caller) {
    trees.ok(caller.apply(mkdir(directory)));
    for (int i = 0; i < files; i++) {
      trees.ok(caller.apply(put(directory + "/" + i, "x")));
    }
  }

  private void fill(String directory, int files) {
    fill(trees, directory, files, command -> as(7, command));
  }

  private static Command reap(long unusedSinceMs) {
    return command("reap_orphans { unused_since_ms: %d }", unusedSinceMs);
  }

  private void reapUntil(long unusedSinceMs) {
    while (trees.namespace.anyOrphanUnusedSince(unusedSinceMs)) {
      trees.ok(reap(unusedSinceMs));
    }
  }

  @Test
  void randomTreeGoesInBoundedStepsOnBothEngines(@TempDir Path directory) throws IOException {
    long empty = trees.state.tree.inodes.size() - 1;
    List<String> files = RandomTrees.fill(trees, "/w", 3 * STEP, new Random(1));
    trees.ok(link(files.getFirst(), "/kept"));
    long kept = trees.inode("/kept").id();
    long names = trees.state.tree.dentries.size();

    assertThat(trees.namespace.leases().touched(discard("/w")).everything()).isTrue();
    trees.ok(discard("/w"));
    assertThat(trees.state.tree.dentries.size()).isEqualTo(names - 1);

    int restartAt = trees.log.size() + 2;
    while (!trees.state.orphans.live.isEmpty()) {
      Command step = reap(Long.MAX_VALUE - 1);
      Touched touched = trees.namespace.leases().touched(step);
      int links = trees.inode("/kept").links();
      names = trees.state.tree.dentries.size();
      trees.ok(step);
      assertThat(names - trees.state.tree.dentries.size()).isLessThanOrEqualTo(STEP);
      assertThat(trees.state.orphans.size()).isLessThanOrEqualTo(STEP + 1);
      if (trees.inode("/kept").links() != links) {
        assertThat(touched.inodes()).contains(kept);
      }
      RandomTrees.restart(trees);
    }

    assertThat(trees.inode("/kept").links()).isOne();
    assertThat(trees.state.linked.directories(trees.inode("/kept"))).containsExactly(1L);
    assertThat(trees.state.tree.inodes.size()).isEqualTo(empty + 1);
    assertThat(trees.state.tree.directories).isEqualTo(empty);
    assertThat(trees.state.tree.unnamed.records.live).isEmpty();
    assertThat(trees.state.blocks.blocks.size()).isOne();
    RandomTrees.assertSameOnDisk(trees, directory, restartAt);
  }

  @Test
  void treeDeeperThanOneStepIsReaped() {
    long at = trees.inode("/w").id();
    for (int i = 0; i < STEP + 10; i++) {
      Command mkdir = command("mkdir { location { base: %d path: 'd' } }", at);
      at = trees.apply(mkdir).getAttributes().getInode();
    }
    trees.ok(discard("/w"));
    trees.reap();
    assertThat(trees.state.tree.inodes.size()).isEqualTo(2);
  }

  @Test
  void treeAtTheLimitGoesInOneCommand() {
    fill("/w/d", LIMIT - 1);
    assertThat(trees.namespace.leases().touched(discard("/w")).everything()).isFalse();
    trees.ok(discard("/w"));
    assertThat(trees.state.tree.dentries.size()).isOne();
  }

  @Test
  void olderFeatureLevelStillRejectsALargeTree() {
    TestTrees old = withClone(FeatureLevel.RELEASE_0_3);
    fill(old, "/w/d", LIMIT, UnaryOperator.identity());
    old.fails(Errno.E2BIG, discard("/w"));
  }

  @Test
  void directoriesOfADeletedTreeAcceptNoRequests() {
    fill("/w/d", LIMIT);
    long inside = trees.inode("/w/d").id();
    trees.ok(put("/f", "data"), discard("/w"));
    trees.fails(
        Errno.ESTALE,
        command("mkdir { location { base: %d path: 'x' } }", inside),
        command("rename { from { path: '/f' } to { base: %d path: 'f' } }", inside),
        command("set_attributes { inode: %d mode: 0 }", inside));
  }

  @Test
  void userNeedsThePermissionsOfEveryDirectory() {
    fill("/w/a", 10 * LIMIT);
    trees.ok(as(7, mkdir("/w/z")), mkdir("/w/z/y"), put("/w/z/y/f", ""));
    trees.ok(set("/w/z/y", "mode: 0755"));
    trees.fails(Errno.EACCES, as(7, discard("/w")));
    trees.ok(set("/w/z/y", "mode: 01777"), as(7, put("/w/z/y/a", "")));
    trees.fails(Errno.EPERM, as(7, discard("/w")));
    trees.ok(set("/w/z/y", "mode: 0777"), as(7, discard("/w")));
  }

  @Test
  void permissionCheckIsBoundedExceptForRoot() {
    for (int i = 0; i <= 5 * LIMIT; i++) {
      trees.ok(as(7, mkdir("/w/" + i)));
    }
    trees.fails(Errno.E2BIG, as(7, discard("/w")));
    trees.ok(TestTrees.rmdir("/w/0"), as(7, discard("/w")));
  }

  @Test
  void snapshotsInsideAreProtectedAndOutliveTheTree() {
    trees.ok(snapshot("/w", "empty"));
    fill("/w/d", LIMIT + 1);
    trees.ok(as(7, mkdir("/w/d/e")), as(7, mkdir("/w/d/e/f")), snapshot("/w/d/e/f", "s"));
    trees.fails(Errno.ENOTEMPTY, restore("/w", "empty"));
    trees.ok(deleteSnapshot("/w", "empty"));
    trees.fails(Errno.EPERM, as(7, discard("/w")));
    trees.ok(discard("/w"), deleteSnapshot("/", "s"));
    trees.reap();
    assertThat(trees.state.copies.live).isEmpty();
    assertThat(trees.state.tree.inodes.size()).isEqualTo(2);
  }

  @Test
  void restoreKeepsAQuotaOrGrantInsideFromBeingLost() {
    trees.ok(snapshot("/w", "empty"));
    fill("/w/d", LIMIT + 1);
    trees.ok(mkdir("/w/d/q"), quota("/w/d/q", 1, 1));
    trees.fails(Errno.EPERM, restore("/w", "empty"));
    trees.ok(quota("/w/d/q", 0, 0));
    trees.addUser("ann", 9, "/w/d/q");
    trees.fails(Errno.EPERM, restore("/w", "empty"));
  }

  @Test
  void restoreOfAFullDirectoryGetsCreditForTheDeletedTree() {
    trees.ok(quota("/w", 0, 2 * LIMIT), put("/w/a", "a"), put("/w/b", "b"), snapshot("/w", "s"));
    trees.ok(unlink("/w/a"), unlink("/w/b"));
    fill("/w/d", 2 * LIMIT - 2);
    trees.fails(Errno.EDQUOT, put("/w/more", ""));
    trees.ok(restore("/w", "s"));
    trees.reap();
    assertThat(trees.usage("/w").files()).isEqualTo(3);
  }

  @Test
  void openFileOutlastsItsTreeAndOrphansStayBoundedMeanwhile() {
    trees.addUser("ann", 7, "/w");
    fill("/w/d", 3 * LIMIT);
    long open = trees.inode("/w/d/99").id(); // The last by name.
    Command retain = as("ann", command("retain_orphans { inodes: %d }", open));
    Command write = as("ann", command("write { inode: %d inline_data: 'y' }", open));
    trees.ok(discard("/w"));
    long deletedMs = trees.namespace.ageMs();

    reapUntil(deletedMs);
    assertThat(trees.state.orphans.size()).isEqualTo(LIMIT);
    assertThat(trees.namespace.orphansAmong(List.of(open))).containsExactly(open);
    for (int i = 0; i < 4; i++) {
      trees.ok(retain);
      reapUntil(trees.namespace.ageMs());
      assertThat(trees.state.orphans.size()).isLessThanOrEqualTo(LIMIT);
    }
    trees.ok(write);
    assertThat(trees.state.tree.unnamed.records.live).isEmpty();
    trees.reap();
    trees.fails(Errno.ESTALE, write);
  }
}
