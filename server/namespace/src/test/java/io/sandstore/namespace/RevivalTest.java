package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.deleteTree;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.effect.TreeReaper;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores and undeletes that bring deleted inodes back under their own numbers. */
class RevivalTest {
  private static final int FILES = Integer.getInteger("revival.files", 500);

  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void createTree() {
    trees.ok(mkdir("/t"), mkdir("/t/d"), put("/t/d/f", "data"));
  }

  private void addFiles(int count) {
    for (int i = 0; i < count; i++) {
      trees.ok(put("/t/d/sample-%09d".formatted(i), "x"));
    }
  }

  private static Command part(String snapshot, String path, String after) {
    return command(
        "restore_snapshot { directory { path: '/t' } name: '%s' undelete: '%s' after: '%s' await_deletion: true }",
        snapshot, path, after);
  }

  private void undelete(String snapshot, String path) {
    String after = "";
    do {
      Outcome outcome = trees.apply(part(snapshot, path, after));
      assertThat(outcome.getFault().getErrno()).isEqualTo(Errno.OK);
      assertThat(outcome.getPostponed()).isFalse();
      after = outcome.getResumeAfter();
    } while (!after.isEmpty());
  }

  @Test
  void repeatedDeletionAndRestoreTakeNoHeapPerFile() {
    addFiles(FILES);
    for (int round = 0; round < 4; round++) {
      trees.ok(snapshot("/t", "full" + round));
      long before = trees.state.liveBytes();
      trees.ok(deleteTree("/t/d"));
      assertThat(trees.state.liveBytes()).isLessThan(before * 100 / 80);
      trees.reap();
      assertThat(trees.state.liveBytes()).isLessThan(before);
      trees.ok(snapshot("/t", "empty" + round), restore("/t", "full" + round));
      assertThat(trees.state.liveBytes()).isLessThan(before + 3000);
      assertThat(trees.diff("/t/.snapshots/full0", "/t")).isEmpty();
      assertThat(trees.state.tree.isEmpty(trees.inode("/t/.snapshots/empty" + round))).isTrue();
    }
  }

  @Test
  void undeleteOfManyFilesThatMayBeOpenWaitsInsteadOfCopying() {
    addFiles(30);
    trees.ok(snapshot("/t", "s"), deleteTree("/t/d"));
    trees.state.tree.walkLimit = 200;
    assertThat(trees.apply(part("s", "d", "")).getPostponed()).isTrue();
    trees.reap();
    undelete("s", "d");
  }

  @Test
  void snapshotOfTheEmptiedDirectoryStaysEmptyWithoutSavedNames() {
    trees.ok(snapshot("/t", "s"), unlink("/t/d/f"), snapshot("/t", "emptied"));
    trees.reap();
    long emptied = trees.inode("/t/.snapshots/emptied/d").id();
    undelete("s", "d");
    assertThat(trees.state.history.saved.rows.all().keySet())
        .noneMatch(key -> key.name().equals("f"));
    assertThat(trees.state.tree.entries(emptied)).isEmpty();
    assertThat(trees.diff("/t/.snapshots/s", "/t/.snapshots/emptied")).isNotEmpty();
    assertThat(trees.diff("/t/.snapshots/emptied", "/t")).isNotEmpty();

    trees.ok(unlink("/t/d/f"));
    assertThat(trees.inode("/t/.snapshots/s/d/f").size()).isEqualTo(4);
    trees.ok(deleteSnapshot("/t", "s"));
    trees.reap();
    assertThat(trees.state.tree.entries(emptied)).isEmpty();
    assertThat(trees.state.tree.child(emptied, "f")).isEmpty();
  }

  @Test
  void ownerGetsBucketSettingsBackOnlyIfItWroteThemAll() {
    trees.ok(as(7, mkdir("/t/own")), as(7, mkdir("/t/mixed")));
    trees.ok(xattr("/t/own", "trusted.s3.policy", "1 7 ann"));
    trees.ok(xattr("/t/mixed", "trusted.s3.policy", "1 7 ann"));
    trees.ok(xattr("/t/mixed", "trusted.s3.lifecycle", "1 70 admin"));
    trees.ok(snapshot("/t", "s"), deleteTree("/t/own"), deleteTree("/t/mixed"));
    trees.ok(as(7, part("s", "", "")));
    assertThat(trees.state.xattrs.of(trees.inode("/t/own").id())).hasSize(1);
    assertThat(trees.state.xattrs.of(trees.inode("/t/mixed").id())).isEmpty();

    trees.ok(deleteTree("/t/own"), deleteTree("/t/mixed"), as(8, part("s", "own", "")));
    undelete("s", "mixed");
    assertThat(trees.state.xattrs.of(trees.inode("/t/own").id())).isEmpty();
    assertThat(trees.state.xattrs.of(trees.inode("/t/mixed").id())).hasSize(2);
  }

  @Test
  void snapshotsKeepARevivedFileUntilTheyAreDeleted() {
    long file = trees.inode("/t/d/f").id();
    long block = trees.state.extents.of(file).values().iterator().next().block();
    trees.ok(snapshot("/t", "old"), snapshot("/t", "s"), deleteTree("/t/d"));
    trees.reap();
    trees.ok(restore("/t", "s"), set("/t/d/f", "size: 0"), deleteSnapshot("/t", "s"));
    trees.reap();
    assertThat(trees.inode("/t/d/f").id()).isEqualTo(file);
    assertThat(trees.state.extents.of(trees.inode("/t/.snapshots/old/d/f").id())).hasSize(1);
    assertThat(trees.namespace.blockLength(block)).isPositive();
    trees.ok(deleteSnapshot("/t", "old"));
    trees.reap();
    assertThat(trees.namespace.blockLength(block)).isZero();
    assertThat(trees.state.history.saved.rows.size()).isZero();
  }

  @Test
  void rewrittenMovedAndOpenFilesAreCopied() {
    trees.ok(put("/t/d/moved", "x"), put("/t/d/open", "x"), snapshot("/t", "s"));
    long open = trees.inode("/t/d/open").id();
    trees.ok(set("/t/d/f", "size: 1"), unlink("/t/d/f"), rename("/t/d/moved", "/moved"));
    trees.reap();
    trees.ok(unlink("/t/d/open"), command("retain_orphans { inodes: %d }", open));
    trees.ok(restore("/t", "s"));
    assertThat(trees.state.tree.entries(trees.inode("/t/d").id()).values())
        .hasSize(3)
        .allMatch(id -> id > open);
  }

  @Test
  void undeleteReturnsOnePathWithTheGrantAndQuotaOfItsParent() {
    trees.addUser("ann", 1001, "/t/d");
    trees.ok(mkdir("/t/d/sub"), quota("/t/d", 100, 0), snapshot("/t", "s"), deleteTree("/t/d"));
    trees.ok(put("/t/new", "x"));
    undelete("s", "d/f");
    assertThat(trees.state.tree.entries(trees.inode("/t/d").id())).hasSize(1);
    assertThat(trees.inode("/t/d").links()).isEqualTo(2);
    trees.ok(as("ann", mkdir("/t/d/own")), put("/t/d/f", "changed"));
    trees.fails(Errno.EDQUOT, set("/t/d/f", "size: 5000000"));

    undelete("s", "");
    assertThat(trees.inode("/t/d").links()).isEqualTo(4);
    assertThat(trees.inode("/t/d/f").size()).isEqualTo(7);
    assertThat(trees.inode("/t/new").size()).isEqualTo(1);
  }

  @Test
  void grantFromAfterTheSnapshotDoesNotReturn() {
    trees.ok(snapshot("/t", "s"), unlink("/t/d/f"));
    trees.addUser("ann", 1001, "/t/d");
    trees.ok(deleteTree("/t/d"), restore("/t", "s"));
    trees.fails(Errno.EACCES, as("ann", mkdir("/t/d/own")));
  }

  @Test
  void undeleteNeedsWriteAccessToTheParentOnly() {
    trees.ok(set("/t", "mode: 0755"), snapshot("/t", "s"), unlink("/t/d/f"));
    trees.ok(as(7, part("s", "d/f", "")));
    assertThat(trees.inode("/t/d/f").uid()).isEqualTo(7);
    trees.ok(deleteTree("/t/d"));
    trees.fails(Errno.EACCES, as(7, part("s", "d/f", "")));
  }

  @Test
  void largeUndeleteWaitsForTheReaperAndKeepsHardLinks() {
    addFiles(300);
    trees.ok(link("/t/d/f", "/t/d/z"), snapshot("/t", "s"));
    trees.state.tree.walkLimit = 100;
    trees.ok(deleteTree("/t/d"));
    assertThat(trees.apply(part("s", "d", "")).getPostponed()).isTrue();
    trees.reap();
    undelete("s", "d");
    assertThat(trees.state.tree.entries(trees.inode("/t/d").id())).hasSize(302);
    assertThat(trees.inode("/t/d/z")).isEqualTo(trees.inode("/t/d/f"));
    assertThat(trees.state.history.saved.rows.size()).isLessThan(10);
  }

  @Test
  void sourceOfACloneReturnsAsAnotherDirectory() {
    long source = trees.inode("/t/d").id();
    trees.ok(cloneOf("/t/d", "/w"), snapshot("/t", "s"), deleteTree("/t/d"), restore("/t", "s"));
    assertThat(trees.inode("/t/d").id()).isNotEqualTo(source);
  }

  @ParameterizedTest
  @ValueSource(strings = {"/t", "/t/d", "/t/d/f"})
  void revivedCacheFileStartsANewLifetime(String marked) {
    long file = trees.inode("/t/d/f").id();
    trees.ok(xattr(marked, "user.sandstore.cache", "ttl=60"));
    trees.ok(snapshot("/t", "s"), deleteTree("/t/d"));
    trees.reap();
    undelete("s", "d");
    assertThat(trees.inode("/t/d/f").id()).isEqualTo(file);
    assertThat(trees.inode("/t/d/f").ctimeMs()).isEqualTo(trees.state.time.dateMs());
  }

  @Test
  void laterPartOfAnUndeleteCausesNoMergeConflictForOtherFiles() {
    trees.ok(put("/t/d/g", "x"), snapshot("/t", "s"), unlink("/t/d/g"), cloneOf("/t", "/w"));
    trees.ok(put("/w/d/f", "changed"), part("s", "d", "d/f"));
    trees.ok(
        command("promote_clone { workspace { path: '/w' } source { path: '/t' } merge: true }"));
    assertThat(trees.inode("/t/d/f").size()).isEqualTo(7);
    assertThat(trees.inode("/t/d/g").size()).isEqualTo(1);
  }

  @Test
  void inodesOfATreeThatAwaitsTheReaperAreNotLeased() {
    addFiles(300);
    trees.ok(mkdir("/t/d/sub"));
    List<Long> ids = List.of(trees.inode("/t/d/sub").id(), trees.inode("/t/d/f").id());
    assertThat(trees.namespace.leases().cacheStates(Optional.empty(), ids, List.of()).inodes())
        .hasSize(2);
    trees.state.tree.walkLimit = 100;
    trees.ok(deleteTree("/t/d"));
    assertThat(trees.namespace.leases().cacheStates(Optional.empty(), ids, List.of()).inodes())
        .isEmpty();
  }

  @Test
  void revivedFileStaysOutOfALaterSnapshotThroughLinksRenamesAndTrimming() {
    trees.ok(snapshot("/t", "s"), unlink("/t/d/f"));
    trees.ok(snapshot("/t", "emptied"), snapshot("/t", "later"));
    long emptied = trees.inode("/t/.snapshots/emptied/d").id();
    undelete("s", "d");
    for (Command change :
        List.of(
            deleteSnapshot("/t", "later"),
            link("/t/d/f", "/outside"),
            snapshot("/t", "linked"),
            rename("/t/d/f", "/t/d/g"),
            rename("/t/d", "/moved"),
            deleteSnapshot("/t", "linked"),
            rename("/outside", "/moved/f"))) {
      trees.ok(change);
      trees.reap();
      assertThat(trees.state.tree.entries(emptied)).as("%s", change).isEmpty();
      assertThat(trees.inode("/t/.snapshots/s/d/f").links()).isEqualTo(1);
      assertThat(trees.namespace.scans().checkAll()).isEmpty();
    }
  }

  @Test
  void level11StillCopies() {
    TestTrees old = new TestTrees(FeatureLevel.RELEASE_0_4);
    old.ok(mkdir("/t"), put("/t/f", "x"), snapshot("/t", "s"));
    long file = old.inode("/t/f").id();
    old.ok(unlink("/t/f"), restore("/t", "s"));
    assertThat(old.inode("/t/f").id()).isGreaterThan(file);
  }

  @Test
  void bothEnginesReviveTheSameRows(@TempDir Path directory) throws IOException {
    addFiles(100);
    trees.ok(snapshot("/t", "s"), deleteTree("/t/d"));
    trees.reap();
    trees.ok(snapshot("/t", "empty"), restore("/t", "s"));
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      long index = 0;
      for (var batch : trees.log) {
        var _ = disk.namespace.apply(++index, batch);
      }
      assertThat(disk.namespace.state.tree.inodes.all().values())
          .containsExactlyElementsOf(trees.state.tree.inodes.all().values());
      assertThat(disk.namespace.state.history.saved.rows.all().keySet())
          .containsExactlyElementsOf(trees.state.history.saved.rows.all().keySet());
    }
  }

  @Test
  void countOfRevivalsSurvivesChangesAndStaysOutOfSnapshots() {
    trees.ok(snapshot("/t", "s"));
    var saved = trees.inode("/t/.snapshots/s/d/f");
    for (int round = 1; round <= 3; round++) {
      trees.ok(deleteTree("/t/d"));
      trees.reap();
      trees.ok(restore("/t", "s"));
      assertThat(trees.inode("/t/.snapshots/s/d/f")).isEqualTo(saved);
    }
    trees.ok(set("/t/d/f", "size: 1"), rename("/t/d", "/t/e"));
    assertThat(trees.inode("/t/e").revivals()).isEqualTo(3);
    assertThat(trees.inode("/t/e").arrivedMs()).isEqualTo(trees.state.time.dateMs());

    var file = trees.inode("/t/e/f");
    assertThat(file.revivals()).isEqualTo(3);
    assertThat(file.revivedAfter(1022).revivals()).isEqualTo(1023);
    assertThat(file.revivedAfter(1022).overwrites()).isEqualTo(1);
    assertThat(file.revivedAfter(1023).revivals()).isEqualTo(1);
  }

  @Test
  void countOfADeletedDirectorySurvivesTheDeletionOfNewerSnapshots() {
    trees.ok(snapshot("/t", "s"), deleteTree("/t/d"), restore("/t", "s"));
    trees.ok(snapshot("/t", "newer"), put("/t/d/g", "x"), snapshot("/t", "newest"));
    assertThat(trees.inode("/t/d").revivals()).isEqualTo(1);
    trees.ok(deleteTree("/t/d"));
    for (String name : List.of("newest", "newer")) {
      trees.ok(deleteSnapshot("/t", name));
      trees.reap();
    }

    trees.ok(restore("/t", "s"));

    assertThat(trees.inode("/t/d").revivals()).isEqualTo(2);
  }

  @Test
  void reapingIsChargedForADeletedTreeOnlyIfTheOrphansLeaveWorkForIt() {
    addFiles(2100); // With their extents, more than one command reaps.
    trees.ok(mkdir("/t/big"));
    for (int i = 0; i < 300; i++) {
      trees.ok(put("/t/big/" + i, "x"));
    }
    trees.ok(snapshot("/t", "s"), deleteTree("/t/d"));
    long due = trees.namespace.ageMs() + 1;
    Command reap = command("reap_orphans { unused_since_ms: %d }", due);
    Cost ofOrphans = trees.namespace.admission().cost(reap);

    trees.state.tree.walkLimit = 100;
    trees.ok(deleteTree("/t/big"));
    long ofTree = new TreeReaper(trees.state).savedBytes(due);
    assertThat(ofTree).isPositive();
    assertThat(trees.namespace.admission().cost(reap)).isEqualTo(ofOrphans);

    trees.ok(reap);
    assertThat(trees.namespace.admission().cost(reap).heapBytes()).isGreaterThanOrEqualTo(ofTree);
  }
}
