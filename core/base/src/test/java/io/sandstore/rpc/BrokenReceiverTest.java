package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.Done;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Ping;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Whatever ends the thread that takes answers, the next call has a new link. */
@Timeout(60)
class BrokenReceiverTest {

  private final Host machine = JvmHost.create(4);
  private final AtomicInteger dialled = new AtomicInteger();

  /** Greets and answers; the first one has no memory for its first answer. */
  private final class Short implements Link {
    private final boolean hasMemory = dialled.incrementAndGet() > 1;
    private final LinkedBlockingQueue<Header> answers = new LinkedBlockingQueue<>();
    private volatile boolean closed;

    @Override
    public void send(Frame frame) throws IOException {
      if (closed) {
        throw new IOException("closed");
      }
      answers.add(
          frame.header().hasHello()
              ? Header.newBuilder().setHelloReply(HelloReply.getDefaultInstance()).build()
              : Header.newBuilder()
                  .setId(frame.header().getId())
                  .setDone(Done.getDefaultInstance())
                  .build());
    }

    @Override
    public Frame receive() throws IOException {
      try {
        Header answer = answers.take();
        if (answer.hasDone() && !hasMemory) {
          throw new OutOfMemoryError("Cannot reserve 4194304 bytes of direct buffer memory");
        }
        return Frame.of(answer);
      } catch (InterruptedException e) {
        throw new IOException(e);
      }
    }

    @Override
    public String remote() {
      return "short";
    }

    @Override
    public void markNode() {}

    @Override
    public void close() {
      closed = true;
    }
  }

  private Host host() {
    Network network =
        new Network() {
          @Override
          public int capacity() {
            return 1;
          }

          @Override
          public Listener listen(String at, Consumer<Link> accept) throws IOException {
            throw new IOException("nobody calls");
          }

          @Override
          public Link dial(String at, Duration limit) {
            return new Short();
          }
        };
    return new Host(
        machine.clock(),
        machine.random(),
        machine.threads(),
        network,
        machine.buffers(),
        machine.memory(),
        machine.telemetry(),
        machine.halt());
  }

  @Test
  void oneThatHadNoMemoryForAnAnswerIsReplaced() throws Exception {
    try (RpcClient peer = new RpcClient(host(), "short:1", Hello::getDefaultInstance)) {
      Header.Builder ping = Header.newBuilder().setPing(Ping.getDefaultInstance());
      Deadline deadline = machine.clock().deadline(Duration.ofSeconds(30));
      assertThatThrownBy(() -> peer.call(ping.clone(), deadline)).isInstanceOf(LostException.class);
      assertThat(deadline.passed()).as("nobody waits for what cannot come").isFalse();
      peer.call(ping.clone(), machine.clock().deadline(Duration.ofSeconds(30))).close();
      assertThat(dialled).hasValue(2);
    }
  }
}
