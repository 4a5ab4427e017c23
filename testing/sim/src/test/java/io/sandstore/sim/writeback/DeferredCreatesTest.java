package io.sandstore.sim.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DeferredCreates;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commits of new files on a mount without write-back, and what other clients see of them. */
class DeferredCreatesTest extends WriteBackFixture {

  private DeferredCreates creates;

  @Override
  protected void enable() throws IOException {
    creates = DeferredCreates.enable(client, storage.memory(), warnings::add);
  }

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  /** Takes the lease and the inode numbers, which the first file of a burst pays for. */
  private void warmUp() throws IOException {
    mount.create("first", 0644, "");
    commands = 0;
  }

  /** Ends the mount so that nothing pending can be committed, and waits out its leases. */
  private void crash() throws InterruptedException {
    cluster.end("mount");
    sleep(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void extractedFileTakesOneCommitAndIsDurableWhenClosed(String profile) throws Exception {
    run(
        profile,
        () -> {
          warmUp();
          Instant time = Instant.ofEpochSecond(1000);
          mount.mkdir("sub", 0755);
          for (int i = 0; i < 20; i++) {
            try (SandFile file = mount.create("sub/" + i, 0600)) {
              file.truncate(6);
              file.write(bytes("text"), 0);
              assertThat(file.stat().size()).isEqualTo(6);
              file.setattr(AttributeChange.NONE.withMtime(time));
              file.setattr(AttributeChange.NONE.withUid(7).withGid(8));
              file.setattr(AttributeChange.NONE.withMode(0644));
            }
          }
          assertThat(commands).isEqualTo(1 + 20);
          crash();
          assertThat(text("/d/sub/19")).isEqualTo("text\0\0");
          assertThat(other.stat("/d/sub/19"))
              .extracting("mode", "uid", "gid", "mtimeMs")
              .containsExactly(0644, 7, 8, time.toEpochMilli());
        });
  }

  @Test
  void threadsThatWriteFileAfterFileShareEachCommit() throws Exception {
    run(
        () -> {
          warmUp();
          List<CompletableFuture<Boolean>> writers = new ArrayList<>();
          for (int i = 0; i < 8; i++) {
            int writer = i;
            writers.add(Uninterrupted.start(host, "writer", () -> writeFiles(writer, 20)));
          }
          writers.forEach(CompletableFuture::join);
          assertThat(commands).isBetween(20, 24);
          assertThat(other.readdir("/d")).hasSize(1 + 8 * 20);
        });
  }

  private boolean writeFiles(int writer, int count) throws IOException {
    for (int i = 0; i < count; i++) {
      Waits.sleep(host.clock(), Duration.ofNanos(20_000L * (1 + writer)));
      try (SandFile file = mount.create(writer + "-" + i, 0644)) {
        file.write(ByteBuffer.allocate(40_000), 0);
      }
    }
    return true;
  }

  @Test
  void logWhoseSizeIsCheckedAfterEachWriteGetsFewSteps() throws Exception {
    run(
        () -> {
          warmUp();
          steps = 0;
          try (SandFile file = mount.create("log", 0644)) {
            for (int i = 1; i <= 100; i++) {
              file.write(bytes("x"), 100 - i);
              assertThat(file.stat().size()).isEqualTo(100);
            }
          }
          assertThat(steps).isEqualTo(2);
          assertThat(text("/d/log")).isEqualTo("x".repeat(100));
        });
  }

  @Test
  void fileThatStaysOpenIsCommittedAfter100Ms() throws Exception {
    run(
        () -> {
          warmUp();
          mount.create("open", 0644);
          host.clock().sleep(Duration.ofMillis(90));
          assertThat(commands).isZero();
          host.clock().sleep(Duration.ofMillis(20));
          assertThat(commands).isOne();
          host.clock().sleep(ROUND_TRIPS);
          crash();
          assertThat(other.stat("/d/open").isFile()).isTrue();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"close", "fsync", "rename", "unlink", "lock", "mkdir"})
  void durableCallCommitsTheCreatesBeforeIt(String call) throws Exception {
    run(
        () -> {
          warmUp();
          SandFile old = mount.caller().open(mount.stat("first").inode(), Set.of(OpenFlag.O_RDWR));
          mount.create("open", 0644);
          assertThat(commands).isZero();
          switch (call) {
            case "close" -> mount.create("second", 0644).close();
            case "fsync" -> old.fsync();
            case "rename" -> mount.rename("first", "second", false);
            case "unlink" -> mount.unlink("first");
            case "lock" -> old.flock(false, Duration.ZERO);
            default -> mount.mkdir("sub", 0755);
          }
          crash();
          assertThat(other.stat("/d/open").isFile()).isTrue();
        });
  }

  @Test
  void changeAfterTheFirstFlushIsDurableWhenItReturns() throws Exception {
    run(
        () -> {
          warmUp();
          SandFile file = mount.create("file", 0644);
          file.flush();
          file.setattr(AttributeChange.NONE.withMode(0600));
          file.truncate(3);
          crash();
          assertThat(other.stat("/d/file")).extracting("mode", "size").containsExactly(0600, 3L);
        });
  }

  @Test
  void otherClientSeesAnOpenFileAndCannotCreateIt() throws Exception {
    run(
        () -> {
          warmUp();
          mount.create("one", 0644).setattr(AttributeChange.NONE.withMode(0640));
          assertThat(commands).isZero();
          assertThat(other.stat("/d/one").mode()).isEqualTo(0640);
          sleep(3);
          mount.create("two", 0644);
          var exclusive = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
          assertFails(() -> other.open("/d/two", exclusive, 0644), Errno.EEXIST);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"index.lock", "LOCK", ".lockfile", "postmaster.pid", "LCK..ttyS0"})
  void conventionalLockFileIsCommittedWhenItIsOpened(String name) throws Exception {
    run(
        () -> {
          warmUp();
          mount.create("block.c", 0644);
          assertThat(commands).isZero();
          mount.create(name, 0644);
          crash();
          assertThat(other.stat("/d/" + name).isFile()).isTrue();
        });
  }

  @Test
  void createSurvivesAnOutageLongerThanTheSession() throws Exception {
    run(
        () -> {
          warmUp();
          SandFile file = mount.create("file", 0644);
          file.write(bytes("text"));
          overtake(() -> sleep(900));
          file.close();
          assertThat(text("/d/file")).isEqualTo("text");
          assertThat(warnings).isEmpty();
        });
  }

  @Test
  void loserOfANameIsFencedAndOtherProgramsAreNot() throws Exception {
    run(
        () -> {
          warmUp();
          DeferredCreates.Fence loser = creates.newFence();
          SandFile data = mount.caller().open(mount.stat("first").inode(), Set.of(OpenFlag.O_RDWR));
          SandFile mutex = loser.call(() -> mount.create("mutex", 0644));
          SandFile guarded = loser.call(() -> mount.create("guarded", 0644));
          loser.call(() -> data.write(bytes("stale")));
          SandFile unrelated = creates.newFence().call(() -> mount.create("unrelated", 0644));
          overtake(() -> overwrite("/d/mutex", "winner"));

          assertFails(() -> mutex.write(bytes("loser")), Errno.ESTALE);
          assertFails(guarded::flush, Errno.ESTALE);
          assertFails(data::flush, Errno.ESTALE);
          assertFails(() -> loser.call(() -> mount.create("later", 0644)), Errno.ESTALE);
          unrelated.close();
          assertThat(mount.list("")).isEqualTo(List.of("first", "mutex", "unrelated"));
          assertThat(text("/d/mutex")).isEqualTo("winner");
          assertThat(text("/d/first")).isEmpty();
        });
  }

  @Test
  void closeFailsIfTheDirectoryWasRemovedDuringAnOutage() throws Exception {
    run(
        () -> {
          mount.mkdir("sub", 0755);
          SandFile file = mount.create("sub/file", 0644);
          overtake(() -> other.rmdir("/d/sub"));
          assertFails(file::close, Errno.EIO);
          mount.create("next", 0644, "text");
          assertThat(text("/d/next")).isEqualTo("text");
        });
  }

  @Test
  void mkdirThatLosesItsNameGetsTheExactError() throws Exception {
    run(
        () -> {
          warmUp();
          cluster.cutOff("mount", cluster.names());
          host.threads().start("rival", this::takeNameAndHeal);
          assertFails(() -> mount.mkdir("sub", 0755), Errno.EEXIST);
          mount.create("sub/file", 0644, "text");
          assertThat(other.readdir("/d")).hasSize(2);
        });
  }

  private void takeNameAndHeal() {
    try {
      other.mkdir("/d/sub", 0777);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    cluster.heal();
  }

  @ParameterizedTest
  @ValueSource(strings = {"files", "write", "truncate"})
  void fullQuotaFailsTheFileThatDoesNotFit(String how) throws Exception {
    run(
        () -> {
          boolean files = how.equals("files");
          new Quotas(other).setForDirectory("/d", files ? 0 : 4_000_000, files ? 401 : 0);
          sleep(3);
          for (int i = 0; i < 400; i++) {
            fill("file" + i, how);
          }
          assertThat(commands).as("most take one commit").isLessThan(500);
          assertFails(() -> fill("more", how), Errno.EDQUOT);
          assertThat(warnings).isEmpty();
        });
  }

  private void fill(String name, String how) throws IOException {
    try (SandFile file = mount.create(name, 0644)) {
      if (how.equals("truncate")) {
        file.truncate(10_000);
      }
      file.write(ByteBuffer.allocate(how.equals("write") ? 10_000 : 1));
    }
  }

  @Test
  void fullHeapFailsTheCloseWithoutADelay() throws Exception {
    run(
        () -> {
          warmUp();
          SandFile file = mount.create("file", 0644);
          cluster.fillMemory();
          assertThat(time(() -> assertFails(file::close, Errno.ENOSPC)))
              .isLessThan(Duration.ofSeconds(5));
          assertThat(mount.list("")).containsExactly("first");
        });
  }
}
