package io.sandstore.node.internal.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.Clock;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The responses to ReadRanges, and the bound on their buffers in simulated time. */
class RangeReadsTest {

  /** A response of one byte takes one of the 64 pages of six buffers. */
  private static final int BUFFERS = 6 * 64;

  private static final int BROKEN_BLOCK = 999;

  private static final int ABSENT_BLOCK = 998;
  private static final int CHUNK = ChunkSums.CHUNK_BYTES;

  private final List<ReadBlock> storeReads = new ArrayList<>();

  /** Each byte of a block is the sum of the block's ID and its offset. */
  private final BlockPlane blocks =
      (BlockPlane)
          Proxy.newProxyInstance(
              BlockPlane.class.getClassLoader(),
              new Class<?>[] {BlockPlane.class},
              (_, _, arguments) -> {
                ReadBlock range = (ReadBlock) arguments[0];
                storeReads.add(range);
                if (range.getBlock() == BROKEN_BLOCK) {
                  throw new IllegalStateException("broken block");
                }
                if (range.getBlock() == ABSENT_BLOCK) {
                  throw new PosixException(Errno.ENOENT, "absent block");
                }
                ByteBuffer bytes = ByteBuffer.allocate(range.getLength());
                for (int i = 0; i < range.getLength(); i++) {
                  bytes.put(i, (byte) (range.getBlock() + range.getOffset() + i));
                }
                return new Reply(Header.newBuilder(), bytes, null, () -> {});
              });

  private static ReadBlock range(long block, int offset, int length) {
    return ReadBlock.newBuilder().setBlock(block).setOffset(offset).setLength(length).build();
  }

  private final class Reader {
    private final Clock clock;
    private final RangeReads reads;

    Reader(Clock clock) {
      this.clock = clock;
      this.reads = new RangeReads(clock);
    }

    Reply read(long block) throws Exception {
      return read(range(block, 0, 1));
    }

    Reply read(ReadBlock... ranges) throws Exception {
      ReadRanges request = ReadRanges.newBuilder().addAllRanges(List.of(ranges)).build();
      return reads.read(request, Optional.empty(), blocks, clock.deadline(Duration.ofSeconds(10)));
    }

    List<Reply> holdAllBuffers() throws Exception {
      List<Reply> held = new ArrayList<>();
      for (int block = 0; block < BUFFERS; block++) {
        held.add(read(block));
      }
      return held;
    }
  }

  private static ByteBuffer byteOf(long block) {
    return ByteBuffer.wrap(new byte[] {(byte) block});
  }

  @Test
  void rangesLessThanAChunkApartShareAReadAndKeepTheirOrder() throws Exception {
    Simulated.run(
        host -> {
          Reply reply =
              new Reader(host.clock())
                  .read(
                      range(10, CHUNK + 2, 1),
                      range(20, 0, 1),
                      range(10, 0, 3),
                      range(10, 1, 1),
                      range(10, 2 * CHUNK + 3, 1));
          assertThat(reply.payload())
              .isEqualTo(ByteBuffer.wrap(new byte[] {12, 20, 10, 11, 12, 11, 13}));
          assertThat(storeReads).extracting(ReadBlock::getLength).containsExactly(CHUNK + 3, 1, 1);
        });
  }

  @Test
  void missingRangesExposeNoBytesOfAnEarlierResponse() throws Exception {
    Simulated.run(
        host -> {
          Reader reader = new Reader(host.clock());
          reader.read(range(50, 0, 20)).close();
          Reply reply =
              reader.read(
                  range(ABSENT_BLOCK, 0, 1),
                  range(10, 0, 3),
                  range(ABSENT_BLOCK, 5, 2),
                  range(20, 0, 1),
                  range(ABSENT_BLOCK, 9, 2));
          assertThat(reply.header().getReadRangesReply().getMissingList()).containsExactly(0, 2, 4);
          assertThat(reply.payload()).isEqualTo(ByteBuffer.wrap(new byte[] {10, 11, 12, 20}));
        });
  }

  @Test
  void readFailsWithEagainAfterTheWaitIfAllBuffersAreHeld() throws Exception {
    Simulated.run(
        host -> {
          Reader reader = new Reader(host.clock());
          reader.holdAllBuffers();
          long start = host.clock().nanos();
          assertThatThrownBy(() -> reader.read(7))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EAGAIN));
          assertThat(Duration.ofNanos(host.clock().nanos() - start).toMillis())
              .isBetween(250L, 270L);
        });
  }

  @Test
  void waitingReadTakesAReleasedBufferAndLeavesTheOthersIntact() throws Exception {
    Simulated.run(
        host -> {
          Reader reader = new Reader(host.clock());
          List<Reply> held = reader.holdAllBuffers();
          long start = host.clock().nanos();
          host.threads()
              .start(
                  "release",
                  () -> {
                    try {
                      host.clock().sleep(Duration.ofMillis(100));
                    } catch (InterruptedException e) {
                      throw new IllegalStateException(e);
                    }
                    held.getFirst().close();
                  });
          assertThat(reader.read(7).payload()).isEqualTo(byteOf(7));
          assertThat(Duration.ofNanos(host.clock().nanos() - start).toMillis())
              .isBetween(100L, 120L);
          for (int block = 1; block < BUFFERS; block++) {
            assertThat(held.get(block).payload()).isEqualTo(byteOf(block));
          }
        });
  }

  @Test
  void failedReadReleasesItsBuffer() throws Exception {
    Simulated.run(
        host -> {
          Reader reader = new Reader(host.clock());
          assertThatThrownBy(() -> reader.read(BROKEN_BLOCK)).hasMessage("broken block");
          assertThat(reader.holdAllBuffers()).hasSize(BUFFERS);
        });
  }
}
