package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteTree;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.query;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Snapshots that outlive their directories, and the privacy of undo snapshots and clones. */
class LastingUndoTest {
  private final TestTrees trees = new TestTrees();

  private static Command undo(String path, String name) {
    return command(
        "create_snapshot { directory { path: '%s' } name: '%s' purpose: BEFORE_DELETE ttl_ms: 9999999 }",
        path, name);
  }

  private List<String> snapshotsOf(String directory) {
    return trees
        .namespace
        .ask(query("list_snapshots { directory { path: '%s' } without_sizes: true }", directory))
        .getTreesList()
        .stream()
        .map(each -> each.getName() + ":" + each.getRemovedPath())
        .toList();
  }

  private Errno lookUp(int uid, String path) {
    Ask.Builder ask = Ask.newBuilder().setQuery(query("lookup { location { path: '%s' } }", path));
    ask.getCredentialsBuilder().setUid(uid).setGid(uid);
    return trees.namespace.ask(ask.build()).getFault().getErrno();
  }

  private void restoreInParts(String directory, String name) {
    String after = "";
    do {
      var outcome =
          trees.apply(
              command(
                  "restore_snapshot { directory { path: '%s' } name: '%s' after: '%s' }",
                  directory, name, after));
      assertThat(outcome.hasFault()).as("%s", outcome).isFalse();
      after = outcome.getResumeAfter();
    } while (!after.isEmpty());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void removedTreeReturnsFromItsOwnSnapshotWithItsQuota(boolean large) {
    trees.ok(mkdir("/a"), mkdir("/a/t"), mkdir("/a/t/u"), put("/a/other", "o"));
    for (int i = 0; i < 40; i++) {
      trees.ok(put("/a/t/u/" + i, "x"));
    }
    trees.ok(quota("/a/t", 1000, 1000));
    trees.state.tree.walkLimit = large ? 16 : 1000;
    long file = trees.inode("/a/t/u/7").id();
    trees.ok(undo("/a/t/u", "inner"), undo("/a/t", "s"), deleteTree("/a/t"));
    assertThat(snapshotsOf("/a")).containsExactly("inner:t/u", "s:t");
    trees.reap();
    trees.ok(put("/a/later", "l"));
    trees.fails(Errno.ENOENT, restore("/a", "inner"));

    if (large) {
      restoreInParts("/a", "s");
    } else {
      trees.ok(restore("/a", "s"));
    }
    assertThat(trees.inode("/a/t/u/7").id()).isEqualTo(file);
    assertThat(trees.diff("/a/.snapshots/s", "/a/t")).isEmpty();
    assertThat(trees.usage("/a/t").bytes()).isEqualTo(40);
    assertThat(trees.inode("/a/later").size()).isOne();

    trees.ok(put("/a/t/u/7", "changed"), put("/a/t/u/new", "n"), restore("/a", "inner"));
    assertThat(trees.diff("/a/.snapshots/s", "/a/t")).isEmpty();
  }

  @Test
  void undoSnapshotsNeverPreventARemovalAndMoveUp() {
    trees.ok(mkdir("/a"), mkdir("/a/b"), mkdir("/a/b/c"), put("/a/b/c/f", "x"), mkdir("/new"));
    trees.ok(undo("/a/b/c", "s"), undo("/", "s"), unlink("/a/b/c/f"), rmdir("/a/b/c"));
    trees.ok(rmdir("/a/b"), rename("/new", "/a"));
    List<String> moved = snapshotsOf("/");
    assertThat(moved).hasSize(2).last().asString().matches("s-[0-9]+:a/b/c");
    assertThat(trees.inode("/.snapshots/" + moved.getLast().split(":", 2)[0] + "/f").size())
        .isOne();
    assertThat(SnapshotCommands.yielding(trees.state, false)).isEmpty();
  }

  @Test
  void ordinaryEntryNamedSnapshotsPassesThemOn() {
    trees.ok(mkdir("/a"), mkdir("/a/.snapshots"), mkdir("/a/t"), put("/a/t/f", "x"));
    trees.ok(undo("/a/t", "s"), deleteTree("/a/t"), deleteTree("/a/.snapshots"));
    assertThat(snapshotsOf("/")).containsExactly("s:a/t");
    trees.ok(restore("/", "s"));
    assertThat(trees.inode("/a/t/f").size()).isOne();
  }

  @Test
  void discardAndAnAdminsRestoreKeepNamedSnapshots() {
    trees.ok(mkdir("/d"), snapshot("/d", "empty"), mkdir("/d/u"), put("/d/u/f", "x"));
    trees.ok(cloneOf("/d", "/w"), snapshot("/w", "start"), as(7, snapshot("/d/u", "mine")));
    trees.ok(discard("/w"), restore("/d", "empty"));
    assertThat(snapshotsOf("/")).containsExactly("start:w");
    assertThat(snapshotsOf("/d")).containsExactly("empty:", "mine:u");
    assertThat(lookUp(7, "/d/.snapshots/mine/f")).isEqualTo(Errno.OK);
  }

  @Test
  void purgeDeletesOnlyTheAutomaticSnapshotsThatTheCallerMayDelete() {
    trees.ok(mkdir("/a"), mkdir("/a/t"), undo("/a/t", "admins"), as(7, undo("/a/t", "own")));
    trees.ok(as(7, command("delete_tree { location { path: '/a/t' } purge: true }")));
    assertThat(snapshotsOf("/a")).containsExactly("admins:t");
  }

  @Test
  void restoreSavesInTheSameCommandAndOnlyIfItSucceeds() {
    trees.ok(
        mkdir("/d"),
        snapshot("/d", "s"),
        mkdir("/d/u"),
        snapshot("/d/u", "named"),
        put("/d/f", "x"));
    Command restore =
        command("restore_snapshot { directory { path: '/d' } name: 's' save_as: 'b' }");
    trees.fails(Errno.ENOTEMPTY, restore);
    assertThat(snapshotsOf("/d")).containsExactly("s:");
    trees.ok(TestTrees.deleteSnapshot("/d/u", "named"), restore);
    assertThat(trees.inode("/d/.snapshots/b/f").size()).isOne();
  }

  private Command deleteSavedIn(String path, String snapshot) {
    return command(
        "delete_tree { location { path: '%s' } saved_in: %d }", path, trees.inode(snapshot).id());
  }

  @Test
  void deleteRetakesOnlyTheCallersUndoSnapshotOfThatTree(@TempDir Path disk) throws IOException {
    trees.ok(mkdir("/d"), mkdir("/d/t"), put("/d/t/f", "x"), undo("/d", "parent"));
    trees.ok(as(7, undo("/d/t", "theirs")), undo("/d/t", "own"), put("/d/t/f", "later"));
    trees.fails(
        Errno.E2BIG,
        deleteSavedIn("/d/t", "/d/.snapshots/parent"),
        deleteSavedIn("/d/t", "/d/t/.snapshots/theirs"));
    int restartAt = trees.log.size();

    trees.ok(deleteSavedIn("/d/t", "/d/t/.snapshots/own"));
    trees.reap();
    assertThat(snapshotsOf("/d")).containsExactly("own:t", "parent:", "theirs:t");
    assertThat(trees.inode("/d/.snapshots/own/f").size()).isEqualTo(5);
    assertThat(trees.inode("/d/.snapshots/theirs/f").size()).isOne();
    RandomTrees.assertSameOnDisk(trees, disk, restartAt);
  }

  @Test
  void rejectedDeleteLeavesItsUndoSnapshotAsItIs() {
    trees.ok(mkdir("/d"), undo("/d", "own"), put("/d/f", "later"), snapshot("/d", "named"));
    long root = trees.inode("/d/.snapshots/own").id();
    trees.fails(Errno.ENOTEMPTY, deleteSavedIn("/d", "/d/.snapshots/own"));
    assertThat(trees.inode("/d/.snapshots/own").id()).isEqualTo(root);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "restore_snapshot { saved_in: 0 }",
        "delete_tree { saved_in: 0 }",
        "discard_clone { saved_in: 1 }",
        "unlink { saved_in: 1 }",
        "compound { steps { unlink { saved_in: 1 } } }"
      })
  void commandThatNamesAnUndoSnapshotNeedsLevel13(String text) {
    assertThat(CommandLevels.of(command(text))).isEqualTo(FeatureLevel.RELEASE_0_6);
  }

  @Test
  void everyPromotionKeepsItsSnapshot() {
    trees.ok(mkdir("/d"));
    for (int i = 0; i < 20; i++) {
      trees.ok(cloneOf("/d", "/w"), put("/w/f", "x" + i), promote("/w", "/d", true));
    }
    assertThat(snapshotsOf("/d")).hasSize(20);
  }

  @Test
  void onlyTheCreatorAndTheOwnerEnterAnUndoSnapshot() {
    trees.ok(mkdir("/d"), set("/d", "uid: 5"), put("/d/f", "secret"), as(7, undo("/d", "s")));
    assertThat(List.of(5, 7, 8).stream().map(uid -> lookUp(uid, "/d/.snapshots/s/f")))
        .containsExactly(Errno.OK, Errno.OK, Errno.EACCES);
    trees.fails(Errno.EACCES, as(8, restore("/d", "s")), as(8, cloneOf("/d/.snapshots/s", "/d/c")));
    trees.ok(cloneOf("/d/.snapshots/s", "/d/c"), restore("/d", "s"));
    assertThat(trees.inode("/d").mode()).isEqualTo(0777);
  }

  @Test
  void snapshotStaysClosedToAnOwnerWhomARemovedDirectoryKeptOut() {
    trees.ok(
        mkdir("/team"), mkdir("/team/ann"), set("/team/ann", "uid: 5"), put("/team/ann/f", "x"));
    trees.ok(undo("/team/ann", "s"), set("/team", "mode: 0700"), deleteTree("/team"));
    assertThat(lookUp(5, "/.snapshots/s/f")).isEqualTo(Errno.EACCES);
    assertThat(lookUp(0, "/.snapshots/s/f")).isEqualTo(Errno.OK);
  }

  @Test
  void commandsForAnEarlierCloneOfTheNameAreRejected() {
    trees.ok(mkdir("/d"), cloneOf("/d", "/w"));
    long first = trees.inode("/w").id();
    trees.ok(discard("/w"), cloneOf("/d", "/w"));
    trees.fails(
        Errno.ESTALE,
        command("discard_clone { workspace { path: '/w' } inode: %d }", first),
        command(
            "promote_clone { workspace { path: '/w' } source { path: '/d' } workspace_inode: %d }",
            first));
  }

  @Test
  void cloneIsNoMoreOpenThanTheWayToItsSource() {
    trees.ok(mkdir("/private"), mkdir("/private/x"), set("/private", "mode: 0700"), mkdir("/open"));
    trees.ok(put("/private/x/f", "x"), cloneOf("/private/x", "/open/y"));
    trees.ok(cloneOf("/private/x", "/private/y"), cloneOf("/open", "/top"));
    assertThat(trees.inode("/top").mode()).isEqualTo(0700);
    assertThat(lookUp(7, "/open/y/f")).isEqualTo(Errno.EACCES);
    assertThat(trees.inode("/private/y").mode()).isEqualTo(0777);
  }

  @Test
  void undeleteIntoADirectoryThatWasCreatedAgainKeepsFilesPrivate() {
    trees.ok(mkdir("/p"), mkdir("/p/t"), put("/p/t/f", "x"), put("/p/g", "x"));
    trees.ok(set("/p", "mode: 0700"), undo("/p/t", "inner"), undo("/p", "s"), deleteTree("/p"));
    trees.ok(mkdir("/p"), restore("/", "inner"));
    trees.ok(command("restore_snapshot { directory { path: '/' } name: 's' undelete: '' }"));
    assertThat(lookUp(7, "/p/t/f")).isEqualTo(Errno.EACCES);
    assertThat(trees.inode("/p/g").mode()).isEqualTo(0600);
  }

  @Test
  void cloneIsClosedIfItsGroupCouldNotReadTheSource() {
    trees.ok(mkdir("/d"), put("/d/f", "x"), set("/d/f", "mode: 0640"), mkdir("/team"));
    trees.ok(set("/d/f", "uid: 5"), set("/team", "gid: 7"), set("/team", "mode: 02777"));
    trees.ok(as(5, cloneOf("/d", "/team/c")));
    assertThat(lookUp(7, "/team/c/f")).isEqualTo(Errno.EACCES);
  }

  @Test
  void cloneIsNoCacheAndItsPromotionKeepsTheSourcesMarks() {
    trees.ok(mkdir("/d"), mkdir("/d/c"), put("/d/c/f", "x"));
    trees.ok(xattr("/d", Keys.CACHE_MARK, "ttl=60"), xattr("/d/c", Keys.CACHE_MARK, "ttl=5"));
    trees.ok(cloneOf("/d", "/w"));
    assertThat(trees.state.xattrs.cacheMark(trees.inode("/w").id())).isEmpty();
    assertThat(trees.state.xattrs.cacheMark(trees.inode("/w/c").id())).isEmpty();
    trees.ok(promote("/w", "/d", false));
    assertThat(trees.state.xattrs.cacheMark(trees.inode("/d/c").id())).isPresent();
  }

  @Test
  void cacheMarkThatACloneLacksIsNoConflict() {
    trees.ok(mkdir("/d"), mkdir("/d/changed"), mkdir("/d/removed"));
    trees.ok(xattr("/d/changed", Keys.CACHE_MARK, "ttl=5"));
    trees.ok(xattr("/d/removed", Keys.CACHE_MARK, "ttl=5"));
    trees.ok(cloneOf("/d", "/w"), set("/w/changed", "mode: 0700"), deleteTree("/w/removed"));
    trees.ok(mkdir("/d/theirs"));
    trees.ok(
        command("promote_clone { workspace { path: '/w' } source { path: '/d' } merge: true }"));
    assertThat(trees.inode("/d/changed").mode()).isEqualTo(0700);
    assertThat(trees.state.xattrs.cacheMark(trees.inode("/d/changed").id())).isPresent();
    assertThat(lookUp(0, "/d/removed")).isEqualTo(Errno.ENOENT);
  }

  @Test
  void fileThatMayBeOpenReturnsAsACopy() {
    trees.ok(mkdir("/d"), put("/d/f", "x"), snapshot("/d", "s"));
    long deleted = trees.inode("/d/f").id();
    trees.ok(unlink("/d/f"), restore("/d", "s"));
    assertThat(trees.inode("/d/f").id()).isNotEqualTo(deleted);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void restoreInPartsKeepsHardLinks(boolean reaped) {
    trees.ok(mkdir("/d"), mkdir("/d/a"), mkdir("/d/z"), put("/d/a/f", "x"));
    trees.ok(link("/d/a/f", "/d/z/g"), link("/d/a/f", "/d/z/h"));
    for (int i = 0; i < 20; i++) {
      trees.ok(put("/d/a/m" + i, "x"));
    }
    trees.ok(snapshot("/d", "s"), deleteTree("/d/a"), deleteTree("/d/z"));
    if (reaped) {
      trees.reap();
    }
    trees.state.tree.walkLimit = 16;
    restoreInParts("/d", "s");
    assertThat(trees.inode("/d/z/h")).isEqualTo(trees.inode("/d/a/f"));
    assertThat(trees.inode("/d/z/g").links()).isEqualTo(3);
  }
}
