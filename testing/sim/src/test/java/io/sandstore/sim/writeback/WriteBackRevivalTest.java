package io.sandstore.sim.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.SnapshotRestore;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.sim.ColdTreeFixture;
import io.sandstore.sim.WriteBackFixture;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Written-back changes of files that another client deletes and undeletes. */
class WriteBackRevivalTest extends WriteBackFixture {
  private static final List<String> FILES =
      List.of("unlinked", "moved", "replaced", "written", "log", "cut", "linked");

  private void createAndRevive() throws Exception {
    mount.mkdir("t", 0755);
    mount.mkdir("t/empty", 0755);
    mount.symlink("target", "t/symlink");
    for (String name : FILES) {
      mount.create("t/" + name, 0644, "old");
    }
    sync();
    new Snapshots(other).create("/d", "s");
    deleteAndUndelete(40);
    sleep(10);
    ColdTreeFixture.walk(mount, "t");
  }

  private void deleteAndUndelete(int secondsBetween) throws Exception {
    long inode = other.stat("/d/t/log").inode();
    new TreeDelete(other).remove("/d/t");
    sleep(secondsBetween);
    new SnapshotRestore(other).undelete("/d", "s", "t");
    assertThat(other.stat("/d/t/log").inode()).isEqualTo(inode);
  }

  private void changeEverything() throws Exception {
    mount.rmdir("t/empty");
    mount.unlink("t/symlink");
    mount.unlink("t/unlinked");
    mount.rename("t/moved", "t/elsewhere", false);
    mount.create("t/draft", 0644, "new");
    mount.rename("t/draft", "t/replaced", false);
    mount.write("t/written", 0, "new");
    mount.write("t/log", -1, "new");
    mount.rewrite("t/cut", ""); // Of all truncations, only O_TRUNC is written back.
    mount.link("t/linked", "t/second");
  }

  /** After 40 seconds the deleted files have been reaped. Earlier, they return as copies. */
  @ParameterizedTest
  @CsvSource({"raft, 40, true", "large, 40, false"})
  void pendingChangesLeaveRevivedFilesAlone(String profile, int seconds, boolean replayed)
      throws Exception {
    run(
        profile,
        () -> {
          createAndRevive();
          commands = 0;
          changeEverything();
          assertThat(commands).as("all changes are pending").isZero();
          overtake(
              () -> {
                if (replayed) {
                  cluster.end("mount");
                }
                deleteAndUndelete(seconds);
                if (replayed) {
                  start("successor");
                }
              });

          for (String name : FILES) {
            assertThat(text("/d/t/" + name)).as(name).isEqualTo("old");
          }
          List<String> names = mount.list("t");
          assertThat(names).contains("empty", "symlink").doesNotContain("elsewhere", "second");
          List<String> conflicts = names.stream().filter(n -> n.contains(".conflict-")).toList();
          assertThat(conflicts).as("of the replaced and the written file").hasSize(2);
          for (String name : conflicts) {
            assertThat(text("/d/t/" + name)).isEqualTo("new");
          }
          assertThat(rescued("files/d/t/log.part-at-3")).isEqualTo("new");
        });
  }

  @Test
  void changesMadeAfterARevivalCommitLate() throws Exception {
    run(
        () -> {
          createAndRevive();
          changeEverything();
          mount.write("t/log", -1, "er");
          mount.setattr("t", AttributeChange.NONE.withMode(0700));
          overtake(() -> sleep(12));
          sync();
          assertThat(warnings).isEmpty();
          assertThat(text("/d/t/log")).isEqualTo("oldnewer");
          assertThat(mount.list("t"))
              .containsExactly(
                  "cut", "elsewhere", "linked", "log", "replaced", "second", "written");
        });
  }
}
