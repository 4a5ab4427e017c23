package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import io.sandstore.wire.StoreBlock;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which ways a block may go from member to member. */
class CopyChainTest {

  private static final String PROFILE = "relay";
  private static final long BLOCK = 1L << 40;

  private final SimCluster cluster = new SimCluster(1, SimCluster.NAMES, name -> PROFILE);

  private static ByteString to(List<String> then) {
    return StoreBlock.newBuilder().setBlock(BLOCK).addAllThen(then).build().toByteString();
  }

  private BlockPlane blocks(String name) {
    return cluster.node(name).inspect().orElseThrow().blocks();
  }

  /** Else one request could keep all members busy with the same block for as long as it says. */
  @Test
  void aWayThatIsLongerThanThereAreCopiesOrComesBackIsRefused() {
    cluster.awaitWhole();
    cluster.inClient(
        () -> {
          for (List<String> then :
              List.of(
                  List.of("n-1", "n-1"),
                  List.of("n-1", "n-0"),
                  List.of("n-1", "n-2", "n-3"),
                  Collections.nCopies(100_000, "n-1"))) {
            assertThatThrownBy(
                    () ->
                        blocks("n-0")
                            .handle(to(then), ByteBuffer.wrap(new byte[10]), Optional.empty()))
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINVAL));
            assertThat(blocks("n-0").has(BLOCK)).isFalse();
          }
          blocks("n-0")
              .handle(to(List.of("n-1", "n-2")), ByteBuffer.wrap(new byte[10]), Optional.empty());
          assertThat(SimCluster.NAMES).allMatch(name -> blocks(name).has(BLOCK));
        });
  }
}
