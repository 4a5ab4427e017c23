package io.sandstore.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.host.Clock;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Header;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.NodeAddresses;
import io.sandstore.wire.Ping;
import io.sandstore.wire.WriteBlock;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Counts the connections and polls with which one client loads nodes that have many clients. */
@Timeout(120)
class CrowdedNodesTest {
  private static final Duration BRIEF = Duration.ofMillis(50);
  private static final HelloReply NODE =
      HelloReply.newBuilder()
          .setFeatureLevel(ClusterLevel.FLOOR)
          .setName("n")
          .setClusterId("c")
          .addNodes(NodeAddresses.newBuilder().setName("n"))
          .build();

  private final Host machine = JvmHost.create(2);
  private final TestClock clock = new TestClock();
  private final Host host =
      new Host(
          clock,
          machine.random(),
          machine.threads(),
          new CountingNetwork(),
          machine.buffers(),
          machine.memory(),
          machine.telemetry(),
          machine.halt());
  private final AtomicInteger dials = new AtomicInteger();
  private final AtomicInteger polls = new AtomicInteger();
  private final List<Closeable> open = new ArrayList<>();
  private volatile boolean responding = true;
  private volatile boolean crowded = true;

  /** Can be advanced, and ends the first 21 waits of one second immediately. */
  private final class TestClock implements Clock {
    final AtomicLong ahead = new AtomicLong();
    final AtomicInteger intervals = new AtomicInteger(21);
    final CompletableFuture<Integer> pollsAtEnd = new CompletableFuture<>();

    @Override
    public long nanos() {
      return machine.clock().nanos() + ahead.get();
    }

    @Override
    public long millis() {
      return machine.clock().millis();
    }

    @Override
    public void sleep(Duration time) throws InterruptedException {
      machine.clock().sleep(time);
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit)
        throws InterruptedException, ExecutionException, TimeoutException {
      if (limit.equals(Duration.ofSeconds(1))) {
        if (intervals.getAndDecrement() > 0) {
          throw new TimeoutException();
        }
        pollsAtEnd.complete(polls.get());
      }
      return machine.clock().await(future, limit);
    }
  }

  /** Counts dials, and allows as much time for a handshake as a network with TLS. */
  private final class CountingNetwork implements Network {
    @Override
    public Duration handshake() {
      return Duration.ofSeconds(3);
    }

    @Override
    public Listener listen(String address, Consumer<Link> accept) throws IOException {
      return machine.network().listen(address, accept);
    }

    @Override
    public Link dial(String address, Duration limit) throws IOException {
      dials.incrementAndGet();
      return machine.network().dial(address, Duration.ofSeconds(20));
    }
  }

  @AfterEach
  void close() throws IOException {
    for (Closeable each : open.reversed()) {
      each.close();
    }
  }

  @Test
  void timeoutClosesAConnectionOnlyAfterLongSilence() throws Exception {
    ClusterClient cluster = client(1);
    cluster.call(ping());
    assertThat(dialsAfterTimeout(cluster)).isEqualTo(1);
    clock.ahead.addAndGet(Duration.ofSeconds(11).toNanos());
    assertThat(dialsAfterTimeout(cluster)).isGreaterThan(1);
  }

  @Test
  void queuedHandshakeIsRepeatedOnlyAfterFourteenSeconds() throws Exception {
    responding = false;
    RpcClient peer = client(1).peers().getFirst();
    List<Integer> counts = new ArrayList<>();
    for (int seconds : new int[] {0, 5, 1, 8, 1}) {
      clock.ahead.addAndGet(Duration.ofSeconds(seconds).toNanos());
      assertThatThrownBy(() -> peer.greet(clock.deadline(BRIEF))).hasMessageContaining("timed out");
      counts.add(dials.get());
    }
    assertThat(counts).containsExactly(1, 1, 1, 1, 2);
  }

  @Test
  void handshakeWithAKnownIdleNodeIsRepeatedAfterFiveSeconds() throws Exception {
    crowded = false;
    ClusterClient cluster = client(1);
    RpcClient peer = cluster.peers().getFirst();
    peer.greet(cluster.deadline());
    int lane = peer.bulkLane();
    responding = false;

    for (int seconds : new int[] {0, 5, 1}) {
      clock.ahead.addAndGet(Duration.ofSeconds(seconds).toNanos());
      assertThatThrownBy(() -> peer.call(lane, ping(), Frame.NO_PAYLOAD, clock.deadline(BRIEF)))
          .hasMessageContaining("timed out");
    }

    assertThat(dials).hasValue(3);
  }

  @Test
  void fewBlocksShareOneConnectionAndManyUseAllNodes() throws Exception {
    ClusterClient cluster = client(3);
    for (RpcClient peer : cluster.peers()) {
      peer.greet(cluster.deadline());
    }
    for (int block = 0; block < 48; block++) {
      cluster.store(WriteBlock.getDefaultInstance(), ByteBuffer.allocate(1), cluster.deadline());
      assertThat(dials).hasValue(4 + block / 16);
    }
  }

  @Test
  void clientPollsEveryTenSeconds() throws Exception {
    ClusterClient cluster = client(1);
    cluster.call(ping());
    ClusterWatch watch =
        new ClusterWatch(host, ClientConfig.of(cluster.peers().getFirst().address()), cluster);
    open.add(watch::close);
    watch.start();
    assertThat(clock.pollsAtEnd.get()).isEqualTo(3);
  }

  private int dialsAfterTimeout(ClusterClient cluster) throws Exception {
    assertThat(cluster.tryCall(Header.newBuilder(), BRIEF)).isFalse();
    cluster.call(ping());
    return dials.get();
  }

  private static Header.Builder ping() {
    return Header.newBuilder().setPing(Ping.getDefaultInstance());
  }

  private ClusterClient client(int nodes) throws IOException {
    List<String> addresses = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
        addresses.add("127.0.0.1:" + free.getLocalPort());
      }
      open.add(host.network().listen(addresses.getLast(), this::serve));
    }
    ClusterClient cluster =
        new ClusterClient(host, ClientConfig.of(String.join(",", addresses)).withSeedsOnly());
    open.add(cluster);
    return cluster;
  }

  /** Responds as a crowded node, but never to a request without a body. */
  private void serve(Link link) {
    try (link) {
      for (Frame frame; (frame = link.receive()) != null; ) {
        Header request = frame.header();
        frame.close();
        polls.addAndGet(request.getPing().getListNodes() ? 1 : 0);
        if (responding && request.getBodyCase() != Header.BodyCase.BODY_NOT_SET) {
          Header.Builder response = Header.newBuilder().setId(request.getId()).setCrowded(crowded);
          link.send(Frame.of(response.setHelloReply(NODE).build()));
        }
      }
    } catch (IOException _) {
      // The client has closed the connection.
    }
  }
}
