package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileDraft;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.Host;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A file of several blocks is created, filled and named by one command. */
class DraftPublishTest {

  private static final int BLOCK_BYTES = 64 << 10;
  private static final byte[] BYTES = new byte[2 * BLOCK_BYTES + 100];

  static {
    new Random(1).nextBytes(BYTES);
  }

  private CalmCluster cluster = new CalmCluster(Map.of());
  private Host host;
  private SandstoreClient client;
  private int commands;
  private int blocks;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          ClientConfig config = ClientConfig.of(CalmCluster.seeds()).withBlockBytes(BLOCK_BYTES);
          client = new SandstoreClient(cluster.begin("gateway"), config);
          client.mkdir("/d", 0777);
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("gateway")) {
                  commands += sent.header().hasMutate() ? 1 : 0;
                  blocks += sent.header().hasWriteBlock() ? 1 : 0;
                }
              });
          action.run();
        });
  }

  private Optional<FileDraft> draft() throws IOException {
    return new WholeFiles(client).draft(ByteBuffer.allocate(BYTES.length));
  }

  private FileDraft written() throws IOException {
    FileDraft draft = draft().orElseThrow();
    draft.write(ByteBuffer.wrap(BYTES, 0, 7));
    draft.write(ByteBuffer.wrap(BYTES, 7, BYTES.length - 7));
    return draft;
  }

  private void publish(String path, FileDraft draft) throws IOException {
    new WholeFiles(client).publish(path, draft, 0644, Map.of(), WholeFiles.ANYTHING);
  }

  private void assertRejected(String path, FileDraft draft, Errno errno) {
    assertThatThrownBy(() -> publish(path, draft))
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void fullBlocksAreUploadedEarlyAndAllTakeOneCommit() throws Exception {
    run(
        () -> {
          try (FileDraft draft = written()) {
            host.clock().sleep(Duration.ofSeconds(1));
            assertThat(blocks).isEqualTo(2);
            publish("/d/a", draft);
          }
          assertThat(blocks).isEqualTo(3);
          assertThat(commands).isEqualTo(1);
          cluster.restartAll();
          cluster.awaitAll(host);
          assertThat(CalmCluster.client(host).readAll("/d/a")).isEqualTo(BYTES);
        });
  }

  @Test
  void rejectedDraftIsPublishedAgainWithoutAnotherUploadButOnlyOnce() throws Exception {
    run(
        () -> {
          try (FileDraft draft = written()) {
            assertRejected("/missing/a", draft, Errno.ENOENT);
            publish("/d/a", draft);
            assertRejected("/d/b", draft, Errno.EINVAL);
          }
          assertThat(blocks).isEqualTo(3);
          assertThat(client.readAll("/d/a")).isEqualTo(BYTES);
        });
  }

  @Test
  void draftThatOutlastsTheBlockGracePeriodIsUploadedAgain() throws Exception {
    run(
        () -> {
          try (FileDraft draft = written()) {
            host.clock().sleep(Duration.ofMinutes(30));
            publish("/d/a", draft);
          }
          assertThat(blocks).isEqualTo(5);
          assertThat(client.readAll("/d/a")).isEqualTo(BYTES);
        });
  }

  @Test
  void draftOverTheQuotaLosesItsBlocks() throws Exception {
    run(
        () -> {
          new Quotas(client).setForDirectory("/d", BYTES.length - 1, Quotas.UNLIMITED);
          try (FileDraft draft = written()) {
            assertRejected("/d/a", draft, Errno.EDQUOT);
            assertRejected("/a", draft, Errno.EINVAL);
          }
          assertThat(client.readdir("/d")).isEmpty();
        });
  }

  @Test
  void clusterBelowLevel13HasNoDrafts() throws Exception {
    cluster = new CalmCluster(Map.of(), new Build(FeatureLevel.RELEASE_0_5, Duration.ZERO));
    run(() -> assertThat(draft()).isEmpty());
  }
}
