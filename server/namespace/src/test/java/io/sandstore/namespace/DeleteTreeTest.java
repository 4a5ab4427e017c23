package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteTree;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.userQuota;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The bounds of {@code DeleteTree}, and the purposes of snapshots. */
class DeleteTreeTest {
  private static final int LIMIT = 20;

  private final TestTrees trees = new TestTrees();

  private void fill(int entries) {
    trees.state.tree.walkLimit = LIMIT;
    trees.ok(mkdir("/d"), mkdir("/d/t"), mkdir("/d/t/z"));
    for (int i = 1; i < entries; i++) {
      trees.ok(put("/d/t/" + i, "x"));
    }
  }

  private static Command snapshot(String path, String name, int purpose) {
    return command(
        "create_snapshot { directory { path: '%s' } name: '%s' ttl_ms: 99999 purpose: %d }",
        path, name, purpose);
  }

  @Test
  void largeTreeIsDetachedWithItsSchedulesAndOwnQuotaOnBothEngines(@TempDir Path directory)
      throws IOException {
    fill(LIMIT - 1);
    trees.ok(quota("/d/t", 1000, 0), put("/d/t/a", "x"), put("/d/t/b", "x"));
    trees.ok(
        command("set_schedule { directory { path: '/d/t/z' } every_ms: 10000 keep_ms: 10000 }"));
    trees.ok(deleteTree("/d/t"));
    assertThat(trees.state.tree.unnamed.records.live).hasSize(1);
    assertThat(trees.state.schedules.records.live).isEmpty();
    assertThat(trees.state.copies.live.values())
        .map(each -> each.getRemovedPath())
        .containsExactly("t/z");
    int restartAt = trees.log.size();
    trees.reap();
    assertThat(trees.state.tree.inodes.size()).isEqualTo(3);
    RandomTrees.assertSameOnDisk(trees, directory, restartAt);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void treeUnderAQuotaIsNeverDetached(boolean ofUser) {
    trees.ok(ofUser ? userQuota(7, 1000, 0) : quota("/", 1000, 0));
    fill(LIMIT + 1);
    trees.fails(Errno.E2BIG, deleteTree("/d/t"));
    trees.ok(TestTrees.unlink("/d/t/1"), deleteTree("/d/t"));
    assertThat(trees.state.tree.unnamed.records.live).isEmpty();
  }

  @Test
  void checkOfAUserVisitsAtMostFiveTimesTheWalkLimit() {
    fill(5 * LIMIT + 1);
    trees.fails(Errno.E2BIG, as(7, deleteTree("/d/t")));
    trees.ok(TestTrees.unlink("/d/t/1"), as(7, deleteTree("/d/t")));
  }

  @Test
  void grantReachesOnlyBelowItsDirectoryAndAnotherInodeIsNotDeleted() {
    fill(2);
    trees.addUser("ann", 7, "/d/t");
    trees.fails(Errno.EACCES, as("ann", deleteTree("/d/t")));
    trees.fails(Errno.ESTALE, command("delete_tree { location { path: '/d/t' } inode: 1 }"));
    trees.fails(Errno.EINVAL, deleteTree("/"));
    trees.ok(as("ann", deleteTree("/d/t/z")), deleteTree("/d"));
  }

  @Test
  void recordedPurposeOverridesTheName() {
    trees.ok(mkdir("/named"), snapshot("/named", "mcp-auto-1", SnapshotPurpose.NAMED_VALUE));
    trees.fails(Errno.ENOTEMPTY, deleteTree("/named"));
    trees.fails(Errno.EINVAL, snapshot("/named", "s", 99));
    trees.ok(mkdir("/old"), snapshot("/old", "mcp-auto-1", 0), deleteTree("/old"));
  }

  @Test
  void level11IgnoresThePurpose() {
    TestTrees old = new TestTrees(FeatureLevel.RELEASE_0_4);
    old.ok(mkdir("/d"), snapshot("/d", "s", 99));
    assertThat(old.state.copies.live.values())
        .extracting(TreeRecord::getPurposeValue)
        .containsExactly(0);
    old.fails(Errno.EPROTO, deleteTree("/d"));
  }

  @Test
  void userDeletesTheBaseOfABackupOnlyWhereItMayRemoveTheDirectory() {
    fill(1);
    for (String path : List.of("/d", "/d/t")) {
      trees.ok(snapshot(path, "b", SnapshotPurpose.BACKUP_BASE_VALUE));
    }
    trees.ok(TestTrees.set("/", "mode: 0755"));
    trees.fails(Errno.EPERM, as(7, TestTrees.deleteSnapshot("/d", "b")));
    trees.ok(as(7, TestTrees.deleteSnapshot("/d/t", "b")));
  }
}
