package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.sim.CalmCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Concurrent streams that are faster than the disks, as in a gateway during a checkpoint. */
class WriteBackpressureTest {

  private static final int BLOCK_BYTES = 128 << 10;
  private static final int PIECE_BYTES = 8 << 10;
  private static final int STREAMS = 8;
  private static final int BLOCKS_PER_STREAM = 10;

  @Test
  void waitingWritersDoNotFragmentEachOthersFiles() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    ClientConfig config =
        ClientConfig.of(CalmCluster.seeds())
            .withBlockBytes(BLOCK_BYTES)
            .withWriteBufferBytes(16L * BLOCK_BYTES);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          cluster.names().forEach(name -> cluster.slowForces(name, Duration.ofMillis(30)));
          try (SandstoreClient client = new SandstoreClient(host, config)) {
            List<CompletableFuture<Boolean>> streams = new ArrayList<>();
            for (int i = 0; i < STREAMS; i++) {
              streams.add(stream(host, client, "/" + i));
            }
            for (CompletableFuture<Boolean> stream : streams) {
              host.clock().await(stream, Duration.ofMinutes(5));
            }
            assertThat(cluster.inspections().getFirst().blocks().health().blocks())
                .isEqualTo((long) STREAMS * BLOCKS_PER_STREAM);
          }
        });
  }

  private static CompletableFuture<Boolean> stream(Host host, SandstoreClient client, String path) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    host.threads()
        .start(
            path,
            () -> {
              try (SandFile file =
                  client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
                for (int i = 0; i < BLOCKS_PER_STREAM * BLOCK_BYTES / PIECE_BYTES; i++) {
                  file.write(ByteBuffer.allocate(PIECE_BYTES));
                  host.clock().sleep(Duration.ofMillis(1));
                }
              } catch (IOException | InterruptedException e) {
                done.completeExceptionally(e);
              }
              done.complete(true);
            });
    return done;
  }
}
