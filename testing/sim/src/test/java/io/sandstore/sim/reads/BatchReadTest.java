package io.sandstore.sim.reads;

import static io.sandstore.sim.BatchCluster.content;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Deadline;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header.BodyCase;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BatchReadTest {

  private BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));

  /** Returns each item's bytes or errno. */
  private static List<Object> read(SandstoreClient client, BatchItem... items) throws IOException {
    List<Object> results = new ArrayList<>();
    try (BatchReader batch = new BatchReader(client, List.of(items))) {
      while (batch.hasNext()) {
        BatchEntry entry = batch.next();
        results.add(entry.error().isPresent() ? entry.error().get().errno() : entry.readAll());
      }
    }
    return results;
  }

  private static void assertNext(BatchReader batch, int from, int to, int length)
      throws IOException {
    for (int i = from; i < to; i++) {
      assertThat(batch.next().readAll()).as("item %d", i).isEqualTo(content(i, length));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "chain", "read"})
  void thousandFilesTakeFourLookupsAndFourReads(String profile) throws Exception {
    Map<String, String> settings = new HashMap<>(Map.of("SANDSTORE_PROFILE", profile));
    if (profile.equals("flash")) {
      settings.put("SANDSTORE_BLOCK_SEGMENT_MB", "8MiB");
    }
    cluster = new BatchCluster(new CalmCluster(settings));
    cluster.run(
        () -> {
          try (BatchReader batch = new BatchReader(cluster.client, cluster.fill(1024, 4096))) {
            assertNext(batch, 0, 1024, 4096);
            assertThat(batch.hasNext()).isFalse();
          }
          assertThat(cluster.count(BodyCase.ASK)).isEqualTo(4);
          assertThat(cluster.count(BodyCase.READ_RANGES)).isEqualTo(4);
        });
  }

  @Test
  void whereEveryNodeReadsEachBlockComesFromOneReplicaUntilItFails() throws Exception {
    cluster = new BatchCluster(new CalmCluster(Map.of("SANDSTORE_PROFILE", "read")));
    cluster.run(
        () -> {
          List<BatchItem> items = cluster.fill(200, 200_000);
          Map<Long, Set<String>> asked = new HashMap<>();
          cluster.nodes.observe(
              sent ->
                  sent.header()
                      .getReadRanges()
                      .getRangesList()
                      .forEach(
                          range ->
                              asked
                                  .computeIfAbsent(range.getBlock(), _ -> new HashSet<>())
                                  .add(sent.to().name)));
          try (BatchReader batch = new BatchReader(cluster.client, items)) {
            assertNext(batch, 0, 200, 200_000);
          }
          assertThat(asked.values()).hasSize(10).allMatch(nodes -> nodes.size() == 1);
          assertThat(Set.copyOf(asked.values())).hasSizeGreaterThan(1);

          cluster.nodes.kill(asked.values().iterator().next().iterator().next());
          try (BatchReader batch = new BatchReader(cluster.client, items)) {
            assertNext(batch, 0, 200, 200_000);
          }
        });
  }

  @Test
  void errorsAndPermissionsArePerItem() throws Exception {
    cluster.run(
        () -> {
          BatchItem file = cluster.fill(1, 10).getFirst();
          cluster.write("/d/private", 0, new byte[1]);
          assertThat(
                  read(
                      cluster.client.as(Identity.of(7, 7)),
                      BatchItem.of("/d/private"),
                      BatchItem.of("/d/none"),
                      BatchItem.of("/d"),
                      BatchItem.of("/d/../d/0"),
                      BatchItem.of("/x".repeat(3 << 20)),
                      file.withRange(9, 2),
                      file.withRange(Long.MAX_VALUE, Long.MAX_VALUE),
                      BatchItem.ofMember("/d/0", "a"),
                      file,
                      file))
              .containsExactly(
                  Errno.EACCES,
                  Errno.ENOENT,
                  Errno.EISDIR,
                  Errno.EINVAL,
                  Errno.ENAMETOOLONG,
                  Errno.ERANGE,
                  Errno.ERANGE,
                  Errno.EINVAL,
                  content(0, 10),
                  content(0, 10));
        });
  }

  @Test
  void rangesOfALargeFragmentedSparseFileEqualOrdinaryReads() throws Exception {
    cluster.run(
        () -> {
          Random random = new Random(1);
          for (int i = 0; i < 30; i++) {
            cluster.write("/d/f", random.nextInt(3 << 20), content(i, 1 + random.nextInt(100_000)));
          }
          byte[] all = cluster.client.readAll("/d/f");
          BatchItem[] items = new BatchItem[60];
          for (int i = 0; i < items.length; i++) {
            int length = random.nextInt(all.length >> (i % 20));
            items[i] = BatchItem.of("/d/f").withRange(random.nextInt(all.length - length), length);
          }
          assertThat(read(cluster.client, items))
              .containsExactly(
                  Stream.of(items)
                      .map(
                          item ->
                              Arrays.copyOfRange(
                                  all, (int) item.offset(), (int) (item.offset() + item.length())))
                      .toArray());
        });
  }

  @Test
  void reusedBuffersShowZerosInHolesAndAllReturnToTheirPool() throws Exception {
    cluster.run(
        () -> {
          List<BatchItem> items = new ArrayList<>(cluster.fill(40, 100_000));
          cluster.write("/d/sparse", 500_000, new byte[] {1});
          items.add(BatchItem.of("/d/sparse"));
          byte[] sparse = new byte[500_001];
          sparse[500_000] = 1;
          for (int size = 1; size <= 3; size++) {
            BufferPool pool = new BufferPool(size, BatchReader.BUFFER_BYTES);
            try (BatchReader batch = new BatchReader(cluster.client, items, pool)) {
              assertNext(batch, 0, 40, 100_000);
              assertThat(batch.next().readAll()).isEqualTo(sparse);
            }
            try (BatchReader abandoned = new BatchReader(cluster.client, items, pool)) {
              assertNext(abandoned, 0, 1, 100_000);
              assertThat(pool.used()).isEqualTo(size);
            }
            cluster.host.clock().sleep(Duration.ofSeconds(1));
            assertThat(pool.used()).isZero();
          }
        });
  }

  @Test
  void borrowingFromALargeItemReturnsItsRangeAndNoMore() throws Exception {
    cluster.run(
        () -> {
          byte[] all = content(1, 7 << 20);
          // Only large blocks are lent.
          cluster.client = new SandstoreClient(cluster.host, ClientConfig.of(CalmCluster.seeds()));
          cluster.write("/d/f", 0, all);
          BatchItem range = BatchItem.of("/d/f").withRange(1000, 5 << 20);
          ByteBuffer read = ByteBuffer.allocate(all.length);
          int loans = 0;
          try (BatchReader batch = new BatchReader(cluster.client, List.of(range))) {
            BatchEntry entry = batch.next();
            while (read.position() < entry.size()) {
              Optional<BufferPool.Lease> loan = entry.borrow();
              if (loan.isPresent()) {
                read.put(loan.get().buffer());
                loan.get().close();
                loans++;
              } else {
                ByteBuffer part = ByteBuffer.allocate(100_000);
                entry.read(part);
                read.put(part.flip());
              }
            }
            assertThat(entry.borrow()).isEmpty();
          }
          assertThat(loans).isPositive();
          assertThat(read.flip().mismatch(ByteBuffer.wrap(all, 1000, 5 << 20))).isEqualTo(-1);
        });
  }

  @Test
  void endlessBatchFetchesOnlyThreeWindowsAhead() throws Exception {
    cluster.run(
        () -> {
          BatchItem file = cluster.fill(1, 100_000).getFirst();
          try (BatchReader batch =
              new BatchReader(cluster.client, Collections.nCopies(Integer.MAX_VALUE, file))) {
            assertNext(batch, 0, 1, 100_000);
            cluster.host.clock().sleep(Duration.ofSeconds(1));
            assertThat(cluster.count(BodyCase.READ_RANGES)).isEqualTo(3);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void nodeKilledMidBatchCostsNoByteAndLessThanTwoVirtualSeconds(int node) throws Exception {
    cluster.run(
        () -> {
          try (BatchReader batch = new BatchReader(cluster.client, cluster.fill(2000, 1000))) {
            assertNext(batch, 0, 257, 1000);
            Deadline limit = cluster.host.clock().deadline(Duration.ofSeconds(2));
            cluster.nodes.kill(cluster.nodes.names().get(node));
            assertNext(batch, 257, 2000, 1000);
            assertThat(limit.passed()).isFalse();
          }
        });
  }

  @Test
  void corruptReplicasAreBypassed() throws Exception {
    cluster.run(
        () -> {
          try (BatchReader batch = new BatchReader(cluster.client, cluster.fill(40, 100_000))) {
            cluster
                .nodes
                .names()
                .subList(0, 2)
                .forEach(name -> cluster.nodes.disk(name).ruin("blocks"));
            assertNext(batch, 0, 40, 100_000);
            assertThat(cluster.count(BodyCase.ASK))
                .as("some files were read alone")
                .isGreaterThan(1);
          }
        });
  }

  @Test
  void readerThatFailedDoesNotSkipItems() throws Exception {
    cluster.run(
        () -> {
          try (BatchReader batch = new BatchReader(cluster.client, cluster.fill(300, 1))) {
            cluster.nodes.isolate("loader");
            assertThatThrownBy(batch::next).hasMessageContaining("timed out");
            cluster.nodes.heal();
            assertThatThrownBy(batch::next).hasMessageContaining("has failed");
          }
        });
  }

  private static byte[] shard(int... sizes) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
      for (int size : sizes) {
        TarArchiveEntry entry = new TarArchiveEntry("./" + size);
        entry.setSize(size);
        tar.putArchiveEntry(entry);
        tar.write(content(size, size));
        tar.closeArchiveEntry();
      }
    }
    return bytes.toByteArray();
  }

  private static BatchItem member(int size) {
    return BatchItem.ofMember("/d/s.tar", Integer.toString(size));
  }

  @Test
  void shardIsScannedOncePerVersion() throws Exception {
    cluster.run(
        () -> {
          cluster.write("/d/s.tar", 0, shard(700, 2_000_000, 0, 512));
          assertThat(
                  read(
                      cluster.client,
                      member(2_000_000),
                      member(0),
                      member(1),
                      member(700).withRange(1, 700)))
              .containsExactly(
                  content(2_000_000, 2_000_000), new byte[0], Errno.ENOENT, Errno.ERANGE);
          cluster.requests.clear();
          assertThat(read(cluster.client, member(512), member(700)))
              .containsExactly(content(512, 512), content(700, 700));
          assertThat(cluster.count(BodyCase.READ_BLOCK)).isZero();
          assertThat(read(cluster.client.as(Identity.of(7, 7)), member(512), member(1)))
              .containsOnly(Errno.EACCES);

          cluster.write("/d/s.tar", 0, shard(512, 0, 2_000_000, 700));
          assertThat(read(cluster.client, member(700))).containsExactly(content(700, 700));
        });
  }
}
