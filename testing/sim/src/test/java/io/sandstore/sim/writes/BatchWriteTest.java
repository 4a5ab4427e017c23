package io.sandstore.sim.writes;

import static io.sandstore.sim.BatchCluster.content;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header.BodyCase;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BatchWriteTest {

  private BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));

  @Test
  void fullBatchTakesOneBlockAndOneCommandAndSurvivesARestart() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(1024, 4096);
          assertThat(cluster.count(BodyCase.WRITE_BLOCK)).isEqualTo(1);
          assertThat(cluster.count(BodyCase.MUTATE)).isEqualTo(1);
          cluster.nodes.restartAll();
          for (int i = 0; i < 1024; i += 93) {
            assertThat(cluster.client.readAll("/d/" + i)).isEqualTo(content(i, 4096));
          }
        });
  }

  @ParameterizedTest
  @CsvSource({"1, 0, 1024", "1, 1048576, 4", "250, 30, 865"})
  void batchAtALimitCommitsAndTakesNoFurtherFile(int nameLength, int bytes, int expected)
      throws Exception {
    cluster.run(
        () -> {
          BatchWriter batch = new BatchWriter(cluster.client);
          IntFunction<NewFile> file =
              i -> NewFile.of("/d/" + "x".repeat(nameLength) + (1000 + i), new byte[bytes]);
          for (int i = 0; i < expected; i++) {
            batch.add(file.apply(i));
          }
          assertThatThrownBy(() -> batch.add(file.apply(expected)))
              .hasMessageContaining("limit of 1024 files");
          assertThat(batch.commit()).hasSize(expected);
        });
  }

  @ParameterizedTest
  @CsvSource({"/missing/a, ENOENT", "/d, EISDIR", "/a, EACCES", "/d/0, EINVAL", "/d/link, EINVAL"})
  void oneRejectedFileLeavesAllOthersUnchanged(String path, Errno errno) throws Exception {
    cluster.run(
        () -> {
          cluster.fill(1, 10);
          cluster.client.symlink("/d", "/d/link");
          BatchWriter batch = new BatchWriter(cluster.client.as(Identity.of(7, 7)));
          for (String each : List.of("/d/link/0", path, "/d/new")) {
            batch.add(NewFile.of(each, new byte[20_000]));
          }
          assertThatThrownBy(batch::commit)
              .isInstanceOfSatisfying(
                  BatchWriter.RejectedException.class,
                  e -> {
                    assertThat(e.index()).isEqualTo(1);
                    assertThat(e.reason().errno()).isEqualTo(errno);
                  });
          assertThat(cluster.client.readAll("/d/0")).isEqualTo(content(0, 10));
          assertThat(cluster.client.readdir("/d")).hasSize(2);
        });
  }

  @Test
  void filesGetTheirAttributesAndTheUmaskAppliesOnlyToTheDefaultMode() throws Exception {
    cluster.run(
        () -> {
          Instant mtime = Instant.parse("1969-01-02T03:04:05.123456789Z");
          BatchWriter batch = new BatchWriter(cluster.client.as(Identity.of(7, 7).withUmask(077)));
          batch.add(NewFile.of("/d/a", new byte[0]).withMtime(mtime));
          batch.add(NewFile.of("/d/b", new byte[1]).withMode(0775).withMtime(mtime));
          List<FileStat> files = batch.commit();
          assertThat(files).extracting(FileStat::mode).containsExactly(0600, 0775);
          assertThat(files).extracting(FileStat::mtime).containsOnly(mtime);
          assertThat(files).extracting(FileStat::uid).containsOnly(7);
        });
  }

  @Test
  void cachingClientSeesAFullBatch() throws Exception {
    cluster.run(
        () -> {
          SandstoreClient mount = CalmCluster.client(cluster.host);
          InodeCache.enable(mount, InodeCache.Listener.NONE);
          cluster.host.clock().sleep(Duration.ofSeconds(1));
          for (int length = 1; length <= 2; length++) {
            cluster.fill(1024, length);
            assertThat(mount.readdir("/d"))
                .hasSize(1024)
                .extracting(entry -> entry.stat().size())
                .containsOnly((long) length);
          }
        });
  }

  @Test
  void sparsePackIsCompacted() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(64, 65_536);
          for (int i = 1; i < 64; i++) {
            cluster.client.unlink("/d/" + i);
          }
          List<Integer> blockLengths = new ArrayList<>();
          cluster.nodes.observe(
              sent ->
                  sent.header()
                      .getAnswer()
                      .getExtentsList()
                      .forEach(extent -> blockLengths.add(extent.getBlockLength())));
          for (int i = 0; i < 30 && !blockLengths.contains(65_536); i++) {
            cluster.client.readAll("/d/0");
            cluster.host.clock().sleep(Duration.ofSeconds(10));
          }
          assertThat(blockLengths).startsWith(4 << 20).endsWith(65_536);
          assertThat(cluster.client.readAll("/d/0")).isEqualTo(content(0, 65_536));
        });
  }
}
