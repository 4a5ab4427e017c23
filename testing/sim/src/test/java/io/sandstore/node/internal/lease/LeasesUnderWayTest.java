package io.sandstore.node.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.block.HolderMask;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.LostException;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Batch;
import io.sandstore.wire.CacheRenewal;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Create;
import io.sandstore.wire.Header;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Member;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.RaiseLevel;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

/** A primary whose threads stand still at the worst moments, and commands that take their time. */
class LeasesUnderWayTest {

  private static final Duration LEASE = Duration.ofMillis(600);
  private static final Duration MOMENT = Duration.ofMillis(1);
  private static final CacheRequest READER =
      CacheRequest.newBuilder().setClient(5).setNarrow(true).build();

  /** A command in the log that is not applied yet. */
  private record Waiting(Command command, CompletableFuture<Outcome> outcome) {}

  private final Namespace namespace =
      new Namespace(
          new NoBlocks(),
          new HolderMask(),
          FeatureLevel.newest(),
          FeatureLevel.FLOOR,
          Optional.empty());

  private final List<Waiting> inLog = new ArrayList<>();
  private boolean applies = true;
  private Duration promiseTakes = Duration.ZERO;
  private Runnable beforeGrant = () -> {};
  private long index;
  private Host host;
  private Leases leases;
  private CacheLeases caches;

  private static final class NoBlocks implements BlockSink {
    @Override
    public void stage(long block, byte[] data) {}

    @Override
    public void writeStaged() {}

    @Override
    public void release(List<Long> garbage) {}

    @Override
    public void force() {}

    @Override
    public void restored() {}
  }

  private void with(Simulated.Task task) throws Exception {
    Simulated.run(
        machine -> {
          host = machine;
          leases = new Leases(host, log(), namespace.leases());
          caches = new CacheLeases(host.clock(), namespace.leases(), leases, true);
          namespace.configure(
              Configuration.newBuilder()
                  .addMembers(Member.newBuilder().setId(7).setName("n"))
                  .build());
          propose(Command.newBuilder().setCreate(Create.newBuilder().setLocation(at("/f"))));
          task.run(machine);
        });
  }

  private CommandLog log() {
    return (CommandLog)
        Proxy.newProxyInstance(
            CommandLog.class.getClassLoader(),
            new Class<?>[] {CommandLog.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "propose" -> ordered((Command) arguments[0], (Deadline) arguments[1]);
                  case "promise" -> promise();
                  case "commands" -> new Route.Here();
                  case "standing" ->
                      new CommandLog.Standing(
                          CommandLog.PRIMARY,
                          1,
                          index,
                          index,
                          namespace.configuration(),
                          true,
                          List.of());
                  default -> throw new UnsupportedOperationException(method.getName());
                });
  }

  private OptionalLong promise() throws InterruptedException {
    host.clock().sleep(promiseTakes);
    return OptionalLong.of(host.clock().nanos() + LEASE.toNanos());
  }

  private Outcome ordered(Command command, Deadline deadline) throws Exception {
    Waiting waiting = new Waiting(command, new CompletableFuture<>());
    inLog.add(waiting);
    if (applies) {
      applyNext();
    }
    try {
      return host.clock().await(waiting.outcome, deadline.left());
    } catch (TimeoutException e) {
      throw new LostException("nobody knows", e);
    }
  }

  private void applyNext() {
    Waiting next = inLog.removeFirst();
    Batch batch = Batch.newBuilder().addCommands(next.command).build();
    next.outcome.complete(namespace.apply(++index, batch).getFirst());
  }

  private static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }

  private void propose(Command.Builder command) throws IOException, InterruptedException {
    var deadline = host.clock().deadline(Duration.ofSeconds(5));
    leases.propose(command.build(), Mutate.getDefaultInstance(), deadline, _ -> {});
  }

  /** Proposes a command and leaves it the time to get into the log. */
  private void begin(Command.Builder command) {
    host.threads()
        .start(
            "client",
            () -> {
              try {
                propose(command);
              } catch (IOException | InterruptedException e) {
                // As a test wants it.
              }
            });
    pause(MOMENT);
  }

  private void pause(Duration time) {
    try {
      host.clock().sleep(time);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private Header.Builder look() {
    Lookup.Builder op = Lookup.newBuilder().setLocation(at("/f"));
    Ask ask = Ask.newBuilder().setQuery(Query.newBuilder().setLookup(op)).setCache(READER).build();
    return caches.answer(
        ask,
        () -> {
          Answer answer = namespace.ask(ask);
          beforeGrant.run();
          return answer;
        });
  }

  private boolean getsLease() {
    return look().getCacheUpdate().getInodesCount() > 0;
  }

  private Command.Builder write() {
    long file = look().getAnswer().getAttributes().getInode();
    return Command.newBuilder()
        .setWrite(Write.newBuilder().setInode(file).setInlineData(ByteString.copyFromUtf8("x")));
  }

  private static Command.Builder mkdir(String path) {
    return Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at(path)));
  }

  private static Command.Builder raiseLevel() {
    return Command.newBuilder()
        .setRaiseLevel(
            RaiseLevel.newBuilder().setLevel(FeatureLevel.newest().number()).addMembers(7));
  }

  /** Longer than commands are looked at without anybody who wants a lease. */
  @Test
  void aNodeThatStoodStillGivesNoLeaseOfWhatChangesMeanwhile() throws Exception {
    with(
        machine -> {
          Command.Builder write = write();
          pause(Duration.ofSeconds(10));
          promiseTakes = Duration.ofSeconds(10);
          applies = false;
          beforeGrant =
              () -> {
                begin(mkdir("/other"));
                begin(write);
              };
          boolean leased = getsLease();
          assertThat(inLog).hasSize(2);
          assertThat(leased).isFalse();
        });
  }

  @Test
  void aNewLevelDoesNotWaitForAClientThatGaveItsLeasesUp() throws Exception {
    with(
        machine -> {
          applies = false;
          look();
          begin(raiseLevel());
          assertThat(inLog).as("it may change anything").isEmpty();
          CacheRenewal done = CacheRenewal.newBuilder().setRequest(READER).setDone(true).build();
          caches.renew(done, host.clock().deadline(MOMENT));
          pause(MOMENT);
          assertThat(inLog).hasSize(1);
        });
  }

  /** Its path may lead elsewhere at the new one. */
  @Test
  void nobodyGetsALeaseWhileACommandIsUnderWayThatWasLookedAtBelowTheLevel() throws Exception {
    with(
        machine -> {
          look();
          pause(LEASE);
          applies = false;
          begin(raiseLevel());
          begin(mkdir("/other"));
          assertThat(inLog).hasSize(2);
          applyNext();
          pause(MOMENT);
          assertThat(getsLease()).isFalse();
          applyNext();
          pause(MOMENT);
          assertThat(getsLease()).isTrue();
        });
  }

  @Test
  void nobodyGetsALeaseBeforeItIsKnownWhatBecameOfACommand() throws Exception {
    with(
        machine -> {
          Command.Builder write = write();
          pause(LEASE);
          applies = false;
          begin(write);
          pause(Duration.ofSeconds(6));
          assertThat(getsLease()).as("it may be applied at any time").isFalse();
          pause(MOMENT);
          assertThat(inLog).as("one that is proposed later tells").hasSize(2);
          assertThat(getsLease()).isFalse();
          applyNext();
          assertThat(getsLease()).isFalse();
          applyNext();
          pause(MOMENT);
          assertThat(getsLease()).isTrue();
        });
  }
}
