package io.sandstore.node.internal.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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

/** The bound on a node's response buffers for batch reads, in simulated time. */
class RangeReadsTest {

  private static final int BUFFERS = 6;
  private static final int BROKEN_BLOCK = 99;

  /** Each block has one byte, which is its ID. */
  private static final BlockPlane BLOCKS =
      (BlockPlane)
          Proxy.newProxyInstance(
              BlockPlane.class.getClassLoader(),
              new Class<?>[] {BlockPlane.class},
              (_, _, arguments) -> {
                long block = ((ReadBlock) arguments[0]).getBlock();
                if (block == BROKEN_BLOCK) {
                  throw new IllegalStateException("broken block");
                }
                return new Reply(Header.newBuilder(), byteOf(block), null, () -> {});
              });

  private record Reader(Clock clock, RangeReads reads) {
    Reader(Clock clock) {
      this(clock, new RangeReads(clock));
    }

    Reply read(long block) throws Exception {
      ReadRanges request =
          ReadRanges.newBuilder()
              .addRanges(ReadBlock.newBuilder().setBlock(block).setLength(1))
              .build();
      return reads.read(request, Optional.empty(), BLOCKS, clock.deadline(Duration.ofSeconds(10)));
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
