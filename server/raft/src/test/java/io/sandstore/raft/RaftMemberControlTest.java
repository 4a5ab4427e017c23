package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SnapshotChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Configuration changes of a single member on a real disk. */
class RaftMemberControlTest {

  @TempDir Path directory;
  private final Host host = JvmHost.create(2);
  private final CompletableFuture<Boolean> applying = new CompletableFuture<>();
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  private RaftDriver driver;
  private MemberControl control;

  private final Counter machine =
      new Counter() {
        @Override
        public boolean isSlow(Command command) {
          return true;
        }

        @Override
        public synchronized List<Outcome> apply(long index, Batch batch) {
          applying.complete(true);
          released.join();
          return super.apply(index, batch);
        }
      };

  private static final class NoPeers implements Transport {
    @Override
    public void send(String toName, Message message) {
      throw new AssertionError(message);
    }

    @Override
    public long sendChunk(String toName, SnapshotChunk chunk, ByteBuffer bytes) {
      throw new AssertionError(chunk);
    }
  }

  @BeforeEach
  void start() throws Exception {
    Configuration alone =
        Configurations.founders(List.of(Member.newBuilder().setId(1).setName("a").build()));
    driver =
        new RaftDriver(
            host,
            new FileDisk(directory),
            Timing.standard(),
            new RaftDriver.Sizes(64 << 10, 4 << 10),
            1,
            alone,
            machine,
            new NoPeers());
    driver.start();
    control = driver.memberControl().orElseThrow();
    Deadline elected = deadline();
    while (!driver.standing().serves() && !elected.passed()) {
      host.clock().sleep(Duration.ofMillis(10));
    }
  }

  @AfterEach
  void stop() {
    released.complete(true);
    driver.close();
  }

  private Deadline deadline() {
    return host.clock().deadline(Duration.ofSeconds(20));
  }

  @Test
  void idleChangeWaitsForEarlierCommandsAndThenProposalsResume() throws Exception {
    FutureTask<Outcome> write = new FutureTask<>(() -> driver.propose(Counter.add(5), deadline()));
    host.threads().start("write", write);
    applying.get(20, TimeUnit.SECONDS);
    assertThatThrownBy(
            () ->
                control.changeWhileIdle(
                    MemberControl.Roster::members, host.clock().deadline(Duration.ofMillis(200))))
        .isInstanceOf(IOException.class);

    released.complete(true);
    MemberControl.Roster after =
        control.changeWhileIdle(
            roster -> roster.members().toBuilder().setVoters((int) machine.sum()).build(),
            deadline());

    assertThat(after.members().getVoters()).isEqualTo(5);
    assertThat(driver.propose(Counter.add(1), deadline()).getValue()).isEqualTo(6);
  }

  @Test
  void changeOfTwoVotersIsRejected() {
    assertThatThrownBy(
            () ->
                control.change(
                    roster ->
                        roster.members().toBuilder()
                            .addMembers(Member.newBuilder().setId(2))
                            .addMembers(Member.newBuilder().setId(3))
                            .build(),
                    deadline()))
        .hasMessageContaining("one voter, not 2");
  }
}
