package io.sandstore.sim.writeback;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Write-back under quotas and snapshots, and quotas that are set on large trees. */
class WriteBackQuotaTest extends WriteBackFixture {
  private static final int MIB = 1 << 20;

  private SandFile otherFile;

  private void limit(long bytes, long files) throws Exception {
    new Quotas(other).setForDirectory("/d", bytes, files);
    outlastContention();
  }

  private void outlastContention() throws Exception {
    host.clock().sleep(Duration.ofSeconds(3));
    mount.list("");
    commands = 0;
    steps = 0;
  }

  private Quotas.Quota usage() throws IOException {
    return new Quotas(other).at("/d").getFirst();
  }

  private void createFiles(String prefix, int count) throws IOException {
    mount.mkdir(prefix, 0755);
    for (int i = 0; i < count; i++) {
      mount.create(prefix + "/" + i, 0644, "text");
    }
  }

  private void growOtherFile(long size) throws IOException {
    otherFile.truncate(size);
  }

  /** Leaves 1,000 acknowledged bytes pending under a limit of 1 MiB. */
  private void leaveWritePending() throws Exception {
    mount.mkdir("sub", 0777);
    mount.create("sub/other", 0644, "");
    mount.mkdir("own", 0777);
    otherFile = other.open("/d/sub/other", Set.of(OpenFlag.O_WRONLY), 0);
    limit(MIB, 0);
    mount.create("own/file", 0644, "x".repeat(1000));
    assertThat(steps).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void filesUnderAQuotaShareCommits(boolean ofUser) throws Exception {
    run(
        () -> {
          if (ofUser) {
            startAsUser();
            new Quotas(other).setForUser(501, 1 << 30, 100_000);
            outlastContention();
          } else {
            limit(1 << 30, 100_000);
          }
          createFiles("tree", 200);
          sync();
          assertThat(steps).isEqualTo(1 + 2 * 200);
          assertThat(commands).isLessThanOrEqualTo(5);
          assertThat(new Quotas(other).list().getFirst().bytes()).isEqualTo(4 * 200);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void callThatExceedsTheLimitFailsItselfAndNothingIsLost(boolean files) throws Exception {
    run(
        () -> {
          limit(files ? 0 : 4_000_000, files ? 401 : 0);
          String text = files ? "" : "x".repeat(10_000);
          for (int i = 0; i < 400; i++) {
            mount.create("file" + i, 0644, text);
          }
          assertFails(() -> mount.create("more", 0644, "x"), Errno.EDQUOT);
          sync();
          assertThat(warnings).isEmpty();
          assertThat(commands).isLessThan(120);
          assertThat(files ? usage().files() : usage().bytes()).isEqualTo(files ? 401 : 4_000_000);
        });
  }

  @Test
  void anotherClientGetsAllFreeSpaceButNotWhatWasAcknowledged() throws Exception {
    run(
        () -> {
          leaveWritePending();
          growOtherFile(MIB - 1000);
          assertFails(() -> growOtherFile(MIB - 999), Errno.EDQUOT);
          sync();
          assertThat(usage().bytes()).isEqualTo(MIB);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"clone", "rename", "restore"})
  void treeFromElsewhereGetsReservedSpace(String how) throws Exception {
    run(
        () -> {
          String source = how.equals("restore") ? "/d/target" : "/source";
          other.mkdir(source, 0777);
          other.mkdir("/d/into", 0777);
          other.open(source + "/big", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644).close();
          other.truncate(source + "/big", MIB - 1000);
          if (how.equals("restore")) {
            new Snapshots(other).create(source, "s");
            other.unlink(source + "/big");
          }
          leaveWritePending();
          switch (how) {
            case "clone" -> new Workspaces(other).clone(source, "/d/into/copy");
            case "rename" -> other.rename(source, "/d/into/copy");
            default -> new Snapshots(other).restore(source, "s");
          }
          sync();
          assertThat(usage().bytes()).isEqualTo(MIB);
        });
  }

  @Test
  void pendingWriteKeepsItsSpaceThroughAFailover() throws Exception {
    run(
        () -> {
          leaveWritePending();
          cluster.isolate("mount");
          cluster.kill(cluster.primary(host));
          host.clock().sleep(Duration.ofSeconds(3));
          assertFails(() -> growOtherFile(MIB), Errno.EDQUOT);
          growOtherFile(MIB / 4 * 3);
          cluster.heal();
          sync();
          assertThat(text("/d/own/file")).hasSize(1000);
          assertThat(warnings).isEmpty();
        });
  }

  @Test
  void reservationOfAnIdleMountIsReturned() throws Exception {
    run(
        () -> {
          leaveWritePending();
          host.clock().sleep(Duration.ofSeconds(2));
          cluster.end("mount");
          growOtherFile(MIB - 1000);
          assertThat(usage().bytes()).isEqualTo(MIB);
        });
  }

  @Test
  void reservationOfAKilledMountExpires() throws Exception {
    run(
        () -> {
          leaveWritePending();
          cluster.end("mount");
          assertFails(() -> growOtherFile(MIB), Errno.EDQUOT);
          host.clock().sleep(Duration.ofSeconds(70));
          growOtherFile(MIB);
        });
  }

  @Test
  void renameIntoAFullQuotaFailsItself() throws Exception {
    run(
        () -> {
          mount.mkdir("full", 0777);
          new Quotas(other).setForDirectory("/d/full", 1, 0);
          outlastContention();
          mount.create("file", 0644, "text");
          assertFails(() -> mount.rename("file", "full/file", false), Errno.EDQUOT);
          sync();
        });
  }

  @Test
  void snapshotIncludesPendingChangesAndWriteBackResumes() throws Exception {
    run(
        () -> {
          mount.create("before", 0644, "text");
          assertThat(steps).isZero();
          new Snapshots(other).create("/d", "s");
          assertThat(text("/d/.snapshots/s/before")).isEqualTo("text");
          outlastContention();
          for (int i = 0; i < 100; i++) {
            mount.create("after" + i, 0644, "text");
          }
          mount.unlink("before");
          sync();
          assertThat(steps).isEqualTo(2 * 100 + 1);
          assertThat(commands).isLessThanOrEqualTo(3);
        });
  }

  @Test
  void hiddenSnapshotDirectoryMakesTheCallItselfFail() throws Exception {
    run(
        () -> {
          mount.mkdir("sub", 0777);
          new Snapshots(other).create("/d/sub", "s");
          outlastContention();
          mount.create("sub/file", 0644, "");
          mount.list("sub");
          mount.unlink("sub/file");
          assertFails(() -> mount.rmdir("sub"), Errno.ENOTEMPTY);
          assertFails(() -> mount.mkdir("sub/.snapshots", 0755), Errno.EEXIST);
          sync();
        });
  }

  /** Calls an action when a process sends its second step. */
  private void atSecondStep(String process, Runnable action) {
    AtomicInteger sent = new AtomicInteger();
    cluster.observe(
        message -> {
          if (message.from().name.equals(process)
              && message.header().getMutate().getCommand().hasAdvanceQuotas()
              && sent.incrementAndGet() == 2) {
            host.threads().start("fault", action);
          }
        });
  }

  @Test
  void quotaOfALargeTreeIsSetThroughAFailover() throws Exception {
    run(
        () -> {
          createFiles("tree", 3500);
          SandstoreClient admin = CalmCluster.client(cluster.begin("admin"));
          String primary = cluster.primary(host);
          atSecondStep("admin", () -> cluster.kill(primary));
          new Quotas(admin).setForDirectory("/d", 0, 3502);
          assertThat(cluster.primary(host)).isNotEqualTo(primary);
          assertThat(usage().files()).isEqualTo(3502);
          assertFails(() -> mount.mkdir("more", 0755), Errno.EDQUOT);

          new Quotas(admin).setForDirectory("/d", 0, 0);
          mount.mkdir("more", 0755);
          assertThat(new Quotas(admin).list()).isEmpty();
        });
  }

  @Test
  void primaryCompletesTheStepsOfAClientThatIsCutOff() throws Exception {
    run(
        () -> {
          createFiles("tree", 3500);
          Quotas admin = new Quotas(CalmCluster.client(cluster.begin("admin")));
          atSecondStep("admin", () -> cluster.isolate("admin"));
          assertThatThrownBy(() -> admin.setForDirectory("/d", 0, 9999))
              .isInstanceOf(IOException.class);
          assertThat(usage().files()).isEqualTo(3502);
        });
  }
}
