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
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.Errno;
import io.sandstore.wire.PathDifference;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Permissions, ownership and limits of snapshots and clones. */
class TreeRulesTest {
  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void createTree() {
    trees.ok(
        mkdir("/src"),
        mkdir("/src/d"),
        put("/src/d/f", "one"),
        put("/src/g", "two"),
        mkdir("/home"));
  }

  @Test
  void userCopiesOnlyWhatItCanRead() {
    trees.ok(set("/src/d/f", "mode: 0600"));
    trees.fails(Errno.EACCES, as(7, cloneOf("/src", "/home/w")));
    trees.ok(set("/src/d/f", "mode: 0644"), set("/src/d", "mode: 0711"));
    trees.fails(Errno.EACCES, as(7, cloneOf("/src", "/home/w")));
    trees.ok(set("/src/d", "mode: 0755"));
    trees.fails(Errno.EACCES, as(7, cloneOf("/src", "/w")));
    trees.ok(as(7, cloneOf("/src", "/home/w")));
    assertThat(trees.inode("/home/w/d/f").uid()).isEqualTo(7);
  }

  @Test
  void userStaysWithinItsTrees() {
    trees.addUser("ann", 7, "/home");
    trees.ok(snapshot("/src", "s"), cloneOf("/src", "/home/w"));
    trees.fails(
        Errno.EACCES,
        as("ann", cloneOf("/src", "/home/x")),
        as("ann", cloneOf("/src/.snapshots/s", "/home/x")),
        as("ann", cloneOf("/home/w", "/src/x")),
        as("ann", promote("/home/w", "/src", true)),
        as("ann", restore("/src", "s")),
        as("ann", deleteSnapshot("/src", "s")),
        as("ann", quota("/home", 0, 0)));
    trees.ok(as("ann", snapshot("/home/w", "s")), as("ann", discard("/home/w")));
  }

  @Test
  void promotionNeedsThePermissionsForEachChange() {
    trees.ok(
        set("/src/d", "mode: 0755"),
        as(7, cloneOf("/src", "/home/w")),
        put("/home/w/g", "new"),
        put("/home/w/d/more", ""));
    trees.fails(Errno.EACCES, as(7, promote("/home/w", "/src", false)));
    trees.ok(unlink("/home/w/d/more"), set("/home/w/d", "mode: 0777"));
    trees.fails(Errno.EPERM, as(7, promote("/home/w", "/src", false)));
    trees.ok(set("/home/w/d", "mode: 0755"), as(7, promote("/home/w", "/src", false)));
  }

  @Test
  void promotionKeepsOwnersAndUnchangedInodesAndGrantsNoPrivileges() {
    trees.ok(
        set("/src/g", "uid: 9"), set("/src/d/f", "mode: 04755"), as(7, cloneOf("/src", "/home/w")));
    Inode unchanged = trees.inode("/src/d/f");
    assertThat(trees.inode("/home/w/d/f").mode()).isEqualTo(0755);
    trees.ok(
        as(7, put("/home/w/g", "new")),
        as(7, put("/home/w/sh", "x")),
        as(7, set("/home/w/sh", "mode: 04755")),
        as(7, xattr("/home/w/d", Keys.CACHE_MARK, "ttl=1")));

    trees.ok(promote("/home/w", "/src", false));

    assertThat(trees.inode("/src/d/f")).isEqualTo(unchanged);
    assertThat(trees.inode("/src/g").uid()).isEqualTo(9);
    assertThat(trees.inode("/src/sh")).extracting(Inode::uid, Inode::mode).containsExactly(0, 0755);
    assertThat(trees.namespace.hasCache()).isFalse();
  }

  @Test
  void promotionDetectsAnOverwriteThatKeepsSizeAndTime() {
    Inode file = trees.inode("/src/g");
    trees.ok(
        cloneOf("/src", "/w"),
        command("write { inode: %d inline_data: 'x' }", file.id()),
        set("/src/g", "mtime_ms: " + file.mtimeMs()));
    trees.fails(Errno.ESTALE, promote("/w", "/src", false));
    trees.fails(Errno.EINVAL, promote("/w", "/home", true), discard("/src"));
    trees.ok(promote("/w", "/src", true));
  }

  @Test
  void snapshotsAndTemporaryFilesDoNotCountAsChanges() {
    trees.ok(
        cloneOf("/src", "/w"),
        snapshot("/src/d", "s"),
        put("/src/d/lock", ""),
        unlink("/src/d/lock"),
        promote("/w", "/src", false));
  }

  @Test
  void hardLinksSurviveCloneAndRestore() {
    trees.ok(
        link("/src/g", "/src/d/g"),
        snapshot("/src", "s"),
        cloneOf("/src", "/w"),
        unlink("/src/d/g"),
        restore("/src", "s"));
    assertThat(trees.inode("/w/g")).isEqualTo(trees.inode("/w/d/g"));
    assertThat(trees.inode("/src/g")).isEqualTo(trees.inode("/src/d/g"));
  }

  @Test
  void ownerCannotDestroyTheSnapshotOfAnAdmin() {
    trees.ok(
        as(7, cloneOf("/src", "/home/w")),
        as(7, snapshot("/home/w", "empty")),
        mkdir("/home/w/e"),
        snapshot("/home/w/e", "s"));
    trees.fails(Errno.EPERM, as(7, deleteSnapshot("/home/w/e", "s")), as(7, discard("/home/w")));
    trees.fails(Errno.ENOTEMPTY, as(7, rmdir("/home/w/e")), as(7, restore("/home/w", "empty")));
  }

  @Test
  void snapshotOfAUserObstructsNeitherTheOwnerNorAnAdmin() {
    trees.ok(
        snapshot("/home", "empty"),
        as(7, mkdir("/home/e")),
        as(8, snapshot("/home/e", "s")),
        as(7, deleteSnapshot("/home/e", "s")),
        as(7, snapshot("/home/e", "s")),
        restore("/home", "empty"));
  }

  @Test
  void cloneKeepsItsPinAndTheDiffShowsARemovedOne() {
    trees.ok(
        xattr("/home", Keys.CACHE_MARK, ""),
        xattr("/src", Keys.CACHE_MARK, "pin"),
        cloneOf("/src", "/home/w"),
        xattr("/src/g", Keys.CACHE_MARK, "pin"));
    assertThat(trees.namespace.cacheFiles(CacheFiles.Position.BEGIN, 100).files()).isEmpty();
    assertThat(trees.diff("/src", "/home/w"))
        .extracting(PathDifference::getPath)
        .containsExactly("g");
  }

  @Test
  void commandsThatCannotChangeATreeRecallNoLeasesInIt() {
    trees.ok(cloneOf("/home", "/w"), command("open_session { nonce: 1 }"));
    List<Command> futile =
        List.of(discard("/src"), restore("/src", "s"), promote("/w", "/src", true));
    assertThat(futile)
        .noneMatch(
            command ->
                trees
                    .namespace
                    .leases()
                    .touched(command)
                    .inodes()
                    .contains(trees.inode("/src/g").id()));
    trees.ok(snapshot("/src", "s").toBuilder().setSession(1).setSequence(1).build());
    assertThat(
            trees
                .namespace
                .leases()
                .touched(restore("/src", "s").toBuilder().setSession(1).setSequence(1).build()))
        .isEqualTo(Touched.NOTHING);
  }

  @Test
  void cloneOfABucketHasNoneOfItsConfiguration() {
    trees.ok(xattr("/src", "trusted.s3.policy", "public"), cloneOf("/src", "/w"));
    assertThat(trees.state.xattrs.of(trees.inode("/w").id())).isEmpty();
  }

  @Test
  void ordinaryEntryNamedSnapshotsIsKept() {
    trees.ok(mkdir("/src/.snapshots"), cloneOf("/src", "/w"), rmdir("/w/.snapshots"));
    trees.fails(Errno.EEXIST, snapshot("/src", "s"));
  }

  @Test
  void evictionAndBackupsSkipSnapshots() {
    trees.ok(xattr("/src", Keys.CACHE_MARK, ""), snapshot("/src", "s"));
    assertThat(trees.namespace.cacheFiles(CacheFiles.Position.BEGIN, 100).files()).hasSize(2);
    long copy =
        trees
            .apply(command("copy_tree { location { path: '/src' } bytes_max: 99999 }"))
            .getAttributes()
            .getInode();
    assertThat(trees.state.tree.entries(copy)).hasSize(2);
  }

  @Test
  void snapshotsPerDirectoryAreLimited() {
    for (int i = 0; i < SnapshotCommands.PER_DIRECTORY_MAX; i++) {
      trees.ok(snapshot("/home", "s" + i));
    }
    trees.fails(Errno.EMLINK, snapshot("/home", "more"));
    trees.fails(
        Errno.EINVAL, snapshot("/src", ""), snapshot("/src", ".."), snapshot("/src", "a/b"));
  }

  @Test
  void largestTreeWorksAndOneMoreEntryIsRejected() {
    for (int i = 3; i < Limits.TREE_ENTRIES_MAX; i++) {
      trees.apply(
          Command.newBuilder()
              .setCreate(Create.newBuilder().setLocation(TestNamespace.at("/src/d/" + i)))
              .build());
    }
    trees.fails(Errno.E2BIG, cloneOf("/src", "/w").toBuilder().setHeapBytesMax(1 << 20).build());
    trees.ok(cloneOf("/src", "/w"), quota("/w", 100, 0), put("/src/more", ""));
    trees.fails(Errno.E2BIG, cloneOf("/src", "/x"), quota("/src", 1, 1));
    trees.fails(Errno.EXDEV, rename("/src", "/w/src"));
    assertThat(trees.diff("/w", "/src"))
        .extracting(PathDifference::getPath)
        .containsExactly("more");
    assertThat(trees.diff("/home", "/w")).hasSize(Limits.TREE_ENTRIES_MAX);
    trees.ok(discard("/w"), quota("/src/d", 1, 1), quota("/src", 1, 1));
  }
}
