package io.sandstore.sim.reads;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.CalmCluster;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Reads of small ranges that no single node stores. */
class ParallelRangesTest {

  @Test
  void allNodesAreAskedBeforeTheFirstResponds() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1, 7);
    byte[] data = new byte[1 << 20];
    new Random(1).nextBytes(data);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host);
              SandFile file =
                  client.open("/f", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644)) {
            file.write(ByteBuffer.wrap(data));
            file.fsync();
            for (int i = 0; i < 30; i++) { // Opens the connections.
              file.read(ByteBuffer.allocate(data.length), 0);
            }
            List<Boolean> responses = new ArrayList<>();
            cluster.observe(
                sent -> {
                  if (sent.header().hasReadRanges() || sent.header().hasReadRangesReply()) {
                    responses.add(sent.header().hasReadRangesReply());
                  }
                });
            ByteBuffer read = ByteBuffer.allocate(data.length);
            file.read(read, 0);
            assertThat(read.array()).isEqualTo(data);
            assertThat(responses).hasSizeGreaterThanOrEqualTo(4).isSorted();
          }
        });
  }
}
