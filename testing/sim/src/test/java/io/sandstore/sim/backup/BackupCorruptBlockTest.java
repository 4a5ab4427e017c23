package io.sandstore.sim.backup;

import static io.sandstore.sim.BatchCluster.content;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Prune;
import io.sandstore.backup.Restore;
import io.sandstore.backup.Retention;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.Workspaces;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.DiskFile;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A corrupt chunk of a shared block costs only the files that have bytes in it. */
class BackupCorruptBlockTest {

  private static final int FILES = 80;
  private static final int BYTES = 4000;

  private final BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private final BackupTest.Place place = new BackupTest.Place();
  private final AtomicLong now = new AtomicLong(1_700_000_000_000L);

  private Backup.Report backup(Backup.Option... options) throws Exception {
    InstantSource clock = () -> Instant.ofEpochMilli(now.incrementAndGet());
    var settings =
        new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, clock, new Random(1));
    return new Backup(cluster.client, place, settings).run("/d", Set.of(options), Progress.NONE);
  }

  private static int startOf(int file, ByteBuffer stored) {
    return ISO_8859_1.decode(stored).toString().indexOf(new String(content(file, 32), ISO_8859_1));
  }

  /** Inverts the first byte of a file on every node. */
  private void corrupt(int file) throws Exception {
    cluster.host.clock().sleep(Duration.ofSeconds(1));
    for (String node : cluster.nodes.names()) {
      corrupt(file, node);
    }
  }

  private void corrupt(int file, String node) throws IOException {
    SimDisk disk = cluster.nodes.disk(node);
    for (String path : disk.paths("blocks/")) {
      int at = startOf(file, disk.contentOf(path).duplicate());
      if (at >= 0) {
        try (DiskFile block = disk.open(path, false)) {
          block.write(ByteBuffer.wrap(new byte[] {(byte) ~content(file, 1)[0]}), at);
          block.force();
        }
        return;
      }
    }
    throw new AssertionError(node + " has no replica");
  }

  private static List<Integer> sharingTheChunkOf(int file) {
    int start = file * BYTES / ChunkSums.CHUNK_BYTES * ChunkSums.CHUNK_BYTES;
    return IntStream.range(0, FILES)
        .filter(i -> (i + 1) * BYTES > start && i * BYTES < start + ChunkSums.CHUNK_BYTES)
        .boxed()
        .toList();
  }

  private List<Restore.Failure> restore() throws Exception {
    return new Restore(cluster.client, place, BackupTest.PARALLEL)
        .run("", "/r", Set.of(), Progress.NONE)
        .failures();
  }

  private void assertRestoresAllBut(List<Integer> lost) throws Exception {
    assertThat(restore()).hasSameSizeAs(lost);
    for (int i = 0; i < FILES; i++) {
      if (!lost.contains(i)) {
        assertThat(cluster.client.readAll("/r/" + i)).isEqualTo(content(i, BYTES));
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"0, false", "40, false", "79, false", "0, true"})
  void everyBackupSavesTheReadableFilesAndNamesTheOthers(int file, boolean nodeIsDown)
      throws Exception {
    cluster.run(
        () -> {
          cluster.fill(FILES, BYTES);
          corrupt(file);
          if (nodeIsDown) {
            cluster.nodes.kill(cluster.nodes.names().getLast());
          }
          List<Integer> lost = sharingTheChunkOf(file);
          for (long bytes : new long[] {(long) (FILES - lost.size()) * BYTES, 0}) {
            Backup.Report report = backup(Backup.Option.KEEP_SNAPSHOT);
            assertThat(report.incomplete())
                .map(path -> Integer.valueOf(path.substring(path.lastIndexOf('/') + 1)))
                .containsExactlyInAnyOrderElementsOf(lost);
            assertThat(report.done().bytes()).isEqualTo(bytes);
            assertThatThrownBy(report::requireComplete).hasMessageContaining("incomplete");
          }
          assertRestoresAllBut(lost);
        });
  }

  @ParameterizedTest
  @EnumSource(names = {"RELEASE_SNAPSHOT", "VERIFY"})
  void earlierBackupSuppliesOnlyTheUnreadableFiles(Backup.Option option) throws Exception {
    cluster.run(
        () -> {
          cluster.fill(FILES, BYTES);
          cluster.client.rename("/d/70", "/later");
          backup();
          cluster.client.rename("/later", "/d/70");
          corrupt(40);
          assertThat(backup(option).warnings()).hasSameSizeAs(sharingTheChunkOf(40));
          assertRestoresAllBut(List.of());
        });
  }

  @Test
  void replicasThatAreCorruptInDifferentChunksGiveACompleteBackup() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(FILES, BYTES);
          cluster.host.clock().sleep(Duration.ofSeconds(1));
          for (int i = 0; i < 3; i++) {
            corrupt(20 * i, cluster.nodes.names().get(i));
          }
          backup().requireComplete();
          assertRestoresAllBut(List.of());
        });
  }

  @Test
  void copyOfTheIntactPartOfACorruptFileIsSaved() throws Exception {
    cluster.run(
        () -> {
          byte[] both =
              ByteBuffer.allocate(400_000)
                  .put(content(1, 200_000))
                  .put(content(2, 200_000))
                  .array();
          cluster.client.mkdir("/d/a", 0755);
          BatchWriter oneBlock = new BatchWriter(cluster.client);
          oneBlock.add(NewFile.of("/d/a/f", both));
          oneBlock.commit();
          new Workspaces(cluster.client).clone("/d/a", "/d/b");
          cluster.client.truncate("/d/b/f", 100_000);
          corrupt(2);
          assertThat(backup().incomplete()).singleElement().asString().endsWith("a/f");
          assertThat(restore()).hasSize(1);
          assertThat(cluster.client.readAll("/r/b/f")).isEqualTo(content(1, 100_000));
        });
  }

  @Test
  void corruptByteInAPackCostsOneFileOfASharedBlock() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(FILES, BYTES);
          backup();
          byte[] pack = place.files.ceilingEntry("packs/").getValue();
          pack[startOf(40, ByteBuffer.wrap(pack))] ^= 1;
          assertRestoresAllBut(List.of(40));
        });
  }

  @Test
  void batchReadFailsOnlyTheUnreadableItems() throws Exception {
    cluster.run(
        () -> {
          List<BatchItem> items = cluster.fill(FILES, BYTES);
          corrupt(40);
          List<Integer> failed = new ArrayList<>();
          try (BatchReader batch = new BatchReader(cluster.client, items)) {
            for (int i = 0; i < FILES; i++) {
              var entry = batch.next();
              try {
                assertThat(entry.readAll()).isEqualTo(content(i, BYTES));
              } catch (IOException _) {
                failed.add(i);
              }
            }
          }
          assertThat(failed).isEqualTo(sharingTheChunkOf(40));
        });
  }

  @Test
  void incompleteBackupsExpireButDoNotDisplaceTheLastCompleteOne() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(FILES, BYTES);
          cluster.client.rename("/d/40", "/later");
          backup();
          backup();
          cluster.client.rename("/later", "/d/40");
          corrupt(40);
          assertThat(backup().incomplete()).isNotEmpty();
          assertThat(backup().incomplete()).isNotEmpty();
          Retention last = new Retention(1, 0, 0, 0, 0, 0, Duration.ZERO);
          Prune prune = new Prune(place, () -> Instant.ofEpochMilli(now.get()), new Random(1));
          assertThat(prune.run(last, Set.of(), Set.of(Prune.Option.DRY_RUN)).backups())
              .extracting(Prune.Decision::isKept)
              .containsExactly(false, true, false, true);
        });
  }
}
