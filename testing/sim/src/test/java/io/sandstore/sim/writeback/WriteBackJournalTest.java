package io.sandstore.sim.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.writeback.JournalFile;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What write-back has accepted survives outages, kills, power losses and conflicts. */
class WriteBackJournalTest extends WriteBackFixture {

  private static final String LARGE = "x".repeat(50_000);

  private int pending() throws IOException {
    return new JournalFile(disk).read().pending().size();
  }

  private void save() throws IOException {
    int before = pending();
    mount.mkdir("notes", 0755);
    mount.create("notes/temporary", 0644, LARGE);
    mount.write("notes/temporary", -1, "end");
    mount.rename("notes/temporary", "notes/draft", false);
    assertThat(pending()).isEqualTo(before + 5);
  }

  private void assertSaved() throws IOException {
    assertThat(text("/d/notes/draft")).isEqualTo(LARGE + "end");
    assertThat(pending()).isZero();
    assertThat(warnings).isEmpty();
    sync();
  }

  /** Starts a client that shares only the disk with the previous one. */
  private void mountAgain(String process) throws IOException {
    storage = WriteBack.Storage.of(Optional.of(disk));
    start(process);
  }

  @Test
  void changesOutlastTheSessionAndARestartOfTheClusterAndKeepTheirMtime() throws Exception {
    run(
        () -> {
          save();
          FileStat shown = mount.stat("notes/draft");
          overtake(
              () -> {
                assertFails(this::sync, Errno.ETIMEDOUT);
                cluster.restartAll();
                cluster.cutOff("mount", cluster.names());
                sleep(700);
                assertThat(other.readdir("/d")).isEmpty();
              });
          assertSaved();
          FileStat stored = other.stat("/d/notes/draft");
          assertThat(stored.inode()).isEqualTo(shown.inode());
          assertThat(stored.mtime()).isEqualTo(shown.mtime());
          assertThat(stored.ctimeMs()).isGreaterThan(shown.ctimeMs() + 600_000);

          mount.create("next", 0644, "");
          assertThat(pending()).as("write-back resumes").isOne();
        });
  }

  private int journalBytes() {
    return disk.contentOf(JournalFile.NAME).remaining();
  }

  @Test
  void journalIsTruncatedWhenItIsIdleAndNotAtEverySync() throws Exception {
    run(
        () -> {
          mount.create("log", 0644, "");
          sleep(1);
          int header = journalBytes();
          for (int i = 0; i < 3; i++) {
            mount.write("log", -1, "record");
            sync();
            assertThat(pending()).isZero();
            assertThat(journalBytes()).isGreaterThan(header);
          }
          sleep(1);
          assertThat(journalBytes()).isEqualTo(header);
        });
  }

  @Test
  void successorShowsThePendingChangesInItsFirstResponse() throws Exception {
    run(
        () -> {
          save();
          cluster.end("mount");
          start("successor");
          assertThat(mount.list("notes")).containsExactly("draft");
          assertSaved();
        });
  }

  @Test
  void batchWhoseResponseWasLostIsAppliedOnce() throws Exception {
    run(
        () -> {
          save();
          ByteString before = ByteString.copyFrom(disk.contentOf(JournalFile.NAME));
          sleep(1);
          cluster.end("mount");
          disk.open(JournalFile.NAME, false).write(before.asReadOnlyByteBuffer(), 0);
          assertThat(pending()).isEqualTo(5);
          mountAgain("successor");
          sync();
          assertSaved();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"persist", "second", "full disk", "close"})
  void changesSurviveAPowerLoss(String after) throws Exception {
    run(
        () -> {
          save();
          cluster.cutOff("mount", cluster.names());
          switch (after) {
            case "persist" -> writeBack.persist();
            case "full disk" -> {
              disk.capacityBytes = disk.used();
              assertFails(() -> mount.write("notes/draft", -1, LARGE), Errno.ETIMEDOUT);
              disk.capacityBytes = Long.MAX_VALUE;
              warnings.clear();
            }
            case "second" -> sleep(1);
            default -> assertFails(writeBack::close, Errno.ETIMEDOUT);
          }
          cluster.end("mount");
          disk.loseUnforced();
          mountAgain("rebooted");
          sleep(3);
          assertSaved();
        });
  }

  @Test
  void journalStaysBoundedAndNeedsNoFsyncWhileTheClusterKeepsUp() throws Exception {
    run(
        () -> {
          List<SimDisk.Change> changes = new ArrayList<>();
          disk.observer = (change, _) -> changes.add(change);
          mount.create("file", 0644, "");
          for (int i = 0; i < 1400; i++) {
            mount.write("file", 0, LARGE);
            assertThat(disk.used()).isLessThan(65 << 20);
          }
          sync();
          assertThat(steps).isEqualTo(1401);
          assertThat(disk.used()).isLessThanOrEqualTo(4096);
          assertThat(changes).containsOnly(SimDisk.Change.NAME, SimDisk.Change.WRITE);
        });
  }

  @Test
  void fullLocalDiskMakesTheClientWriteThroughUntilThereIsRoom() throws Exception {
    run(
        () -> {
          disk.capacityBytes = 10_000;
          mount.create("file", 0644, LARGE);
          assertThat(pending()).isZero();
          assertThat(text("/d/file")).isEqualTo(LARGE);
          assertThat(warnings).singleElement().asString().contains("No space");

          disk.capacityBytes = Long.MAX_VALUE;
          sleep(6);
          save();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void conflictingNamesMoveAsideWithTheirLaterChanges(boolean killedMidway) throws Exception {
    run(
        () -> {
          String longest = "\u00e9".repeat(127);
          mount.create("lock", 0644, "index");
          save();
          mount.create(longest, 0644, "mine");
          mount.rename("lock", "index", false);
          cluster.cutOff("mount", cluster.names());
          other.mkdir("/d/notes", 0755);
          overwrite("/d/lock", "theirs");
          overwrite("/d/" + longest, "theirs");
          cluster.heal();
          if (killedMidway) {
            while (warnings.isEmpty()) {
              host.clock().sleep(Duration.ofMillis(1));
            }
            cluster.end("mount");
            assertThat(pending()).isPositive();
            start("successor");
          }
          assertFails(this::sync, Errno.EIO);
          assertThat(text(conflictOf("notes") + "/draft")).isEqualTo(LARGE + "end");
          assertThat(text(conflictOf("\u00e9"))).isEqualTo("mine");
          assertThat(text("/d/" + longest)).isEqualTo("theirs");
          assertThat(text("/d/lock")).isEqualTo("theirs");
          assertThat(text("/d/index")).isEqualTo("index");
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"full", "full and killed", "no inodes", "no inodes and killed"})
  void conflictOnAFullLocalDiskBlocksNothingAndIsRescuedWhenThereIsSpace(String state)
      throws Exception {
    run(
        () -> {
          mount.mkdir("doomed", 0755);
          sync();
          mount.create("doomed/draft", 0644, LARGE);
          mount.create("taken", 0644, "mine");
          mount.create("unrelated", 0644, "kept");
          disk.capacityBytes = disk.used();
          boolean hasInodes = state.startsWith("full");
          disk.capacityFiles = hasInodes ? Long.MAX_VALUE : 1;
          overtake(
              () -> {
                other.rmdir("/d/doomed");
                overwrite("/d/taken", "theirs");
              });
          assertFails(() -> mount.mkdir("reports", 0755), Errno.EIO);
          sleep(70);
          mount.create("later", 0644, "written through");
          assertThat(text("/d/later")).isEqualTo("written through");
          assertThat(pending()).isPositive();
          if (state.endsWith("killed")) {
            cluster.end("mount");
            disk.loseUnforced();
            mountAgain("rebooted");
            sleep(3);
          }

          disk.capacityBytes = Long.MAX_VALUE;
          disk.capacityFiles = Long.MAX_VALUE;
          sleep(3);
          disk.loseUnforced();
          assertThat(rescued("files/d/doomed/draft")).isEqualTo(LARGE);
          assertThat(hasInodes ? text("/d/unrelated") : rescued("files/d/unrelated"))
              .isEqualTo("kept");
          assertThat(hasInodes ? text(conflictOf("taken")) : rescued("files/d/taken"))
              .isEqualTo("mine");
          assertThat(disk.exists(JournalFile.UNDECIDED)).isFalse();
        });
  }

  @Test
  void failedRenameDoesNotDivertALaterFileOfTheSameName() throws Exception {
    run(
        () -> {
          mount.create("a", 0644, "old");
          sync();
          mount.rename("a", "b", false);
          mount.rename("b", "c", false);
          mount.create("b", 0644, "new");
          overtake(() -> other.unlink("/d/a"));
          assertThat(mount.list("")).containsExactly("b");
        });
  }

  @Test
  void rescueIsReportedBeforeItsChangesLeaveTheJournal() throws Exception {
    run(
        () -> {
          save();
          List<Integer> reports = new ArrayList<>();
          overtake(
              () -> {
                other.rmdir("/d");
                disk.observer =
                    (change, path) -> {
                      if (change == SimDisk.Change.WRITE && path.equals(JournalFile.NAME)) {
                        reports.add(warnings.size());
                      }
                    };
              });
          assertThat(reports).containsOnly(1);
        });
  }

  @Test
  void dataThatExceedsANewQuotaIsRescued() throws Exception {
    run(
        () -> {
          save();
          overtake(() -> new Quotas(other).setForDirectory("/d", 1000, Quotas.UNLIMITED));
          assertFails(this::sync, Errno.EDQUOT);
          assertThat(rescued("files/d/notes/draft")).isEqualTo(LARGE + "end");
        });
  }

  @Test
  void anotherIdentityRescuesTheJournalInsteadOfCommittingIt() throws Exception {
    run(
        () -> {
          startAsUser();
          mount.cache().lookup(mount.caller(), 1, "d");
          save();
          cluster.end("mount");
          mountAgain("admin");
          assertFails(this::sync, Errno.EIO);
          assertThat(other.readdir("/d")).isEmpty();
          assertThat(rescued("files/d/notes/draft")).isEqualTo(LARGE + "end");
        });
  }

  @Test
  void journalOfAnotherClusterIsRescued() throws Exception {
    run(this::save);
    storage = WriteBack.Storage.of(Optional.of(disk));
    run(
        new CalmCluster(Map.of(), 77),
        () -> {
          assertThat(other.readdir("/d")).isEmpty();
          assertThat(warnings).singleElement().asString().contains("another cluster");
          assertThat(rescued("files/d/notes/draft")).isEqualTo(LARGE + "end");
        });
  }

  @Test
  void corruptJournalIsKeptAndReported() throws Exception {
    run(
        () -> {
          save();
          cluster.end("mount");
          disk.open(JournalFile.NAME, false).write(ByteBuffer.allocate(1), 10_000);
          start("successor");
          assertFails(this::sync, Errno.EIO);
          assertThat(mount.list("notes")).containsExactly("temporary");
          assertThat(disk.used("rescued/corrupt-journal")).isGreaterThan(LARGE.length());
        });
  }
}
