package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.RpcClient;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A chain member that stalls while it starts can be added and removed without seeing either. */
class ChainLateStartTest {
  private static final String LATE = "sandstore-2";
  private static final Duration STALL = Duration.ofSeconds(6);
  private static final Duration RECOVERY = Duration.ofSeconds(5);

  private final CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", "chain"));

  static IntStream frames() {
    return IntStream.rangeClosed(1, 20);
  }

  @ParameterizedTest
  @MethodSource("frames")
  void stalledFounderIsSoonAMember(int frame) throws Exception {
    cluster.run(host -> stallAndRecover(host, frame));
  }

  @ParameterizedTest
  @MethodSource("frames")
  void stalledJoinerIsSoonAMember(int frame) throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          cluster.kill(LATE);
          host.clock().sleep(Duration.ofSeconds(2));
          cluster.start(LATE);
          stallAndRecover(host, frame);
        });
  }

  /** Until it has the state, a joiner knows only the founders, whose slots may all be free. */
  @Test
  void joinerWritesNoBlockForTheMembersThatWereReplaced() throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host)) {
            for (int i = 0; i < 2000; i++) { // The state takes several messages to copy.
              client.symlink("x".repeat(4000), "/" + i);
            }
          }
          cluster.delayMessages(Duration.ofMillis(20));
          long replaced = 0;
          for (String name : cluster.names()) {
            cluster.awaitAll(host);
            cluster.kill(name);
            replaced = replaced << 1 | 1; // The founders have the first slots.
            host.clock().sleep(RECOVERY);
            cluster.start(name);
            assertThat(holdersOfFirstBlock(host, name) & replaced).as(name).isZero();
          }
        });
  }

  private static long holdersOfFirstBlock(Host host, String name) throws InterruptedException {
    Deadline deadline = host.clock().deadline(Duration.ofSeconds(30));
    Header.Builder write = Header.newBuilder().setWriteBlock(WriteBlock.getDefaultInstance());
    try (RpcClient node = new RpcClient(host, name + ":9070", Hello::getDefaultInstance)) {
      while (true) {
        try (Frame reply = node.call(node.bulkLane(), write, ByteBuffer.allocate(1000), deadline)) {
          return reply.header().getWriteBlockReply().getWhere();
        } catch (IOException e) {
          assertThat(deadline.passed()).as("%s still fails with %s", name, e).isFalse();
          host.clock().sleep(Duration.ofMillis(1));
        }
      }
    }
  }

  /** Stalls the node when it sends that frame, and restarts any node that halts. */
  private void stallAndRecover(Host host, int frame) throws InterruptedException {
    AtomicInteger left = new AtomicInteger(frame);
    cluster.observe(
        sent -> {
          if (sent.from().name.equals(LATE) && left.decrementAndGet() == 0) {
            cluster.pause(LATE, STALL);
          }
        });
    while (left.get() > 0) {
      host.clock().sleep(Duration.ofMillis(10));
    }
    for (long millis = 0; millis < STALL.plus(RECOVERY).toMillis(); millis += 100) {
      host.clock().sleep(Duration.ofMillis(100));
      for (String name : cluster.names()) {
        if (!cluster.haltedBy(name).isEmpty()) {
          cluster.kill(name);
          cluster.start(name);
        }
      }
    }
    assertThat(cluster.inspections()).hasSize(3).allMatch(Inspection::ready);
  }
}
