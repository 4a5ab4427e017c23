package io.sandstore.client.internal.transport;

import static io.sandstore.client.internal.transport.ClusterLevel.FLOOR;
import static io.sandstore.client.internal.transport.ClusterLevel.RELEASE_0_6;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.StandIn;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.RpcServer;
import io.sandstore.wire.Answer;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterLevelTest {
  private final Host host = JvmHost.create(2);
  private final StandIn.LeapingClock clock = new StandIn.LeapingClock(host.clock());
  private final AtomicInteger requests = new AtomicInteger();
  private volatile int actual = FLOOR;

  /**
   * The level in the status of the primary, which is another node; negative while there is none.
   */
  private volatile int ofPrimary = FLOOR;

  private final AtomicInteger commands = new AtomicInteger();
  private volatile boolean unknownInHandshake;
  private RpcServer server;
  private ClusterClient cluster;
  private ClusterLevel level;

  private final class Node implements RpcServer.Handler, RpcServer.Requests {
    @Override
    public HelloReply hello(Caller caller, Hello hello) {
      return describe();
    }

    private HelloReply describe() {
      return HelloReply.newBuilder()
          .setName("n")
          .setClusterId("c")
          .setFeatureLevel(unknownInHandshake ? 0 : actual)
          .build();
    }

    private ClusterStatus statusOfAll() {
      ClusterStatus.Builder all = ClusterStatus.newBuilder();
      all.addNodesBuilder().getStatusBuilder().setName("n").setPrimary("p").setFeatureLevel(actual);
      if (ofPrimary >= 0) {
        all.addNodesBuilder()
            .getStatusBuilder()
            .setName("p")
            .setPrimary("p")
            .setFeatureLevel(ofPrimary);
      }
      return all.build();
    }

    @Override
    public RpcServer.Requests forLink(Caller caller, String from) {
      return this;
    }

    @Override
    public void receive(Header message) {}

    @Override
    public Reply handle(Header request, ByteBuffer payload, Deadline deadline) {
      requests.incrementAndGet();
      Header.Builder response = Header.newBuilder();
      return Reply.of(
          switch (request.getBodyCase()) {
            case STATUS_REQUEST ->
                request.getStatusRequest().getAll()
                    ? response.setClusterStatus(statusOfAll())
                    : response.setNodeStatus(NodeStatus.newBuilder().setFeatureLevel(actual));
            case MUTATE ->
                response.setOutcome(Outcome.newBuilder().setValue(commands.incrementAndGet()));
            case FINALIZE_UPGRADE -> response.setOutcome(Outcome.newBuilder().setValue(FLOOR));
            case PING -> response.setHelloReply(describe());
            default -> response.setAnswer(Answer.getDefaultInstance());
          });
    }
  }

  @BeforeEach
  void start() throws IOException {
    String address;
    try (ServerSocket free = new ServerSocket(0)) {
      address = "127.0.0.1:" + free.getLocalPort();
    }
    server = new RpcServer(host, address, new Node());
    cluster = new ClusterClient(StandIn.with(host, clock), ClientConfig.of(address));
    level = cluster.level();
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
    server.close();
  }

  @Test
  void levelFromTheHandshakeCostsNoRequest() throws Exception {
    assertThat(level.includesNow(FLOOR)).isTrue();
    assertThat(requests).hasValue(0);
  }

  @Test
  void concurrentCallersShareOneQuery() throws Exception {
    unknownInHandshake = true;
    Callable<Boolean> caller = () -> level.includes(RELEASE_0_6);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var result : threads.invokeAll(Collections.nCopies(16, caller))) {
        assertThat(result.get()).isFalse();
      }
    }
    assertThat(requests).hasValue(2);
  }

  @Test
  void pollRaisesTheLevelAndLaggingNodeDoesNotLowerIt() throws Exception {
    assertThat(level.includes(RELEASE_0_6)).isFalse();
    for (int reported : new int[] {RELEASE_0_6, FLOOR}) {
      actual = reported;
      cluster.pollNodes(0);
      assertThat(level.includes(RELEASE_0_6)).isTrue();
    }
  }

  @Test
  void nodeIsQueriedPeriodicallyUntilItsLevelSuffices() throws Exception {
    unknownInHandshake = true;
    assertThat(level.includes(RELEASE_0_6)).isFalse();
    actual = RELEASE_0_6;
    assertThat(level.includes(RELEASE_0_6)).isFalse();
    assertThat(requests).hasValue(2);
    for (int i = 0; i < 2; i++) {
      clock.leap(Duration.ofSeconds(10));
      assertThat(level.includes(RELEASE_0_6)).isTrue();
      assertThat(requests).hasValue(4);
    }
  }

  @Test
  void callerWithoutFallbackSeesARiseImmediately() throws Exception {
    assertThat(level.includes(RELEASE_0_6)).isFalse();
    actual = RELEASE_0_6;
    assertThat(level.includesNow(RELEASE_0_6)).isTrue();
  }

  private void sendCommand(Duration limit) throws IOException, InterruptedException {
    cluster.call(Header.newBuilder().setMutate(Mutate.getDefaultInstance()), clock.deadline(limit));
  }

  @Test
  void clusterAtTheFloorGetsOnlyTheRequest() throws Exception {
    sendCommand(cluster.timeout());
    assertThat(requests).hasValue(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 9, FLOOR - 1})
  void clusterBelowTheFloorGetsNoCommandUntilItIsFinalized(int old) throws Exception {
    actual = old;
    ofPrimary = old;
    assertThatThrownBy(() -> sendCommand(cluster.timeout()))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EOPNOTSUPP))
        .hasMessageContainingAll(
            "is at feature level " + old, "sandstore finalize", "stop all nodes");
    assertThat(commands).hasValue(0);

    AdminClient admin = new AdminClient(clock, cluster);
    assertThat(admin.status().getNodesCount()).isEqualTo(2);
    assertThat(admin.finalizeUpgrade()).isEqualTo(FLOOR);
    actual = FLOOR;
    sendCommand(cluster.timeout());
    assertThat(commands).hasValue(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void laggingNodeDoesNotCauseARejection(boolean unknown) throws Exception {
    unknownInHandshake = unknown;
    actual = 9;
    sendCommand(cluster.timeout());
    requests.set(0);
    sendCommand(cluster.timeout());
    assertThat(requests).hasValue(1);
  }

  @Test
  void laggingNodeWithoutThePrimaryCausesATimeout() {
    actual = 9;
    ofPrimary = -1;
    assertThatThrownBy(() -> sendCommand(Duration.ofMillis(600)))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ETIMEDOUT));
    assertThat(commands).hasValue(0);
  }
}
