package io.sandstore.sim.reads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads after {@link SandFile#willRead}, of a range that spans two blocks. */
class AnnouncedReadTest {

  private static final int PIECE = 500_000;
  private static final int START = 3_000_001;
  private static final int END = START + 4 * PIECE;

  private final CalmCluster cluster = new CalmCluster(Map.of());
  private final byte[] content = new byte[9 << 20];
  private int blockBytes = 256 << 10;
  private int queries;
  private long requestedBytes;

  private void write(Host host, byte[] bytes, long offset) throws IOException {
    ClientConfig config = ClientConfig.of(CalmCluster.seeds()).withBlockBytes(blockBytes);
    try (SandstoreClient client = new SandstoreClient(host, config);
        SandFile file = client.open("/file", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(bytes), offset);
    }
  }

  private SandFile announce(Host host) throws Exception {
    cluster.awaitAll(host);
    new Random(1).nextBytes(content);
    write(host, content, 0);
    SandFile file =
        CalmCluster.client(cluster.begin("reader")).open("/file", Set.of(OpenFlag.O_RDONLY), 0);
    file.failReadsAfterOverwrite(0);
    file.willRead(START, END);
    return file;
  }

  private void assertReads(SandFile file, int offset) throws IOException {
    ByteBuffer piece = ByteBuffer.allocate(PIECE);
    assertThat(file.read(piece, offset)).isEqualTo(PIECE);
    assertThat(piece.flip().mismatch(ByteBuffer.wrap(content, offset, PIECE))).isEqualTo(-1);
  }

  /** The smaller blocks make the file fragmented, so that it is read without read-ahead. */
  @ParameterizedTest
  @ValueSource(ints = {64 << 10, 256 << 10})
  void rangeTakesOneLayoutQueryAndRequestsNoOtherBytes(int bytes) throws Exception {
    blockBytes = bytes;
    cluster.run(
        host -> {
          SandFile file = announce(host);
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("reader")) {
                  queries += sent.header().getAsk().getQuery().hasLayout() ? 1 : 0;
                  requestedBytes += sent.header().getReadBlock().getLength();
                  for (ReadBlock range : sent.header().getReadRanges().getRangesList()) {
                    requestedBytes += range.getLength();
                  }
                }
              });
          for (int offset = START; offset < END; offset += PIECE) {
            assertReads(file, offset);
          }
          assertThat(queries).isEqualTo(1);
          assertThat(requestedBytes).isEqualTo(END - START);
        });
  }

  @Test
  void concurrentReadersOfAGatewayFetchEachByteOnce() throws Exception {
    cluster.run(
        host -> {
          announce(host).close();
          SandstoreClient gateway = CalmCluster.client(host);
          gateway.parts().cluster().shareConcurrentReads();
          List<SandFile> files = new ArrayList<>();
          for (int i = 0; i < 2; i++) {
            files.add(gateway.open("/file", Set.of(OpenFlag.O_RDONLY), 0));
            files.getLast().willRead(0, PIECE);
          }
          cluster.observe(sent -> requestedBytes += sent.header().getReadBlock().getLength());
          for (int offset = 0; offset < PIECE; offset += 1000) {
            for (SandFile file : files) {
              ByteBuffer piece = ByteBuffer.allocate(1000);
              file.read(piece, offset);
              assertThat(piece.flip()).isEqualTo(ByteBuffer.wrap(content, offset, 1000));
            }
          }
          assertThat(requestedBytes).isEqualTo(PIECE);
        });
  }

  @Test
  void quickReadsGrowToWholeBlocks() throws Exception {
    blockBytes = 4 << 20;
    cluster.run(
        host -> {
          SandFile file = announce(host);
          List<Integer> lengths = new ArrayList<>();
          for (int i = 0; i < 4; i++) {
            file.willRead(0, content.length);
            try (BufferPool.Lease loan = file.borrow(0).orElseThrow()) {
              lengths.add(loan.buffer().remaining());
            }
            host.clock().sleep(Duration.ofMillis(100));
          }
          assertThat(lengths).startsWith(2 << 20).endsWith(4 << 20);
        });
  }

  @Test
  void rangeCanBeBorrowedWithoutACopy() throws Exception {
    cluster.run(
        host -> {
          SandFile file = announce(host);
          for (int offset = START; offset < END; ) {
            try (BufferPool.Lease loan = file.borrow(offset).orElseThrow()) {
              int length = loan.buffer().remaining();
              assertThat(length).isBetween(1, END - offset);
              assertThat(loan.buffer().mismatch(ByteBuffer.wrap(content, offset, length)))
                  .isEqualTo(-1);
              offset += length;
            }
          }
          assertThat(file.borrow(END)).isEmpty();
        });
  }

  @Test
  void loansAreLimitedToAQuarterOfTheBuffersAndReadsContinueWithout() throws Exception {
    cluster.run(
        host -> {
          SandFile file = announce(host);
          List<BufferPool.Lease> loans = new ArrayList<>();
          int offset = START;
          for (int i = 0; i < host.buffers().size() / 4; i++) {
            loans.add(file.borrow(offset).orElseThrow());
            offset += loans.getLast().buffer().remaining();
          }
          assertThat(file.borrow(offset)).isEmpty();
          assertReads(file, offset);
          loans.getFirst().close();
          loans.getFirst().close();
          offset += PIECE;
          offset += file.borrow(offset).orElseThrow().buffer().remaining();
          assertThat(file.borrow(offset)).isEmpty();
        });
  }

  @Test
  void readsOutsideTheRangeReturnTheRightBytes() throws Exception {
    cluster.run(
        host -> {
          SandFile file = announce(host);
          for (int offset : new int[] {0, START - 1, END - PIECE + 1, END}) {
            file.willRead(START, END);
            assertReads(file, START);
            assertReads(file, offset);
          }
        });
  }

  @Test
  void overwriteGivesTheOpenedBytesAndThenFails() throws Exception {
    cluster.run(
        host -> {
          SandFile file = announce(host);
          assertReads(file, START);
          write(host, new byte[100], START + PIECE);
          assertReads(file, START + PIECE);
          host.clock().sleep(Duration.ofSeconds(2));
          assertThatThrownBy(() -> assertReads(file, START + 2 * PIECE))
              .isInstanceOf(PosixException.class)
              .hasMessageContaining("modified after it was opened");
        });
  }
}
