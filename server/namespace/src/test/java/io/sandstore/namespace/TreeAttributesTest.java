package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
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

import io.sandstore.namespace.internal.query.SnapshotSizes;
import io.sandstore.namespace.internal.query.TreeQueries;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Grants, quotas and attributes in restores, promotions and diffs. Every log runs on both engines.
 */
class TreeAttributesTest {
  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void createTree() {
    trees.ok(
        set("/", "mode: 0777"),
        mkdir("/t"),
        mkdir("/t/ref"),
        mkdir("/t/ref/in"),
        mkdir("/t/other"),
        put("/t/ref/f", "data"),
        set("/t/ref/f", "uid: 7"),
        put("/t/g", "data"),
        quota("/t", 1000, 0),
        quota("/t/ref", 100, 0),
        quota("/t/ref/in", 2, 0));
    grantReadOnly("/t/ref");
  }

  @AfterEach
  void replayOnDisk(@TempDir Path directory) throws IOException {
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      replay(disk.namespace);
      assertThat(disk.namespace.digest()).isEqualTo(trees.namespace.digest());
      assertThat(disk.namespace.state.quotas.usage).isEqualTo(trees.state.quotas.usage);
    }
  }

  private void replay(Namespace other) {
    for (int i = 0; i < trees.log.size(); i++) {
      other.apply(i + 1, trees.log.get(i));
    }
  }

  private void grantReadOnly(String path) {
    trees.ok(
        command(
            "set_account { account { name: 'ann' user { role: 'user' uid: 7 capability_key: '%s'"
                + " trees { directory: %d writes: true } trees { directory: %d } } } }",
            "k".repeat(32), trees.inode("/t").id(), trees.inode(path).id()));
  }

  private void assertInForce() {
    trees.fails(Errno.EACCES, as("ann", set("/t/ref/f", "size: 0")));
    trees.fails(Errno.EDQUOT, set("/t/ref/f", "size: 101"), put("/t/ref/in/f", "abc"));
    trees.ok(as("ann", put("/t/other/f", "x".repeat(101))), unlink("/t/other/f"));
    assertThat(trees.usage("/t").bytes()).isEqualTo(8);
    assertThat(trees.usage("/t/ref").files()).isEqualTo(3);
  }

  private List<String> diff(String before, String now) {
    return trees.diff(before, now).stream()
        .map(found -> found.getPath() + " " + found.getAttributesList())
        .toList();
  }

  private void assertPermissions(String path, int uid, int gid, int mode) {
    assertThat(trees.inode(path))
        .extracting(Inode::uid, Inode::gid, Inode::mode)
        .containsExactly(uid, gid, mode);
  }

  static Stream<List<Command>> displacements() {
    return Stream.of(
        List.of(rename("/t/ref", "/t/x")),
        List.of(rename("/t/ref", "/t/other/x"), mkdir("/t/ref")),
        List.of(rename("/t/ref/in", "/t/in"), rename("/t/ref", "/t/in2"), put("/t/ref", "")),
        List.of(command("exchange { first { path: '/t/ref' } second { path: '/t/other' } }")),
        List.of(unlink("/t/ref/f"), rmdir("/t/ref/in"), rmdir("/t/ref")),
        List.of(unlink("/t/ref/f"), rmdir("/t/ref/in"), rename("/t/other", "/t/ref")));
  }

  @ParameterizedTest
  @MethodSource("displacements")
  void restoreBringsGrantsAndQuotasBackWithTheirDirectory(List<Command> displacement) {
    trees.ok(snapshot("/t", "s"), snapshot("/t", "another"));
    for (String name : List.of("s", "s", "another")) {
      displacement.forEach(trees::ok);
      trees.reap();
      trees.ok(restore("/t", name));
      assertThat(diff("/t/.snapshots/s", "/t")).isEmpty();
      assertInForce();
    }
  }

  @ParameterizedTest
  @MethodSource("displacements")
  void forcedPromotionThatWouldLoseThemIsRejected(List<Command> displacement) {
    trees.ok(snapshot("/t", "s"), cloneOf("/t", "/w"), cloneOf("/t/.snapshots/s", "/v"));
    displacement.forEach(trees::ok);
    trees.fails(Errno.EPERM, promote("/w", "/t", true), promote("/v", "/t", true));
    assertThat(trees.state.copies.live).hasSize(3);
  }

  @Test
  void promotionNeverMovesAGrantOrQuota() {
    trees.ok(cloneOf("/t", "/w"), rename("/w/ref", "/w/x"));
    trees.fails(Errno.EPERM, promote("/w", "/t", false));
    trees.ok(rename("/w/x", "/w/ref"), rmdir("/w/ref/in"));
    trees.fails(Errno.EPERM, promote("/w", "/t", false));
    trees.ok(mkdir("/w/ref/in"), promote("/w", "/t", false));
    assertInForce();
  }

  @Test
  void restoreIsRejectedIfItCannotKeepThem() {
    trees.ok(snapshot("/t", "s"), rename("/t/ref", "/outside"));
    trees.fails(Errno.EPERM, restore("/t", "s"));
    grantReadOnly("/t/other");
    trees.ok(rename("/outside", "/t/ref"), rename("/t/other", "/t/x"));
    trees.fails(Errno.EPERM, restore("/t", "s"));
  }

  @Test
  void restoreUndoesNoDecisionOfAnAdmin() {
    trees.ok(snapshot("/t", "s"), rmdir("/t/ref/in"), mkdir("/t/ref/in"), quota("/t/ref/in", 3, 0));
    trees.ok(restore("/t", "s"), put("/t/ref/in/f", "abc"), quota("/t/ref/in", 0, 0));
    grantReadOnly("/t/other");
    trees.ok(quota("/t/ref", 10, 0), rename("/t/ref", "/t/x"), restore("/t", "s"));
    trees.ok(as("ann", set("/t/ref/f", "size: 10")));
    trees.fails(Errno.EDQUOT, set("/t/ref/f", "size: 11"));
  }

  @Test
  void restoreIncludesTheTopDirectoryButNotItsBucketConfiguration() {
    trees.ok(
        xattr("/t", "trusted.s3.policy", "public"), snapshot("/t", "s"),
        xattr("/t", "trusted.s3.policy", "private"), xattr("/t", Keys.CACHE_MARK, "ttl=1"),
        set("/t", "mode: 0757 uid: 8 gid: 9"), set("/t/g", "uid: 8"));
    assertThat(diff("/t/.snapshots/s", "/t"))
        .containsExactly(". [group, mode, owner, xattr:user.sandstore.cache]", "g [owner]");
    assertThat(
            trees
                .namespace
                .ask(
                    query(
                        "diff_trees { before { path: '/t' } now { path: '/t/.snapshots/s' } after: '.' }"))
                .getDifferencesList())
        .hasSize(1);
    trees.ok(restore("/t", "s"));
    assertPermissions("/t", 0, 0, 0777);
    assertThat(trees.state.xattrs.of(trees.inode("/t").id()).values())
        .map(value -> value.toStringUtf8())
        .containsExactly("private");
    assertThat(diff("/t/.snapshots/s", "/t")).isEmpty();
  }

  @Test
  void restoreAndPromotionByAUserGiveNoOtherGroupAccess() {
    trees.ok(
        set("/t/ref", "gid: 50 mode: 02777"),
        set("/t/ref/f", "gid: 60 mode: 0640"),
        set("/t/g", "gid: 60 mode: 0664"),
        set("/t/other", "uid: 7 gid: 60 mode: 0750"),
        snapshot("/t", "s"),
        unlink("/t/ref/f"),
        unlink("/t/g"),
        set("/t/other", "gid: 50 mode: 0700"),
        as(7, restore("/t", "s")));
    assertPermissions("/t/ref/f", 7, 60, 0640);
    assertPermissions("/t/g", 7, 7, 0644);
    assertPermissions("/t/other", 7, 60, 0750);
    trees.ok(
        as(7, cloneOf("/t", "/w")), set("/w/ref/f", "size: 1"), as(7, promote("/w", "/t", false)));
    assertPermissions("/t/ref/f", 7, 60, 0640);
  }

  @Test
  void diffOfAnAdminsCloneShowsEveryAttribute() {
    trees.ok(link("/t/g", "/t/h"), put("/t/i", ""), cloneOf("/t", "/w"), set("/w", "mode: 0777"));
    assertThat(diff("/t", "/w")).isEmpty();
    trees.ok(
        unlink("/w/h"),
        set("/w/i", "mtime_ms: 5"),
        xattr("/w/other", Keys.CACHE_MARK, "ttl=1"),
        xattr("/w/ref", "trusted.s3.policy", "public"),
        set("/w/ref/in", "uid: 1 gid: 1"),
        xattr("/w/ref/f", Xattrs.CAPABILITY, "all"),
        mkdir("/w/z"),
        xattr("/w/z", "user.a", ""));
    assertThat(diff("/t", "/w"))
        .containsExactly(
            "g [links]",
            "h []",
            "i [mtime]",
            "ref [xattr:trusted.s3.policy]",
            "ref/f [xattr:security.capability]",
            "ref/in [group, owner]",
            "z [xattr:user.a]");
    assertThat(
            TreeQueries.answer(
                    trees.state,
                    new SnapshotSizes(),
                    query("diff_trees { before { path: '/t' } now { path: '/w' } }"),
                    new Access.Checked(7, 7, List.of()))
                .toString())
        .contains("xattr:*")
        .doesNotContain("trusted");
  }

  @Test
  void diffOfAUsersCloneShowsOnlyWhatAPromotionChanges() {
    trees.ok(
        put("/t/other/f", "data"),
        link("/t/other/f", "/t/outside"),
        set("/t/other/f", "mode: 04755"),
        xattr("/t/other/f", "trusted.a", ""),
        as(7, cloneOf("/t/other", "/w")),
        xattr("/w/f", Keys.CACHE_MARK, "ttl=1"),
        set("/w", "mode: 0700"));
    assertThat(diff("/t/other", "/w")).isEmpty();
    trees.ok(set("/w/f", "now_mtime: true"));
    assertThat(diff("/t/other", "/w")).containsExactly("f [links, mode, mtime, xattr:trusted.a]");
    trees.ok(promote("/w", "/t/other", false));
    assertPermissions("/t/other", 0, 0, 0777);
    assertPermissions("/t/other/f", 0, 0, 0755);
  }

  @Test
  void forcedPromotionTakesASnapshotOrChangesNothing() {
    trees.ok(cloneOf("/t", "/w"), put("/t/g", "newer"), set("/t/g", "mode: 0600"));
    trees.ok(mkdir("/w/.snapshots"));
    trees.fails(Errno.EEXIST, promote("/w", "/t", true));
    trees.ok(rmdir("/w/.snapshots"));
    assertThat(trees.state.tree.snapshotsOf(trees.inode("/t"))).isEmpty();
    long number = trees.apply(promote("/w", "/t", true)).getValue();
    assertInForce();
    trees.ok(restore("/t", "before-promote-" + number));
    assertThat(trees.inode("/t/g").size()).isEqualTo(5);
    assertThat(SnapshotCommands.expired(trees.state, trees.namespace.ageMs() + 6 * 86_400_000L))
        .isEmpty();
    assertThat(SnapshotCommands.expired(trees.state, trees.namespace.ageMs() + 8 * 86_400_000L))
        .hasSize(1);
  }

  @Test
  void replacedObjectStaysPinned() {
    trees.ok(
        xattr("/t", Keys.CACHE_MARK, ""),
        xattr("/t/g", Keys.CACHE_MARK, "pin"),
        command("publish { to { path: '/t/g' } data: 'new' keep { mode_mask: 0777 } }"));
    assertThat(trees.state.xattrs.cacheMark(trees.inode("/t/g").id())).contains(CacheMark.NONE);
  }

  @Test
  void implicitDirectoryWithAGrantOutlivesItsLastObject() {
    trees.ok(command("mkdir { location { path: '/t/p' } mode: 0777 implicit: true }"));
    grantReadOnly("/t/p");
    trees.fails(Errno.EEXIST, command("rmdir { location { path: '/t/p' } only_implicit: true }"));
  }

  @Test
  void level10AppliesTheCommandsAsBefore() {
    trees.ok(
        snapshot("/t", "s"),
        set("/t", "mode: 0700"),
        rename("/t/ref", "/t/x"),
        restore("/t", "s"),
        cloneOf("/t", "/w"),
        promote("/w", "/t", true));
    Namespace old = TestNamespace.empty(FeatureLevel.newest(), FeatureLevel.RELEASE_0_3);
    replay(old);
    assertThat(old.attributesOf(trees.inode("/t").id()).getMode()).isEqualTo(0700);
    assertThat(old.state.copies.live.values())
        .singleElement()
        .matches(copy -> copy.getBindingsCount() == 0);
  }

  @Test
  void restoreByANonOwnerLeavesTheTopAttributes() {
    trees.ok(
        put("/t/other/f", "data"),
        set("/t/other/f", "uid: 7 gid: 7"),
        snapshot("/t/other", "s"),
        unlink("/t/other/f"),
        set("/t/other", "mode: 0757"),
        xattr("/t/other", "user.a", ""),
        as(7, restore("/t/other", "s")));
    assertPermissions("/t/other", 0, 0, 0757);
    assertThat(diff("/t/other/.snapshots/s", "/t/other")).containsExactly(". [mode, xattr:user.a]");
  }

  @Test
  void nonOwnerCannotRestoreIntoADirectoryThatHasBecomeMoreOpen() {
    trees.ok(
        put("/t/other/f", "secret"),
        set("/t/other/f", "uid: 7 gid: 7"),
        set("/t/other", "gid: 7 mode: 0770"),
        snapshot("/t/other", "s"),
        unlink("/t/other/f"),
        set("/t/other", "mode: 0775"));
    trees.fails(Errno.EPERM, as(7, restore("/t/other", "s")));
  }

  @Test
  void forcedPromotionsKeepOnlyTheCallersLatestSnapshotsAtLevel12() {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_5);
    trees.ok(set("/", "mode: 0777"), mkdir("/t"), mkdir("/t/other"));
    String source = "/t/other";
    trees.ok(
        quota(source, 4, 0),
        put(source + "/f", "data"),
        as(7, snapshot(source, "before-promote-1")));
    List<String> saved = new ArrayList<>(List.of("before-promote-1"));
    for (int i = 0; i < 12; i++) {
      int uid = i == 0 ? 0 : 7;
      trees.ok(as(uid, cloneOf(source, "/w")));
      var outcome = trees.apply(as(uid, promote("/w", source, true)));
      assertThat(outcome.getFault().getMessage()).isEmpty();
      saved.add("before-promote-" + outcome.getValue());
    }
    saved.subList(2, saved.size() - 3).clear();
    assertThat(trees.state.copies.live.values())
        .map(copy -> copy.getName())
        .containsExactlyInAnyOrderElementsOf(saved);
  }
}
