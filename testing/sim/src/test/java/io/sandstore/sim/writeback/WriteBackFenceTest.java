package io.sandstore.sim.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.LockFence;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.writeback.JournalFile;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Changes under a lock are written back, and are committed only if no other client had the lock.
 */
class WriteBackFenceTest extends WriteBackFixture {
  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private final CompletableFuture<Boolean> reclaims = new CompletableFuture<>();
  private LockFence fence;
  private SandFile lock;

  private void lock(int files) throws IOException {
    fence = new LockFence(client);
    for (int i = files - 1; i >= 0; i--) {
      lock = client.open("/lock" + i, CREATE, 0644);
      fence.add(lock);
      assertThat(lock.flock(false, Duration.ZERO)).isTrue();
    }
    mount.list("");
  }

  private void save(String name) throws IOException {
    fence.call(
        () -> {
          mount.create(name, 0644, "ours");
          return true;
        });
  }

  private int pending() throws IOException {
    return new JournalFile(disk).read().pending().size();
  }

  private void takeAndReleaseLock() throws IOException {
    try (SandFile theirs = other.open("/lock0", CREATE, 0644)) {
      assertThat(theirs.flock(false, Duration.ZERO)).isTrue();
    }
  }

  @ParameterizedTest
  @CsvSource({"1,4", "64,4", "65,0"})
  void changesUnderUpTo64LocksStayLocalUntilAnUnlock(int locks, int expected) throws Exception {
    run(
        () -> {
          lock(locks);
          save("a");
          save("b");
          assertThat(pending()).isEqualTo(expected);
          lock.funlock();
          assertThat(pending()).isZero();
          assertThat(text("/d/b")).isEqualTo("ours");
        });
  }

  @Test
  void privateLocksCommitNothingUntilTheirHandleIsClosed() throws Exception {
    run(
        () -> {
          lock(1);
          LockFence.keepPrivate(lock);
          for (int i = 0; i < 100; i++) {
            commands = i == 50 ? 0 : commands; // The file is delegated by now.
            assertThat(lock.lock(0, 1, false, Duration.ZERO)).isTrue();
            save("f" + i);
            lock.unlock(0, 1);
          }
          assertThat(commands).isZero();
          lock.close();
          assertThat(pending()).isZero();
        });
  }

  @ParameterizedTest
  @CsvSource({"false,false", "false,true", "true,false", "true,true"})
  void changesOutliveTheirSessionUnlessAnotherClientHadTheLock(boolean killed, boolean contested)
      throws Exception {
    run(
        () -> {
          lock(2);
          save("a");
          save("b");
          mount.create("unfenced", 0644, "free");
          assertThat(pending()).isEqualTo(6);
          if (killed) {
            cluster.end("mount");
          }
          overtake(
              () -> {
                sleep(120);
                if (contested) {
                  takeAndReleaseLock();
                }
              });
          if (killed) {
            storage = WriteBack.Storage.of(Optional.of(disk));
            start("next");
            sleep(5);
          }
          assertThat(pending()).isZero();
          assertThat(text("/d/unfenced")).isEqualTo("free");
          if (contested) {
            assertThat(other.readdir("/d")).hasSize(1);
            assertThat(warnings)
                .singleElement()
                .asString()
                .contains("4 completed", "lock", "rescued");
          } else {
            assertThat(text("/d/a") + text("/d/b")).isEqualTo("oursours");
            assertThat(warnings).isEmpty();
          }
        });
  }

  @Test
  void rejectedChangeStopsLaterChangesUnderItsLock() throws Exception {
    run(
        () -> {
          mount.mkdir("gone", 0755);
          lock(1);
          save("gone/journal");
          overtake(() -> other.rmdir("/d/gone"));
          assertFails(
              () -> {
                fence.call(() -> lock.write(UTF_8.encode("page")));
                lock.flush();
              },
              Errno.ESTALE);
          assertThat(text("/lock0")).isEmpty();
          assertFails(lock::checkLocks, Errno.ESTALE);
        });
  }

  @Test
  void skippedChangeOfTimesKeepsTheLockAndTheLaterChanges() throws Exception {
    run(
        () -> {
          mount.create("stamp", 0644, "");
          lock(1);
          long stamp = mount.stat("stamp").inode();
          fence.call(() -> mount.caller().inode(stamp).setattr(AttributeChange.NONE.withMtime(1)));
          save("a");
          overtake(() -> overwrite("/d/stamp", "theirs"));
          assertThat(warnings).hasSize(1);
          assertThat(text("/d/a")).isEqualTo("ours");
          lock.checkLocks();
        });
  }

  @Test
  void nextMountCommitsChangesWhoseLocksTheKilledOneHadReclaimed() throws Exception {
    run(
        () -> {
          lock(1);
          save("a");
          overtake(
              () -> {
                sleep(120);
                cluster.observe(
                    sent -> {
                      if (sent.from().name.equals("mount")
                          && sent.header().getMutate().getCommand().hasOpenSession()) {
                        reclaims.complete(true);
                      }
                    });
                cluster.heal();
                host.clock().await(reclaims, Duration.ofMinutes(1));
                cluster.pause("mount", Duration.ofSeconds(5));
                sleep(1);
                cluster.end("mount");
              });
          assertThat(pending()).isEqualTo(2);
          storage = WriteBack.Storage.of(Optional.of(disk));
          start("next");
          sleep(5);
          assertThat(text("/d/a")).isEqualTo("ours");
        });
  }

  @Test
  void rejectedWriteFailsTheOtherHandlesOfItsFile() throws Exception {
    run(
        () -> {
          client.failHandlesTogether();
          mount.create("log", 0644, "start");
          sync();
          SandFile second = mount.caller().open(mount.stat("log").inode(), Set.of(OpenFlag.O_RDWR));
          mount.write("log", 5, "first");
          assertThat(pending()).isOne();
          overtake(() -> overwrite("/d/log", "other"));
          assertFails(second::checkLocks, Errno.EIO);
        });
  }
}
