package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.userQuota;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaRecord;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What counts toward a quota, and what still works at its limit. */
class QuotaTest {
  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void fillQuota() {
    trees.ok(
        mkdir("/q"),
        quota("/q", 10, 3),
        put("/q/a", "12345"),
        put("/q/b", "12345"),
        mkdir("/free"));
  }

  @Test
  void fullDirectoryAllowsEverythingButGrowth() {
    trees.fails(
        Errno.EDQUOT,
        put("/q/c", ""),
        mkdir("/q/c"),
        link("/q/a", "/q/c"),
        set("/q/a", "size: 6"),
        put("/q/a", "123456"));
    trees.ok(
        put("/q/a", "54321"),
        rename("/q/a", "/q/c"),
        snapshot("/q", "s"),
        unlink("/q/c"),
        put("/q/d", "12345"),
        restore("/q", "s"));
    trees.ok(quota("/q", 1, 1), put("/q/c", "1"), unlink("/q/b"), rename("/q/c", "/free/a"));
  }

  @Test
  void userAtItsLimitAffectsNobodyElse() {
    trees.ok(userQuota(7, 12, 0), as(7, cloneOf("/q", "/free/w")));
    trees.fails(Errno.EDQUOT, as(7, put("/free/a", "123")), as(7, cloneOf("/q", "/free/x")));
    trees.ok(
        as(8, put("/free/b", "123")),
        as(8, snapshot("/free", "s")),
        command("copy_tree { bytes_max: 99999 }"),
        as(7, put("/free/a", "12")));
    trees.fails(Errno.EPERM, as(7, userQuota(7, 0, 0)));
  }

  @Test
  void deletedFileCountsWhileItIsOpen() {
    long open = trees.inode("/q/a").id();
    trees.ok(unlink("/q/a"), command("retain_orphans { inodes: %d }", open));
    trees.fails(Errno.EDQUOT, put("/q/c", "1"));
    trees.ok(command("retain_orphans { inodes: %d closed: true }", open), put("/q/c", "1"));
    trees.fails(Errno.EDQUOT, command("write { inode: %d append: true inline_data: 'x' }", open));
  }

  @Test
  void recentlyDeletedFilesAreBounded() {
    trees.ok(quota("/free", QuotaDemand.DELETED_BYTES_MIN, 0));
    for (int i = 0; i < 2; i++) {
      trees.ok(
          put("/free/f", ""),
          set("/free/f", "size: " + QuotaDemand.DELETED_BYTES_MIN),
          unlink("/free/f"));
    }
    trees.fails(Errno.EDQUOT, put("/free/f", "1"));
    trees.reap();
    trees.ok(put("/free/f", "1"));
  }

  @Test
  void snapshotsOfUsersAreBounded() {
    trees.ok(quota("/q", 10, 0));
    for (int i = 0; i < SnapshotCommands.QUOTA_MULTIPLE; i++) {
      snapshotAndRewrite("/q", "s" + i);
    }
    trees.fails(Errno.EDQUOT, as(7, snapshot("/q", "more")));
    trees.ok(
        snapshot("/q", "admin"), as(7, deleteSnapshot("/q", "s0")), as(7, snapshot("/q", "more")));
  }

  /** Makes a new snapshot hold as many bytes as the directory has. */
  private void snapshotAndRewrite(String directory, String name) {
    trees.ok(as(7, snapshot(directory, name)));
    for (String file : List.of(directory + "/a", directory + "/b")) {
      trees.ok(put(file, "x".repeat((int) trees.inode(file).size())));
    }
    trees.reap();
  }

  @Test
  void snapshotsThatHoldNothingUseNoBytesOfTheAllowance() {
    trees.ok(quota("/q", 10, 0));
    for (int i = 0; i < 3 * SnapshotCommands.QUOTA_MULTIPLE; i++) {
      trees.ok(as(7, snapshot("/q", "s" + i)));
    }
  }

  @Test
  void sparseFilesCannotOverflowTheCheck() {
    for (int i = 0; i < 16; i++) {
      trees.ok(put("/free/" + i, ""), set("/free/" + i, "size: " + Limits.FILE_BYTES_MAX));
    }
    trees.ok(quota("/q", 100, 0));
    trees.fails(Errno.EDQUOT, cloneOf("/free", "/q/w"), rename("/free", "/q/w"));
  }

  @Test
  void atomicBatchIsRejectedAsAWhole() {
    trees.ok(quota("/q", 13, 0));
    trees.fails(
        Errno.EDQUOT,
        command(
            "compound { atomic: true steps { publish { to { path: '/q/c' } data: 'xx' } } steps { publish { to { path: '/q/d' } data: 'xx' } } }"));
    assertThat(trees.usage("/q").files()).isEqualTo(3);
  }

  @Test
  void onlyGatewaysMayRedirectOrPrepay() {
    trees.addUser("ann", 7, "/");
    trees.ok(set("/q/a", "uid: 7"));
    long file = trees.inode("/q/a").id();
    trees.fails(
        Errno.EACCES,
        as("ann", command("mkdir { location { path: '/q/d' } quota_of: 1 }")),
        as(
            "ann",
            command(
                "copy_range { source: %d target: %d target_offset: 5 length: 5 prepaid: true }",
                file, file)));
    trees.fails(
        Errno.EDQUOT,
        command("mkdir { location { path: '/free/d' } quota_of: %d }", trees.inode("/q").id()));
  }

  private void startUpload() {
    trees.ok(
        quota("/q", 20, 4),
        command(
            "mkdir { location { path: '/free/u' } quota_of: %d for_parts: true }",
            trees.inode("/q").id()));
  }

  @Test
  void partsCountAsBytesButNotAsFiles() {
    startUpload();
    trees.ok(put("/free/u/1", "12345"), put("/free/u/2", "1234"), put("/q/c", ""));
    trees.ok(put("/free/u/3", "1"));
    trees.fails(Errno.EDQUOT, put("/free/u/4", "1"), mkdir("/free/u/d"));
    assertThat(trees.usage("/q")).isEqualTo(new Usage(20, 4, 20, 8));

    trees.ok(unlink("/free/u/1"), unlink("/free/u/2"), unlink("/free/u/3"), rmdir("/free/u"));
    trees.reap();
    assertThat(trees.usage("/q")).isEqualTo(new Usage(10, 4, 10, 4));
    assertThat(trees.state.quotas.records.size()).isEqualTo(1);
  }

  @Test
  void partThatLeavesItsUploadCountsAsAFile() {
    startUpload();
    trees.ok(put("/free/u/1", ""), put("/free/u/2", ""), link("/free/u/1", "/q/c"));
    trees.ok(unlink("/free/u/1"));
    assertThat(trees.usage("/q").files()).isEqualTo(4);
    trees.fails(Errno.EDQUOT, rename("/free/u/2", "/q/d"), link("/free/u/2", "/q/d"));
    trees.ok(rename("/free/u/2", "/q/c"));
    assertThat(trees.usage("/q").files()).isEqualTo(4);
  }

  @Test
  void numberOfPartsIsBounded() {
    startUpload();
    for (int i = 0; i < 50_000; i++) {
      trees.ok(put("/free/u/" + i, ""));
    }
    trees.fails(Errno.EDQUOT, put("/free/u/more", ""));
  }

  @Test
  void prepaidCopyMayReachTwiceTheLimit() {
    long file = trees.inode("/q/a").id();
    String copy = "copy_range { source: %d target: %d target_offset: %d length: 5 prepaid: true }";
    trees.ok(command(copy, file, file, 10));
    trees.fails(Errno.EDQUOT, command(copy, file, file, 11));
  }

  @Test
  void gatewayDoesNotPruneAPrefixWithAQuota() {
    trees.ok(command("mkdir { location { path: '/p' } implicit: true }"), quota("/p", 1, 0));
    trees.fails(Errno.EEXIST, command("rmdir { location { path: '/p' } only_implicit: true }"));
  }

  @Test
  void snapshotsStayChargedWhereTheyWereTaken() {
    trees.ok(quota("/q", 10, 0), mkdir("/q/d"), rename("/q/a", "/q/d/a"), rename("/q/b", "/q/d/b"));
    for (int i = 0; i < SnapshotCommands.QUOTA_MULTIPLE; i++) {
      snapshotAndRewrite("/q/d", "s" + i);
    }
    trees.ok(rename("/q/d", "/free/d"), put("/q/a", "1"));
    trees.fails(Errno.EDQUOT, as(7, snapshot("/q", "more")));
  }

  @Test
  void errorOfALongPathStaysWithinTheCommandsCost() {
    trees.ok(quota("/".repeat(4000) + "q", 10, 0), command("open_session { nonce: 1 }"));
    trees.fails(Errno.EDQUOT, put("/q/c", "1").toBuilder().setSession(1).setSequence(1).build());
  }

  @Test
  void projectsCannotFormACycle() {
    trees.ok(
        quota("/q", 99, 0),
        command("mkdir { location { path: '/d' } quota_of: %d }", trees.inode("/q").id()),
        command("mkdir { location { path: '/d/x' } quota_of: 1 }"),
        quota("/d/x", 99, 0));
    trees.fails(Errno.EXDEV, rename("/q", "/d/q"));
    trees.ok(rename("/q", "/d/x/q"));
    trees.fails(Errno.EXDEV, quota("/d", 99, 0));
  }

  @Test
  void userCannotRetainFilesOutsideItsTrees() {
    trees.addUser("ann", 7, "/free");
    long file = trees.inode("/q/a").id();
    trees.ok(unlink("/q/a"));
    long usedMs = trees.state.orphans.get(file);
    trees.ok(as("ann", command("retain_orphans { inodes: %d }", file)));
    assertThat(trees.state.orphans.get(file)).isEqualTo(usedMs);
  }

  @Test
  void directoryQuotasAreLimited() {
    for (long id = 2; id < QuotaTable.PROJECTS_MAX; id++) {
      trees.state.quotas.records.put(id, QuotaRecord.newBuilder().setId(id).build());
    }
    trees.ok(quota("/free", 1, 0));
    trees.fails(Errno.EDQUOT, put("/free/f", "12"));
    trees.fails(Errno.ENOSPC, quota("/", 1, 0));
  }
}
