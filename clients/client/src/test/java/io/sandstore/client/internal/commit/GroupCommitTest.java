package io.sandstore.client.internal.commit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.StandIn;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Threads;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

/** Uses real threads for the callers, because the simulator's waits ignore interrupts. */
class GroupCommitTest {
  private final Host real = JvmHost.create(2);
  private final Queue<Runnable> senders = new ConcurrentLinkedQueue<>();
  private final Semaphore queued = new Semaphore(0);
  private final List<String> published = new ArrayList<>();
  private Runnable beforeRejection = () -> {};

  private final class RejectingGroups implements Requester {
    @Override
    public Optional<Credentials> credentials() {
      return Optional.empty();
    }

    @Override
    public FileStat lookup(Lookup.Builder op) {
      throw new AssertionError("unexpected lookup");
    }

    @Override
    public Outcome mutate(Command.Builder command) throws IOException {
      if (command.hasCompound()) {
        beforeRejection.run();
        throw new PosixException(Errno.EINVAL, "a step is invalid");
      }
      published.add(command.getPublish().getTo().getPath());
      return Outcome.getDefaultInstance();
    }

    @Override
    public Outcome commit(Command.Builder command, Deadline deadline) throws IOException {
      return mutate(command);
    }
  }

  private static <T> T fake(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  /** Returns a host on which no wait times out, and whose threads the test runs itself. */
  private Host steppedHost() {
    Clock clock =
        fake(
            Clock.class,
            (_, _, args) -> {
              queued.release();
              return ((Future<?>) args[0]).get();
            });
    Threads threads = fake(Threads.class, (_, _, args) -> senders.add((Runnable) args[1]));
    return new Host(
        clock,
        real.random(),
        threads,
        real.network(),
        real.buffers(),
        real.memory(),
        real.telemetry(),
        real.halt());
  }

  /** Queues a file, and returns an action that interrupts its caller and waits for the error. */
  private Runnable publish(GroupCommit group, String path) throws InterruptedException {
    Publish op = Publish.newBuilder().setTo(Location.newBuilder().setPath(path)).build();
    FutureTask<Outcome> result = new FutureTask<>(() -> group.publish(new RejectingGroups(), op));
    Thread caller = Thread.startVirtualThread(result);
    queued.acquire();
    return () -> {
      caller.interrupt();
      assertThatThrownBy(result::get).hasCauseInstanceOf(InterruptedIOException.class);
    };
  }

  @Test
  void withdrawnFileIsNotSentAgainAfterItsGroupIsRejected() throws Exception {
    try (StandIn nodes = new StandIn(1);
        ClusterClient cluster = new ClusterClient(real, ClientConfig.of(nodes.seeds()))) {
      GroupCommit group = new GroupCommit(steppedHost(), new CompoundPacker(cluster, 0));
      publish(group, "/first");
      beforeRejection = publish(group, "/withdrawn");
      publish(group, "/last");
      while (!senders.isEmpty()) {
        senders.remove().run();
      }
      assertThat(published).containsExactly("/first", "/last");
    }
  }
}
