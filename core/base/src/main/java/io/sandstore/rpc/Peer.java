package io.sandstore.rpc;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Forwards each method to the one of the same name in {@link RpcClient}.
 *
 * @deprecated Renamed to {@link RpcClient}.
 */
@Deprecated(since = "0.2.0")
public final class Peer implements Closeable {

  public static final int CONTROL = RpcClient.CONTROL;
  public static final int LOG = RpcClient.LOG;

  private final RpcClient client;

  public Peer(Host host, String address, Supplier<Hello> hello) {
    client = new RpcClient(host, address, hello);
  }

  public String address() {
    return client.address();
  }

  public @Nullable HelloReply greeting() {
    return client.greeting();
  }

  public int bulkLane() {
    return client.bulkLane();
  }

  public Frame call(int lane, Header.Builder request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    return client.call(lane, request, payload, deadline);
  }

  public Frame call(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    return client.call(request, deadline);
  }

  public Call begin(int lane, Header.Builder request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    return new Call(client.begin(lane, request, payload, deadline));
  }

  public void cast(int lane, Header header) throws IOException, InterruptedException {
    client.cast(lane, header);
  }

  public boolean castIfOpen(int lane, Header header) throws IOException {
    return client.castIfOpen(lane, header);
  }

  public HelloReply greet(Deadline deadline) throws IOException, InterruptedException {
    return client.greet(deadline);
  }

  public void drop() {
    client.drop();
  }

  @Override
  public void close() {
    client.close();
  }

  /** A request in flight. */
  public static final class Call {
    private final RpcClient.Call call;

    private Call(RpcClient.Call call) {
      this.call = call;
    }

    public Frame await() throws IOException, InterruptedException {
      return call.await();
    }

    public void giveUp() {
      call.giveUp();
    }
  }
}
