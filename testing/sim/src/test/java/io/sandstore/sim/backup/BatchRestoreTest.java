package io.sandstore.sim.backup;

import static io.sandstore.sim.BatchCluster.content;
import static io.sandstore.sim.backup.BackupTest.all;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Backups;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header.BodyCase;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Restoring small files with batch writes. */
class BatchRestoreTest {

  /** Creating the target, setting its attributes, and maintaining the restore marker. */
  private static final int TARGET_COMMANDS = 6;

  private final BackupTest.Place place = new BackupTest.Place();
  private BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private long nowMs;

  private Backup.Done backup(Backup.Option... options) throws Exception {
    InstantSource clock = () -> Instant.ofEpochMilli(++nowMs);
    return new Backup(
            cluster.client,
            place,
            new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, clock, new Random(1)))
        .run("/d", Set.of(options), Progress.NONE)
        .done();
  }

  private void restore(boolean overwrite) throws Exception {
    cluster.requests.clear();
    new Restore(cluster.client, place, BackupTest.PARALLEL)
        .run("", "/back", overwrite, Progress.NONE);
  }

  private void assertRestored() throws Exception {
    assertThat(all(cluster.client, "/back")).isEqualTo(all(cluster.client, "/d"));
  }

  @ParameterizedTest
  @CsvSource({"512, 100, 1", "2500, 100, 5", "17, 262144, 2"})
  void batchTakesOneBlockAndOneCommand(int files, int bytes, int batches) throws Exception {
    cluster.run(
        () -> {
          cluster.fill(files, bytes);
          backup();
          restore(false);
          assertThat(cluster.count(BodyCase.WRITE_BLOCK)).isEqualTo(batches);
          assertThat(cluster.count(BodyCase.MUTATE)).isBetween(batches, batches + TARGET_COMMANDS);
          assertRestored(files);
        });
  }

  /** Compares {@code /d/0} and so on, of which there may be more than a page. */
  private void assertRestored(int files) throws Exception {
    assertRestored();
    assertThat(cluster.client.readdir("/back")).hasSize(files);
  }

  @Test
  void ownersTimesAndUserXattrsNeedNoFurtherCommand() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(20, 100);
          for (int i = 0; i < 20; i++) {
            cluster.client.xattrs("/d/" + i).set("user.label", content(i, 10));
            cluster.client.setattr(
                "/d/" + i,
                AttributeChange.NONE
                    .withOwner(100 + i, 200 + i)
                    .withMode(0440 + i)
                    .withAtime(Instant.ofEpochSecond(i, 999_999_999))
                    .withMtime(Instant.ofEpochSecond(3, i)));
          }
          backup();
          restore(false);
          assertThat(cluster.count(BodyCase.MUTATE)).isLessThanOrEqualTo(1 + TARGET_COMMANDS);
          assertRestored();
          restore(true);
          assertRestored();
        });
  }

  @Test
  void attributesThatABatchCannotSetAreSetAfterIt() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(60, 100);
          cluster.client.xattrs("/d/0").set("trusted.label", content(0, 10));
          cluster.client.xattrs("/d/1").set("user.large", content(1, 9000));
          for (int i = 0; i < 17; i++) {
            cluster.client.xattrs("/d/2").set("user." + i, content(i, 1));
          }
          for (int i = 3; i < 60; i++) { // Together they exceed one command.
            cluster.client.xattrs("/d/" + i).set("user.label", content(i, 8000));
          }
          backup();
          cluster.client.mkdir("/back", 0755);
          cluster.client.setattr("/back", AttributeChange.NONE.withGid(9).withMode(02777));
          restore(false);
          assertRestored();
        });
  }

  @Test
  void restoreCheckAndFullWalkTakeNoRequestPerFile() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(2000, 100);
          backup();
          place.reads = 0;
          restore(false);
          assertThat(place.reads).isLessThan(25);
          place.reads = 0;
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
          assertThat(place.reads).isLessThan(25);
          cluster.requests.clear();
          assertThat(backup().bytes()).isZero();
          assertThat(cluster.count(BodyCase.READ_BLOCK)).isEqualTo(2);
        });
  }

  @Test
  void changesInALargeDirectoryAreFoundHoweverManyThereAre() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(900, 10);
          backup(Backup.Option.KEEP_SNAPSHOT);
          for (int changes : new int[] {1, 4, 40}) {
            for (int i = 0; i < changes; i++) {
              cluster.write("/d/" + (i * 211 + changes) % 900, 0, content(-i, 10));
            }
            cluster.client.xattrs("/d/" + changes * 20).set("user.label", content(changes, 5));
            cluster.client.symlink("target", "/d/" + changes + "-link");
            cluster.client.unlink("/d/" + (899 - changes));
            assertThat(backup(Backup.Option.KEEP_SNAPSHOT).bytes()).isEqualTo(10L * changes);
            new Restore(cluster.client, place, BackupTest.PARALLEL)
                .run("", "/b" + changes, false, Progress.NONE);
            assertThat(all(cluster.client, "/b" + changes)).isEqualTo(all(cluster.client, "/d"));
          }
        });
  }

  @Test
  void attributesLinksAndHolesAreRestored() throws Exception {
    cluster.run(
        () -> {
          cluster.write("/d/empty", 0, new byte[0]);
          cluster.write("/d/sparse", 100_000, content(1, 10));
          cluster.write("/d/file", 0, content(2, 50_000));
          cluster.write("/d/file", 20_000, content(3, 10));
          cluster.client.link("/d/file", "/d/link");
          cluster.client.xattrs("/d/file").set("user.label", content(4, 10));
          cluster.client.setattr(
              "/d/file",
              AttributeChange.NONE
                  .withOwner(7, 8)
                  .withMode(06555)
                  .withAtime(Instant.ofEpochSecond(1, 2))
                  .withMtime(Instant.ofEpochSecond(3, 4)));
          backup();
          restore(false);
          assertRestored();
        });
  }

  @Test
  void resumedRestoreKeepsCompleteFilesAndBatchesTheRest() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(24, 256 << 10);
          backup();
          int[] packReads = {0};
          place.beforeReadingData =
              () -> {
                if (++packReads[0] == 6) { // A batch takes four reads of 1 MiB.
                  throw new IOException("killed");
                }
              };
          assertThatThrownBy(() -> restore(false)).hasMessage("killed");
          assertThat(cluster.client.readdir("/back")).hasSize(16);
          long complete = cluster.client.stat("/back/0").inode();
          // The state of a file whose batch was committed just before the interruption.
          cluster.client.setattr("/back/1", AttributeChange.NONE.withMode(0200));

          restore(false);
          // One batch, and the existing file alone in blocks of 64 KiB.
          assertThat(cluster.count(BodyCase.WRITE_BLOCK)).isEqualTo(1 + 4);
          assertThat(cluster.client.stat("/back/0").inode()).isEqualTo(complete);
          assertRestored();
        });
  }
}
