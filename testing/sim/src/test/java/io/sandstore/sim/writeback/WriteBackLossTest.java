package io.sandstore.sim.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.mount.MountGenerations;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.KernelCalls;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Write-back near a limit and after a lost lease: what survives, and who learns of a loss. */
class WriteBackLossTest extends WriteBackFixture {

  private static final int RESERVE_MIB = 96;
  private static final String NEEDS_A_BLOCK = "x".repeat(50_000);

  private void leaveFree(int mebibytes) {
    cluster.names().forEach(name -> leaveFree(name, mebibytes));
  }

  private void leaveFree(String node, int mebibytes) {
    cluster.disk(node).capacityBytes = cluster.disk(node).used() + ((long) mebibytes << 20);
  }

  private void useNoDisk() {
    storage = WriteBack.Storage.of(Optional.empty());
  }

  private KernelCalls as(int uid) {
    return new KernelCalls(mount.cache(), client.as(Identity.of(uid, uid)), mount.root());
  }

  private static SandFile open(KernelCalls user, String path) throws IOException {
    return user.caller().open(user.stat(path).inode(), EnumSet.of(OpenFlag.O_RDONLY));
  }

  // --- Limits ---

  @ParameterizedTest
  @ValueSource(strings = {"disks", "followers", "heap"})
  void fullClusterFailsTheCallItself(String full) throws Exception {
    run(
        () -> {
          mount.create("kept", 0644, "kept");
          sync();
          String primary = cluster.primary(host);
          switch (full) {
            case "disks" -> leaveFree(40);
            case "heap" -> cluster.fillMemory();
            default ->
                cluster.names().stream()
                    .filter(name -> !name.equals(primary))
                    .forEach(name -> leaveFree(name, 40));
          }
          sleep(2);
          assertFails(() -> mount.create("a", 0644, NEEDS_A_BLOCK), Errno.ENOSPC);
          sync();
          assertThat(warnings).isEmpty();
        });
  }

  @Test
  void closeRepeatsTheLackOfSpaceThatFailedAFlush() throws Exception {
    run(
        () -> {
          leaveFree(60);
          mount.create("file", 0644, "");
          SandFile file =
              mount.caller().open(mount.stat("file").inode(), Set.of(OpenFlag.O_WRONLY));
          file.write(ByteBuffer.wrap(NEEDS_A_BLOCK.getBytes(UTF_8)));
          assertFails(file::flush, Errno.ENOSPC);
          assertFails(file::close, Errno.ENOSPC);
        });
  }

  @Test
  void busyClientWritesThroughOnlyWhileSpaceIsLow() throws Exception {
    run(
        () -> {
          for (int free : List.of(1000, 50, 500)) {
            leaveFree(RESERVE_MIB + free);
            for (int i = 0; i < 50; i++) {
              steps = i == 40 ? 0 : steps;
              mount.mkdir(free + "-" + i, 0755);
              host.clock().sleep(Duration.ofMillis(100));
            }
            assertThat(steps > 0).as("writes back with %d MiB", free).isEqualTo(free > 50);
          }
        });
  }

  @Test
  void pendingDataUsesTheReserveIfTheDisksFillSuddenly() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, NEEDS_A_BLOCK);
          assertThat(steps).isZero();
          leaveFree(RESERVE_MIB);
          sync();
          assertThat(text("/d/file")).isEqualTo(NEEDS_A_BLOCK);
        });
  }

  @Test
  void pendingChangesWaitForSpaceIfTheReserveIsGone() throws Exception {
    run(
        () -> {
          mount.create("a", 0644, NEEDS_A_BLOCK);
          mount.write("a", -1, "end");
          leaveFree(40);
          sleep(4);
          leaveFree(60); // Enough for metadata only.
          sleep(4);
          leaveFree(1000);
          sync();
          assertThat(text("/d/a")).isEqualTo(NEEDS_A_BLOCK + "end");
        });
  }

  @Test
  void spaceThatStaysExhaustedCostsOnlyTheChangesThatNeedIt() throws Exception {
    run(
        () -> {
          mount.create("large", 0644, NEEDS_A_BLOCK);
          mount.create("small", 0644, "text");
          leaveFree(60);
          assertFails(this::sync, Errno.ENOSPC);
          assertThat(text("/d/small")).isEqualTo("text");
          assertThat(warnings).singleElement().asString().contains("1 completed", "write /d/large");
          assertThat(rescued("files/d/large")).isEqualTo(NEEDS_A_BLOCK);
        });
  }

  @Test
  void writeToAFileOfAUserWithAQuotaFailsItself() throws Exception {
    run(
        () -> {
          new AccountBook(other)
              .addUser("ann", Account.User.newBuilder().setRole("user").setUid(501));
          new Quotas(other).setForUser(501, 1000, Quotas.UNLIMITED);
          sleep(3);
          mount.create("file", 0644, "");
          mount.setattr("file", AttributeChange.NONE.withUid(501));
          assertFails(() -> mount.write("file", 0, NEEDS_A_BLOCK), Errno.EDQUOT);
          sync();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void moveOfAnAncestorUnderAQuotaLosesNothing(boolean byTheMount) throws Exception {
    run(
        () -> {
          for (String path : List.of("limited", "top", "top/sub")) {
            other.mkdir("/d/" + path, 0777);
          }
          new Quotas(other).setForDirectory("/d/limited", 1000, Quotas.UNLIMITED);
          KernelCalls sub =
              new KernelCalls(mount.cache(), mount.caller(), mount.stat("top/sub").inode());
          sub.create("file", 0644, "");
          if (byTheMount) {
            mount.rename("top", "limited/top", false);
            assertFails(() -> sub.write("file", 0, NEEDS_A_BLOCK), Errno.EDQUOT);
          } else {
            sub.write("file", 0, NEEDS_A_BLOCK);
            assertFails(() -> other.rename("/d/top", "/d/limited/top"), Errno.EDQUOT);
          }
          sync();
          assertThat(steps).isPositive();
        });
  }

  @Test
  void chmodOfAnAncestorWaitsForAUsersPendingChanges() throws Exception {
    run(
        () -> {
          startAsUser();
          mount.create("file", 0644, "text");
          assertThat(steps).isZero();
          other.inode(1).setattr(AttributeChange.NONE.withMode(0700));
          sync();
          assertThat(text("/d/file")).isEqualTo("text");
        });
  }

  @Test
  void writesToAFullCacheWaitForEvictionAndAreNotLost() throws Exception {
    run(
        new CalmCluster(Map.of("SANDSTORE_CACHE_FULL", "evict")),
        () -> {
          other.xattrs("/d").set(CacheFiles.MARK, new byte[0]);
          for (int i = 0; i < 100; i++) {
            mount.create("old" + i, 0644, "text");
          }
          sync();
          cluster.fillMemory();
          mount.create("a", 0644, "first");
          mount.create("b", 0644, "second");
          // The eviction waits for the lease, whose holder waits for room, until the return limit.
          assertThat(time(this::sync)).isLessThan(Duration.ofSeconds(7));
          assertThat(text("/d/b")).isEqualTo("second");
        });
  }

  // --- Losses ---

  @Test
  void killedClientWithoutADiskLosesOnlyItsLastChangesAndItsSuccessorSaysSo() throws Exception {
    useNoDisk();
    run(
        () -> {
          mount.create("kept", 0644, "kept");
          mount.create("changed", 0644, "old");
          sync();
          mount.write("changed", 0, "new");
          mount.create("lost", 0644, "lost");
          cluster.end("mount");
          assertThat(time(() -> assertThat(other.readdir("/d")).hasSize(2))).isLessThan(LEASE);
          assertThat(text("/d/changed")).isEqualTo("old");

          start("successor");
          assertThat(warnings).singleElement().asString().contains("3 completed operations");
          long changed = mount.stat("changed").inode();
          writeBack.sync(mount.stat("kept").inode(), false);
          assertFails(() -> mount.create("next", 0644, ""), Errno.EIO);
          assertFails(() -> writeBack.sync(changed, false), Errno.EIO);
          assertFails(this::sync, Errno.EIO);

          mount.create("next", 0644, "");
          writeBack.sync(changed, false);
          sync();
        });
  }

  @Test
  void mountReportsALossAfterReconnectingButNotForAReusedInode() throws Exception {
    useNoDisk();
    run(
        () -> {
          mount.create("file", 0644, "old");
          sync();
          mount.write("file", 0, "lost");
          cluster.end("mount");
          Host process = cluster.begin("reconnecting");
          MountGenerations.run(storage, CalmCluster.client(process), CalmCluster.client(process));
          cluster.end("reconnecting");

          start("successor");
          writeBack.sync(mount.stat("file").inode(), false);
          assertFails(() -> mount.mkdir("next", 0755), Errno.EIO);
          mount.mkdir("next", 0755);
        });
  }

  @Test
  void clientThatLostItsLeaseDoesNotRemoveAnothersFile() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "mine");
          sync();
          mount.create("before", 0644, "");
          mount.unlink("file");
          mount.create("after", 0644, "");
          cluster.cutOff("mount", cluster.names());
          other.mkdir("/elsewhere", 0755);
          other.symlink("theirs", "/elsewhere/file");
          other.rename("/elsewhere/file", "/d/file");
          cluster.heal();

          assertFails(this::sync, Errno.EIO);
          assertThat(mount.list("")).containsExactly("after", "before", "file");
          assertThat(other.readlink("/d/file")).isEqualTo("theirs");
          assertThat(warnings).singleElement().asString().contains("changed by another client");
        });
  }

  @Test
  void lossFailsItsWriterAndTheRenameOfItsFileButNoOtherWrite() throws Exception {
    run(
        () -> {
          for (String name : List.of("real", "draft", "log")) {
            mount.create(name, 0644, name);
          }
          sync();
          SandFile draft =
              mount.caller().open(mount.stat("draft").inode(), EnumSet.of(OpenFlag.O_WRONLY));
          draft.write(ByteBuffer.allocate(10));
          draft.flush();
          cluster.cutOff("mount", cluster.names());
          overwrite("/d/draft", "newer");
          cluster.heal();
          host.clock().sleep(Duration.ofSeconds(10));

          mount.write("log", -1, " goes on");
          assertFails(() -> mount.mkdir("anyone", 0755), Errno.EIO);
          assertFails(() -> writeBack.sync(draft.inode(), false), Errno.EIO);
          assertFails(draft::close, Errno.EIO);
          assertFails(() -> mount.rename("draft", "real", false), Errno.EIO);
          assertFails(() -> client.rename("/d/draft", "/d/real"), Errno.EIO);
          assertThat(text("/d/real")).isEqualTo("real");
          assertThat(text("/d/log")).isEqualTo("log goes on");
        });
  }

  @Test
  void rejectedChangeDropsOnlyItsDependents() throws Exception {
    run(
        () -> {
          for (String name : List.of("real", "source", "obsolete")) {
            mount.create(name, 0644, name);
          }
          mount.mkdir("taken", 0755);
          String copied = mount.read("source");
          mount.list("");
          mount.create("taken/copy", 0644, copied);
          mount.create("first", 0644, NEEDS_A_BLOCK);
          mount.rename("taken/copy", "real", false);
          mount.unlink("source");
          mount.unlink("obsolete");
          mount.create("second", 0644, "text");
          overtake(() -> other.rmdir("/d/taken"));

          assertFails(this::sync, Errno.EIO);
          assertThat(mount.list("")).hasSize(5).contains("first", "real", "second", "source");
          assertThat(mount.read("real")).isEqualTo("real");
          assertThat(text("/d/first")).isEqualTo(NEEDS_A_BLOCK);
          assertThat(warnings).singleElement().asString().contains("4 completed", "/d/taken/copy");
          assertThat(text(conflictOf("real"))).isEqualTo("source");
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void rejectedChangeOfAccessDropsLaterWrites(boolean chmod) throws Exception {
    run(
        () -> {
          mount.create("file", 0640, "old");
          sync();
          AttributeChange none = AttributeChange.NONE;
          mount.setattr("file", chmod ? none.withMode(0600) : none.withGid(7));
          mount.write("file", -1, " secret");
          mount.create("unrelated", 0644, "text");
          overtake(() -> overwrite("/d/file", "newer"));

          assertFails(this::sync, Errno.EIO);
          assertThat(text("/d/file")).isEqualTo("newer");
          assertThat(text("/d/unrelated")).isEqualTo("text");
        });
  }

  @Test
  void rejectedMoveToAnotherDirectoryDropsLaterWrites() throws Exception {
    run(
        () -> {
          mount.mkdir("private", 0700);
          mount.create("private/file", 0644, "old");
          mount.create("file", 0644, "public");
          sync();
          mount.rename("file", "private/file", false);
          mount.write("private/file", -1, " secret");
          overtake(
              () -> {
                other.unlink("/d/private/file");
                other.rmdir("/d/private");
              });

          assertFails(this::sync, Errno.EIO);
          assertThat(text("/d/file")).isEqualTo("public");
        });
  }

  @Test
  void lateChangesDoNotOverwriteNewerOnes() throws Exception {
    run(
        () -> {
          List<String> names = List.of("written", "extended", "unlinked", "replaced", "dated");
          for (String name : names) {
            mount.create(name, 0644, "old");
          }
          for (String name : List.of("log", "private", "gone")) {
            mount.create(name, 0600, "old");
          }
          sync();
          mount.write("written", 0, "stale");
          mount.write("written", 0, "again");
          mount.write("extended", 3, "stale");
          mount.unlink("unlinked");
          mount.create("draft", 0644, "stale");
          mount.rename("draft", "replaced", false);
          mount.setattr("dated", AttributeChange.NONE.withMtime(Instant.EPOCH));
          mount.setattr("private", AttributeChange.NONE.withMode(0666));
          mount.write("gone", -1, "stale");
          mount.write("log", -1, " and late");
          overtake(
              () -> {
                for (String name : names) {
                  overwrite("/d/" + name, "newer");
                }
                overwrite("/d/log", "newer");
                other.unlink("/d/gone");
                other
                    .inode(other.stat("/d/private").inode())
                    .setattr(AttributeChange.NONE.withMode(0600));
              });

          for (String name : names) {
            assertThat(text("/d/" + name)).as(name).isEqualTo("newer");
            assertThat(mount.read(name)).as(name).isEqualTo("newer");
          }
          assertThat(other.stat("/d/dated").mtime()).isAfter(Instant.EPOCH);
          assertThat(other.stat("/d/private").mode() & 0777).isEqualTo(0600);
          assertThat(text("/d/log")).isEqualTo("newer and late");
          assertThat(text(conflictOf("replaced"))).isEqualTo("stale");
          assertThat(text(conflictOf("written"))).isEqualTo("again");
          assertThat(rescued("files/d/extended.part-at-3")).isEqualTo("stale");
          assertThat(rescued("files/d/gone.part-at-3")).isEqualTo("stale");
          assertThat(warnings).hasSize(7);
        });
  }

  @Test
  void changesThatCommitLateWithoutAConflictAllSurvive() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "old");
          mount.write("file", 0, "new");
          mount.setattr("file", AttributeChange.NONE.withMtime(Instant.EPOCH));
          overtake(() -> sleep(12));
          sync();
          assertThat(text("/d/file")).isEqualTo("new");
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void lossIsReportedToEachAffectedUserAndToNoOthersChange(boolean killed) throws Exception {
    useNoDisk();
    run(
        () -> {
          as(1).create("1", 0644, "old");
          as(2).create("2", 0644, "old");
          sync();
          as(1).write("1", 0, "lost");
          as(2).write("2", 0, "lost");
          if (killed) {
            cluster.end("mount");
            start("successor");
          } else {
            overtake(
                () -> {
                  overwrite("/d/1", "newer");
                  overwrite("/d/2", "newer");
                });
          }

          as(3).mkdir("bystander", 0755);
          for (int uid : List.of(1, 2)) {
            assertFails(() -> as(uid).mkdir("next" + uid, 0755), Errno.EIO);
            as(uid).mkdir("next" + uid, 0755);
            assertFails(open(as(3), "" + uid)::fsync, Errno.EIO);
            assertFails(open(as(uid), "" + uid)::fsync, Errno.EIO);
            open(as(uid), "" + uid).fsync();
            for (long directory : List.of(mount.root(), 1L)) {
              assertFails(writeBack.openDirectory(as(uid).caller(), directory)::sync, Errno.EIO);
              writeBack.openDirectory(as(uid).caller(), directory).sync();
            }
          }
        });
  }

  @Test
  void lossIsReportedOnceToEachOpenDescriptor() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "old");
          sync();
          List<Action> syncs = new ArrayList<>();
          for (int i = 0; i < 3; i++) {
            syncs.add(open(mount, "file")::fsync);
            syncs.add(writeBack.openDirectory(mount.caller(), mount.root())::sync);
          }
          mount.write("file", 0, "lost");
          overtake(() -> overwrite("/d/file", "newer"));
          for (Action sync : syncs) {
            assertFails(sync, Errno.EIO);
            sync.run();
          }
        });
  }
}
