package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Ping;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** Checks the response to a request whose handler throws. */
class InternalErrorTest {

  private static final String TRACE = "; the stack trace is in the log of node-2";

  private final Host host = JvmHost.create(4);

  private record Failing(Throwable failure) implements RpcServer.Handler, RpcServer.Requests {
    @Override
    public String name() {
      return "node-2";
    }

    @Override
    public HelloReply hello(Caller caller, Hello hello) {
      return HelloReply.newBuilder().setName(name()).build();
    }

    @Override
    public RpcServer.Requests forLink(Caller caller, String from) {
      return this;
    }

    @Override
    public Reply handle(Header request, ByteBuffer payload, Deadline deadline) throws IOException {
      switch (failure) {
        case IOException e -> throw e;
        case Error e -> throw e;
        default -> throw (RuntimeException) failure;
      }
    }

    @Override
    public void receive(Header message) {}
  }

  private void assertResponse(Throwable failure, Errno errno, String message) throws Exception {
    String address;
    try (ServerSocket free = new ServerSocket(0)) {
      address = "127.0.0.1:" + free.getLocalPort();
    }
    Header.Builder ping = Header.newBuilder().setPing(Ping.getDefaultInstance());
    try (RpcServer _ = new RpcServer(host, address, new Failing(failure));
        RpcClient client = new RpcClient(host, address, Hello::getDefaultInstance)) {
      assertThatThrownBy(() -> client.call(ping, host.clock().deadline(Duration.ofSeconds(10))))
          .hasMessage(message)
          .hasFieldOrPropertyWithValue("errno", errno);
    }
  }

  @Test
  void exceptionWithoutMessageIsNamedWithItsNode() throws Exception {
    assertResponse(
        new UnsupportedOperationException(),
        Errno.EIO,
        "internal error: java.lang.UnsupportedOperationException" + TRACE);
  }

  @Test
  void wrappedExceptionIsNamedWithItsMessage() throws Exception {
    assertResponse(
        new CompletionException(new IllegalArgumentException("limit is -1")),
        Errno.EIO,
        "internal error: java.lang.IllegalArgumentException: limit is -1" + TRACE);
  }

  @Test
  void missingClassIsReportedInsteadOfATimeout() throws Exception {
    assertResponse(
        new NoClassDefFoundError("a/B"),
        Errno.EIO,
        "internal error: java.lang.NoClassDefFoundError: a/B" + TRACE);
  }

  @Test
  void ioErrorWithoutMessageIsDescribed() throws Exception {
    assertResponse(new ClosedChannelException(), Errno.EAGAIN, "closed channel");
  }
}
