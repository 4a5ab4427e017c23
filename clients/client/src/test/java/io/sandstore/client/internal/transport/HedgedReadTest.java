package io.sandstore.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.StandIn;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.Transfers;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HedgedReadTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Host host = JvmHost.create(4);
  private final CountDownLatch hedged = new CountDownLatch(1);
  private final CountDownLatch finished = new CountDownLatch(1);
  private StandIn cluster;
  private RpcClient first;
  private RpcClient second;

  @BeforeEach
  void storeOneBlock() throws Exception {
    cluster = new StandIn(2);
    try (SandstoreClient client = new SandstoreClient(host, ClientConfig.of(cluster.seeds()));
        SandFile file = client.open("/file", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0)) {
      file.write(ByteBuffer.allocate(100));
    }
    String[] addresses = cluster.seeds().split(",", -1);
    first = new RpcClient(host, addresses[0], Hello::getDefaultInstance);
    second = new RpcClient(host, addresses[1], Hello::getDefaultInstance);
  }

  @AfterEach
  void stop() throws Exception {
    finished.countDown();
    first.close();
    second.close();
    cluster.close();
  }

  /** Reads the block. Only the winner responds, and only once the second replica was asked. */
  private void readFrom(String winner) throws Exception {
    cluster.before(
        (node, request) -> {
          if (request.hasReadBlock()) {
            if (node.equals("node-1")) {
              hedged.countDown();
            }
            (node.equals(winner) ? hedged : finished).await();
          }
        });
    Header read =
        Header.newBuilder().setReadBlock(ReadBlock.newBuilder().setBlock(1).setLength(100)).build();
    hedge(read).close();
  }

  private Frame hedge(Header read) throws Exception {
    Transfers downloads = new Transfers(host.clock(), LIMIT);
    return new HedgedRead(
            host,
            new HedgeDelay(),
            downloads,
            read,
            ReplicaSelector.Route.to(first),
            host.clock().deadline(LIMIT))
        .await(_ -> Optional.of(second));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void hedgeToABusyNodeOrOneWithoutTheBlocksDoesNotWin(boolean busy) throws Exception {
    cluster.lackRanges("node-1");
    cluster.before(
        (node, request) -> {
          if (request.hasReadRanges() && node.equals("node-0")) {
            hedged.await();
            Thread.sleep(300); // Lets the hedge's response arrive first.
          } else if (request.hasReadRanges()) {
            hedged.countDown();
            if (busy) {
              throw new PosixException(Errno.EAGAIN, "no buffer is free");
            }
          }
        });
    try (Frame response =
        hedge(Header.newBuilder().setReadRanges(ReadRanges.getDefaultInstance()).build())) {
      assertThat(response.header().getReadRangesReply().getMissingList()).isEmpty();
    }
    assertThat(first.isSuspect()).isFalse();
  }

  @Test
  void replicaThatIsOvertakenBecomesSuspect() throws Exception {
    readFrom("node-1");
    assertThat(first.isSuspect()).isTrue();
    assertThat(second.isSuspect()).isFalse();
  }

  @Test
  void replicaThatWasAskedLaterAndLostIsNotSuspect() throws Exception {
    readFrom("node-0");
    assertThat(first.isSuspect()).isFalse();
    assertThat(second.isSuspect()).isFalse();
  }
}
