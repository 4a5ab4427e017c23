package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RpcClientCloseTest {
  private final Host host = JvmHost.create(2);

  @Test
  void connectionWhoseHandshakeCompletesAfterCloseIsClosed() throws Exception {
    String address;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      address = "127.0.0.1:" + free.getLocalPort();
    }
    CompletableFuture<Link> accepted = new CompletableFuture<>();
    try (Network.Listener _ = host.network().listen(address, accepted::complete)) {
      RpcClient client = new RpcClient(host, address, Hello::getDefaultInstance);
      Thread.startVirtualThread(
          new FutureTask<>(() -> client.greet(host.clock().deadline(Duration.ofSeconds(20)))));
      try (Link link = accepted.get(20, TimeUnit.SECONDS);
          Frame hello = link.receive()) {
        client.close();
        link.send(
            Frame.of(
                Header.newBuilder()
                    .setId(hello.header().getId())
                    .setHelloReply(HelloReply.newBuilder().setName("n"))
                    .build()));

        FutureTask<Frame> next = new FutureTask<>(link::receive);
        Thread.startVirtualThread(next);
        assertThat(next.get(20, TimeUnit.SECONDS)).isNull();
      }
    }
  }
}
