package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.replication.Configurations;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import io.sandstore.wire.SnapshotChunk;
import java.io.DataInputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A snapshot holds what its index says, whoever asks for it and whenever. */
class SnapshotMomentTest {

  private static final Configuration ONE =
      Configurations.founders(List.of(Member.newBuilder().setId(1).setName("a").build()));

  private static final Transport NOBODY =
      new Transport() {
        @Override
        public void send(String toName, Message message) {}

        @Override
        public long sendChunk(String toName, SnapshotChunk chunk, ByteBuffer bytes) {
          throw new UnsupportedOperationException();
        }
      };

  /** The one before was found damaged when a member needed it. Writes go on. */
  @Test
  void aRenewedOneIsNotTakenInTheMiddleOfAnEntry() throws Exception {
    Disk disk = Simulated.disk(1);
    Simulated.run(
        host -> {
          Clock clock = host.clock();
          RaftDriver driver =
              new RaftDriver(
                  host,
                  disk,
                  Timing.standard(),
                  RaftDriver.Sizes.standard(),
                  1,
                  ONE,
                  new SlowMachine(clock, Duration.ofMillis(10), Duration.ZERO),
                  NOBODY);
          driver.start();
          clock.sleep(Duration.ofSeconds(3));
          host.threads()
              .start(
                  "writer",
                  () -> {
                    try {
                      for (int i = 0; i < 5; i++) {
                        driver.propose(
                            Command.getDefaultInstance(), clock.deadline(Duration.ofSeconds(5)));
                      }
                    } catch (Exception e) {
                      throw new IllegalStateException(e);
                    }
                  });
          clock.sleep(Duration.ofMillis(25));
          driver.renewSnapshot("as if it were damaged");
          SnapshotStore snapshots = new SnapshotStore(disk);
          try (SnapshotStore.Reader reader =
              snapshots.read(snapshots.newest().orElseThrow().path())) {
            long entriesBefore = 1; // the leader's own
            assertThat(new DataInputStream(reader).readLong())
                .isPositive()
                .isEqualTo(reader.meta().getIndex() - entriesBefore);
          }
        });
  }
}
