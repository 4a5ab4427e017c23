package io.sandstore.sim.blocks;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.replication.Catalog;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimNetwork;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/** Counts the transfers of objects where two of three nodes lack each block. */
class OneReplicaRequestsTest {
  private static final int FILES = 96;

  private final CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", "raft-r1"));
  private final List<SimNetwork.Sent> sent = new ArrayList<>();

  private static byte[] content(int file) {
    byte[] bytes = new byte[70_000];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  private static void publish(SandstoreClient client, int from, int end) throws IOException {
    for (int i = from; i < end; i++) {
      new WholeFiles(client).publish("/" + i, content(i), 0644, Map.of(), WholeFiles.ANYTHING);
    }
  }

  private long count(Predicate<Header> which) {
    return sent.stream().map(SimNetwork.Sent::header).filter(which).count();
  }

  private void assertEvenShares(String node) {
    List<Catalog.Row> rows = cluster.inspect(node).namespace().rowsAfter(0, Integer.MAX_VALUE);
    assertThat(rows.stream().collect(groupingBy(Catalog.Row::where, counting())).values())
        .hasSize(3)
        .allMatch(blocks -> Math.abs(blocks - FILES / 3) <= FILES / 8);
  }

  @Test
  void blocksGoStraightToTheirHoldersAndSpreadEvenly() throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          publish(client, 0, 6); // The client connects to all nodes meanwhile.
          cluster.observe(sent::add);
          publish(client, 6, FILES);
          assertThat(count(Header::hasWriteBlock)).isEqualTo(FILES - 6);
          assertThat(count(header -> header.hasBlockCall() && header.getChunkBytes() > 0)).isZero();
          assertEvenShares(cluster.primary(host));
        });
  }

  @Test
  void clientThatReachesOneNodeSpreadsItsBlocksToo() throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          String primary = cluster.primary(host);
          SandstoreClient client = CalmCluster.client(cluster.begin("writer"));
          cluster.cutOff(
              "writer", cluster.names().stream().filter(name -> !name.equals(primary)).toList());
          publish(client, 0, FILES);
          assertEvenShares(primary);
        });
  }

  @Test
  void smallObjectTakesOneLookupAndAtMostOneRead() throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          publish(client, 0, FILES);
          cluster.observe(sent::add);
          for (int i = 0; i < FILES; i++) {
            try (SandFile file = new WholeFiles(client).open("/" + i).file()) {
              ByteBuffer bytes = ByteBuffer.allocate(content(i).length);
              file.read(bytes, 0);
              assertThat(bytes.flip().mismatch(ByteBuffer.wrap(content(i)))).isEqualTo(-1);
            }
          }
          assertThat(count(Header::hasAsk)).isEqualTo(FILES);
          assertThat(count(Header::hasReadBlock)).isBetween(FILES / 2L, FILES * 5L / 6);
        });
  }
}
