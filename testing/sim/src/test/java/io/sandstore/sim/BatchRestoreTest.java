package io.sandstore.sim;

import static io.sandstore.sim.BackupTest.all;
import static io.sandstore.sim.BatchCluster.content;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.wire.Header.BodyCase;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Restoring small files with batch writes. */
class BatchRestoreTest {

  /** Creating the target, setting its attributes, and maintaining the restore marker. */
  private static final int TARGET_COMMANDS = 6;

  private final BackupTest.Place place = new BackupTest.Place();
  private BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));

  private void backup() throws Exception {
    InstantSource clock = InstantSource.fixed(Instant.EPOCH);
    new Backup(
            cluster.client,
            place,
            new Backup.Settings(1, 1 << 20, false, false, clock, new Random(1)))
        .run("/d", Progress.NONE);
  }

  private void restore(boolean overwrite) throws Exception {
    cluster.requests.clear();
    new Restore(cluster.client, place, 1).run("", "/back", overwrite, Progress.NONE);
  }

  private void assertRestored() throws Exception {
    assertThat(all(cluster.client, "/back")).isEqualTo(all(cluster.client, "/d"));
  }

  @ParameterizedTest
  @CsvSource({"100, 4096, 1", "17, 262144, 2"})
  void batchTakesOneBlockAndOneCommandAndEachFileOneForItsAttributes(
      int files, int bytes, int batches) throws Exception {
    cluster.run(
        () -> {
          cluster.fill(files, bytes);
          backup();
          restore(false);
          assertThat(cluster.count(BodyCase.WRITE_BLOCK)).isEqualTo(batches);
          assertThat(cluster.count(BodyCase.MUTATE))
              .isBetween(batches + files, batches + files + TARGET_COMMANDS);
          assertRestored();
          restore(true);
          assertRestored();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void attributesLinksAndHolesAreRestoredWithAndWithoutBatches(boolean supported) throws Exception {
    if (!supported) {
      cluster =
          new BatchCluster(
              new CalmCluster(Map.of(), new Build(FeatureLevel.ACCOUNTS, Duration.ofHours(1))));
    }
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
          place.failsAtRead = place.reads + 23;
          assertThatThrownBy(() -> restore(false)).hasMessage("killed");
          assertThat(cluster.client.readdir("/back")).hasSizeBetween(17, 23);
          long complete = cluster.client.stat("/back/0").inode();
          // The state of a file whose batch was committed just before the interruption.
          cluster.client.setattr("/back/1", AttributeChange.NONE.withMode(0600));

          place.failsAtRead = Integer.MAX_VALUE;
          restore(false);
          // One batch, and the existing file alone in blocks of 64 KiB.
          assertThat(cluster.count(BodyCase.WRITE_BLOCK)).isEqualTo(1 + 4);
          assertThat(cluster.client.stat("/back/0").inode()).isEqualTo(complete);
          assertRestored();
        });
  }
}
