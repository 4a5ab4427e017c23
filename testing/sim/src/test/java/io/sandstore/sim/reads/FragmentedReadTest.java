package io.sandstore.sim.reads;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The cost of reading and merging a file in which every second page was overwritten. */
class FragmentedReadTest {

  private static final int PAGE = 4096;
  private static final int MIB = 1 << 20;

  private final byte[] content = new byte[6 * MIB];
  private final List<Header> sent = new ArrayList<>();
  private final List<Header> received = new ArrayList<>();
  private int storeReads;
  private Host host;
  private SandstoreClient client;
  private SandFile file;

  private final CalmCluster cluster =
      new CalmCluster(
          Map.of(),
          _ ->
              new Telemetry.None() {
                @Override
                public void blockRead(String source, long nanos) {
                  storeReads++;
                }
              });

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          cluster.hurryMessages(); // The reads must end before the first merge changes the layout.
          client =
              new SandstoreClient(cluster.begin("reader"), ClientConfig.of(CalmCluster.seeds()));
          file = client.open("/f", Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644);
          Random random = new Random(1);
          random.nextBytes(content);
          file.write(ByteBuffer.wrap(content), 0);
          file.fsync();
          for (int offset = 0; offset < content.length; offset += 2 * PAGE) {
            content[offset]++;
            file.write(ByteBuffer.wrap(content, offset, PAGE), offset);
          }
          file.fsync();
          cluster.observe(
              frame -> {
                if (frame.from().name.equals("reader")) {
                  sent.add(frame.header());
                } else if (frame.to().name.equals("reader")) {
                  received.add(frame.header());
                }
              });
          action.run();
        });
  }

  private void read(int offset, int length) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    assertThat(file.read(bytes, offset)).isEqualTo(length);
    assertThat(bytes.flip().mismatch(ByteBuffer.wrap(content, offset, length))).isEqualTo(-1);
  }

  @Test
  void mebibyteTakesOneRequestAndOneStoreReadPerBlock() throws Exception {
    run(
        () -> {
          read(0, MIB);
          assertThat(sent).filteredOn(Header::hasReadRanges).hasSize(1);
          assertThat(storeReads).isEqualTo(2);
        });
  }

  @Test
  void remainderOfASplitReadStartsNoReadAhead() throws Exception {
    run(
        () -> {
          for (int offset = 0; offset < 4 * MIB; offset += MIB) {
            read(offset, MIB - 48);
            read(offset + MIB - 48, 48);
          }
          assertThat(sent).filteredOn(Header::hasReadRanges).hasSize(4);
          assertThat(sent).filteredOn(Header::hasReadBlock).hasSize(4);
        });
  }

  @Test
  void sequentialSmallReadsFetchShortLayouts() throws Exception {
    run(
        () -> {
          for (int page = 0; page < 20; page++) {
            read(page * PAGE, PAGE);
          }
          received.clear(); // The first reads do not know yet that the extents are small.
          for (int page = 20; page < 40; page++) {
            read(page * PAGE, PAGE);
          }
          assertThat(received)
              .filteredOn(Header::hasAnswer)
              .isNotEmpty()
              .allMatch(layout -> layout.getAnswer().getExtentsCount() <= 20);
        });
  }

  @Test
  void consecutiveReadsStayOnOneReplicaAfterTwoShortSeries() throws Exception {
    run(
        () -> {
          List<String> nodes = new ArrayList<>();
          cluster.observe(
              frame -> {
                if (frame.from().name.equals("reader") && frame.header().hasReadBlock()) {
                  nodes.add(frame.to().name);
                }
              });
          for (int page = 100; page > 0; page--) {
            read(page * PAGE, PAGE);
          }
          assertThat(nodes).hasSize(100);
          assertThat(Set.copyOf(nodes.subList(0, 33))).hasSize(2);
          assertThat(Set.copyOf(nodes.subList(33, 100))).hasSize(1);
        });
  }

  private long layoutQueries() {
    return sent.stream().filter(request -> request.getAsk().getQuery().hasLayout()).count();
  }

  @Test
  void leasedFileWithALongLayoutIsQueriedInPartsUntilItChanges() throws Exception {
    run(
        () -> {
          InodeCache.enable(client, InodeCache.Listener.NONE);
          for (int page = 0; page < 40; page++) {
            read(page * PAGE, PAGE);
          }
          assertThat(layoutQueries()).isLessThanOrEqualTo(4);

          content[40 * PAGE]++;
          try (SandFile other = CalmCluster.client(host).open("/f", Set.of(OpenFlag.O_WRONLY), 0)) {
            other.write(ByteBuffer.wrap(content, 40 * PAGE, 1), 40 * PAGE);
          }
          read(40 * PAGE, PAGE);
          for (int offset = 0; offset < content.length; offset += MIB) {
            read(offset, MIB);
          }
        });
  }

  @Test
  void eachStreamOfAHandleKeepsItsPartOfALongLayout() throws Exception {
    run(
        () -> {
          long distance = 1L << 30;
          for (int stream = 1; stream <= 4; stream++) {
            file.write(ByteBuffer.wrap(content, 0, 20 * PAGE), stream * distance);
          }
          file.fsync();
          InodeCache.enable(client, InodeCache.Listener.NONE);
          sent.clear();
          for (int pass = 0; pass < 20; pass++) {
            for (int stream = 1; stream <= 4; stream++) {
              for (int half = 0; half < 2; half++) {
                ByteBuffer bytes = ByteBuffer.allocate(PAGE / 2);
                int offset = pass * PAGE + half * PAGE / 2;
                file.read(bytes, stream * distance + offset);
                assertThat(bytes.flip()).isEqualTo(ByteBuffer.wrap(content, offset, PAGE / 2));
              }
            }
          }
          assertThat(layoutQueries()).isLessThanOrEqualTo(10);
        });
  }

  @Test
  void unresponsiveReplicaDelaysReadsByLessThanASecond() throws Exception {
    run(
        () -> {
          String primary = cluster.primary(host);
          cluster.cutOff(
              "reader",
              cluster.names().stream().filter(name -> !name.equals(primary)).limit(1).toList());
          Deadline limit = host.clock().deadline(Duration.ofSeconds(1));
          for (int offset = 0; offset < content.length; offset += MIB) {
            read(offset, MIB);
          }
          assertThat(limit.passed()).isFalse();
        });
  }

  @Test
  void mergeReadsEachBlockOncePerMebibyte() throws Exception {
    run(
        () -> {
          host.clock().sleep(Duration.ofSeconds(10));
          assertThat(cluster.inspect(cluster.primary(host)).namespace().piecesFrom(0, 0, 100))
              .hasSizeLessThanOrEqualTo(8);
          assertThat(storeReads).isBetween(12, 24);
          read(0, content.length);
        });
  }
}
