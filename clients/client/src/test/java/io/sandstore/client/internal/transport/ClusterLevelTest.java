package io.sandstore.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.StandIn;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.RpcServer;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.NodeStatus;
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

class ClusterLevelTest {
  private final Host host = JvmHost.create(2);
  private final StandIn.LeapingClock clock = new StandIn.LeapingClock(host.clock());
  private final AtomicInteger requests = new AtomicInteger();
  private volatile int actual = 9;
  private volatile boolean oldRelease;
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
          .setFeatureLevel(oldRelease ? 0 : actual)
          .build();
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
                response.setNodeStatus(NodeStatus.newBuilder().setFeatureLevel(actual));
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
    cluster = new ClusterClient(host, ClientConfig.of(address));
    level = new ClusterLevel(clock, cluster);
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
    server.close();
  }

  @Test
  void levelFromTheHandshakeCostsNoRequest() throws Exception {
    assertThat(level.includesNow(9)).isTrue();
    assertThat(requests).hasValue(0);
  }

  @Test
  void concurrentCallersShareOneQueryOfAnOldNode() throws Exception {
    oldRelease = true;
    Callable<Boolean> caller = () -> level.includes(10);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var result : threads.invokeAll(Collections.nCopies(16, caller))) {
        assertThat(result.get()).isFalse();
      }
    }
    assertThat(requests).hasValue(2);
  }

  @Test
  void pollRaisesTheLevelAndLaggingNodeDoesNotLowerIt() throws Exception {
    assertThat(level.includes(10)).isFalse();
    for (int reported : new int[] {10, 9}) {
      actual = reported;
      cluster.pollNodes(0);
      assertThat(level.includes(10)).isTrue();
    }
  }

  @Test
  void oldNodeIsQueriedPeriodicallyUntilItsLevelSuffices() throws Exception {
    oldRelease = true;
    assertThat(level.includes(10)).isFalse();
    actual = 10;
    assertThat(level.includes(10)).isFalse();
    assertThat(requests).hasValue(2);
    for (int i = 0; i < 2; i++) {
      clock.leap(Duration.ofSeconds(10));
      assertThat(level.includes(10)).isTrue();
      assertThat(requests).hasValue(4);
    }
  }

  @Test
  void callerWithoutFallbackSeesARiseImmediately() throws Exception {
    assertThat(level.includes(10)).isFalse();
    actual = 10;
    assertThat(level.includesNow(10)).isTrue();
  }
}
