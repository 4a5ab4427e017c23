package io.sandstore.chain;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.Route;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.StateMachine;
import io.sandstore.replication.Traffic;
import io.sandstore.replication.ViewsInMemory;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** The tail's state on its way to a process that is gone, when the next one of its name comes. */
class ChainCopyTest {

  /** As the namespace, it can be frozen once at a time. */
  private static final class Machine implements StateMachine {
    private boolean frozen;

    @Override
    public List<Outcome> apply(long index, Batch batch) {
      return batch.getCommandsList().stream().map(c -> Outcome.getDefaultInstance()).toList();
    }

    @Override
    public void configure(Configuration configuration) {}

    @Override
    public void restore(InputStream snapshot) {}

    @Override
    public void force() {}

    @Override
    public Frozen freeze() {
      if (frozen) {
        throw new IllegalStateException("frozen already");
      }
      frozen = true;
      return new Frozen() {
        @Override
        public void writeTo(OutputStream out) throws IOException {
          out.write(1);
        }

        @Override
        public void close() {
          frozen = false;
        }
      };
    }
  }

  /** To a machine that takes what is sent and says nothing. */
  private record Silence(Host host, AtomicInteger copies) implements Traffic {
    @Override
    public void cast(String to, ByteString message) {}

    @Override
    public Optional<ByteString> call(String to, ByteString request, ByteBuffer payload)
        throws IOException, InterruptedException {
      copies.incrementAndGet();
      host.clock().sleep(Duration.ofSeconds(10));
      throw new IOException("no answer");
    }
  }

  private static void join(Host host, ChainLog log, String name, long id) throws Exception {
    Deadline limit = host.clock().deadline(Duration.ofMinutes(1));
    while (true) {
      try {
        log.join(name, id, limit);
        break;
      } catch (PosixException e) {
        assertThat(e.errno()).isEqualTo(Errno.EAGAIN);
        host.clock().sleep(Duration.ofMillis(10));
      }
    }
    log.receive(name, MessageCodec.encode(new Message.Join(id, 1, log.standing().epoch(), 0)));
  }

  @Test
  void theTailGoesOnAndTheNewOneGetsItsCopyAfterwards() throws Exception {
    Simulated.run(
        machine -> {
          AtomicReference<String> halted = new AtomicReference<>("");
          Host host = machine.with((reason, cause) -> halted.set(reason));
          Configuration founders =
              Configurations.founders(List.of(Member.newBuilder().setName("a").setId(1).build()));
          ViewsInMemory views = new ViewsInMemory();
          ChainView.begin(views, "c", founders, () -> name -> true);
          Identity self =
              Identity.newBuilder()
                  .setName("a")
                  .setMemberId(1)
                  .setClusterId("c")
                  .setFounders(founders)
                  .build();
          AtomicInteger copies = new AtomicInteger();
          Site site =
              new Site(
                  host,
                  Simulated.disk(1),
                  self,
                  new Settings(Map.of()),
                  new Silence(host, copies),
                  views);
          ChainLog log = new ChainLog(site, Timing.standard(), true, new Machine());
          log.start();
          while (!(log.commands() instanceof Route.Here)) {
            host.clock().sleep(Duration.ofMillis(10));
          }
          join(host, log, "b", 2);
          host.clock().sleep(Duration.ofSeconds(1));
          assertThat(copies).hasValue(1);
          join(host, log, "b", 3);
          for (int i = 0; i < 200 && copies.get() == 1; i++) {
            host.clock().sleep(Duration.ofMillis(100));
            log.receive(
                "b", MessageCodec.encode(new Message.Join(3, 1, log.standing().epoch(), 0)));
            assertThat(halted.get()).isEmpty();
          }
          assertThat(copies).hasValue(2);
          log.close();
        });
  }
}
