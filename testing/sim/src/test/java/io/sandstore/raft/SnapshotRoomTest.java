package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.StateMachine;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Create;
import io.sandstore.wire.Location;
import io.sandstore.wire.Member;
import io.sandstore.wire.SnapshotChunk;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The log goes on when the disk is full: no member waits for its turn until it is too late. */
class SnapshotRoomTest {

  private static final Configuration ONE = Configurations.founders(List.of(member(1, "a")));

  private static final Configuration THREE =
      Configurations.founders(List.of(member(1, "a"), member(2, "b"), member(3, "c")));

  private static Member member(long id, String name) {
    return Member.newBuilder().setId(id).setName(name).build();
  }

  private static final Duration LIMIT = Duration.ofSeconds(5);
  private static final int SEGMENT = 8 << 10;
  private static final int SNAPSHOT = 64 << 10;

  /** What settings must leave to the log, and the segments that there always are. */
  private static final long LOG = SNAPSHOT + 2 * SEGMENT + 2 * SEGMENT;

  private static final Command COMMAND =
      Command.newBuilder()
          .setCreate(
              Create.newBuilder().setLocation(Location.newBuilder().setPath("/" + "n".repeat(300))))
          .build();

  private static final Transport NOBODY =
      new Transport() {
        @Override
        public void send(String toName, Message message) {}

        @Override
        public long sendChunk(String toName, SnapshotChunk chunk, ByteBuffer bytes) {
          throw new UnsupportedOperationException();
        }
      };

  private static RaftDriver start(Host host, long room, StateMachine machine) throws Exception {
    RaftDriver driver =
        new RaftDriver(
            host,
            Simulated.disk(1, room),
            Timing.standard(),
            new RaftDriver.Sizes(SEGMENT, SNAPSHOT),
            1,
            ONE,
            machine,
            NOBODY);
    driver.start();
    host.clock().sleep(Duration.ofSeconds(3));
    return driver;
  }

  private static void write(RaftDriver driver, Clock clock, long bytes) throws Exception {
    for (long written = 0; written < bytes; written += COMMAND.getSerializedSize()) {
      driver.propose(COMMAND, clock.deadline(LIMIT));
    }
  }

  /** Faster than turns come: others may write for long, or nobody gives any. */
  @Test
  void whatSettingsLeaveToTheLogIsEnough() throws Exception {
    Simulated.run(
        host -> {
          SlowMachine machine = new SlowMachine(host.clock(), Duration.ZERO, Duration.ZERO);
          long kept = SNAPSHOT; // behind the last one, and what comes while one is written
          RaftDriver driver = start(host, LOG + kept, machine);
          write(driver, host.clock(), 3 * SNAPSHOT);
          assertThat(driver.view().snapshots()).isPositive();
        });
  }

  /** The thread that asks for turns is the one that waits for room. */
  @Test
  void aSnapshotThatLostItsTurnKeepsNoRoomFromTheLog() throws Exception {
    Simulated.run(
        host -> {
          Clock clock = host.clock();
          byte[] half = new byte[300 << 10];
          SlowMachine machine =
              new SlowMachine(clock, Duration.ZERO, Duration.ZERO) {
                @Override
                public Frozen freeze() {
                  return new Frozen() {
                    @Override
                    public void writeTo(OutputStream out) throws IOException {
                      out.write(half);
                      pause(clock, Duration.ofSeconds(2));
                      out.write(half);
                    }

                    @Override
                    public void close() {}
                  };
                }
              };
          RaftDriver driver = start(host, LOG + half.length, machine);
          write(driver, clock, SNAPSHOT);
          pause(clock, Duration.ofSeconds(1)); // then it is this member's turn
          write(driver, clock, SNAPSHOT);
        });
  }

  /** A disk as full as the others may be why it cannot take a snapshot either. */
  @Test
  void nothingIsKeptForAMemberThatStaysBehind() throws Exception {
    Simulated.run(
        host -> {
          Clock clock = host.clock();
          Map<String, RaftDriver> members = new TreeMap<>();
          for (Member member : THREE.getMembersList()) {
            String name = member.getName();
            members.put(
                name,
                new RaftDriver(
                    host,
                    Simulated.disk(member.getId(), LOG + SNAPSHOT),
                    Timing.standard(),
                    new RaftDriver.Sizes(SEGMENT, SNAPSHOT),
                    member.getId(),
                    THREE,
                    new SlowMachine(clock, Duration.ZERO, Duration.ZERO),
                    new Transport() {
                      @Override
                      public void send(String toName, Message message) {
                        if (!toName.equals("c") || !(message instanceof Message.Append)) {
                          members.get(toName).receive(message, name);
                        }
                      }

                      @Override
                      public long sendChunk(String toName, SnapshotChunk chunk, ByteBuffer bytes)
                          throws IOException {
                        throw new IOException("no room");
                      }
                    }));
          }
          members.values().forEach(RaftDriver::start);
          for (long written = 0; written < 3 * SNAPSHOT; written += COMMAND.getSerializedSize()) {
            propose(members.values(), clock);
          }
        });
  }

  private static void propose(Collection<RaftDriver> members, Clock clock) throws Exception {
    Deadline deadline = clock.deadline(Duration.ofSeconds(20));
    while (true) {
      for (RaftDriver member : members) {
        if (member.coordinates()) {
          try {
            member.propose(COMMAND, clock.deadline(LIMIT));
            return;
          } catch (IOException e) {
            assertThat(deadline.passed()).as(e.getMessage()).isFalse();
          }
        }
      }
      assertThat(deadline.passed()).as("nobody leads").isFalse();
      clock.sleep(Duration.ofMillis(100));
    }
  }

  private static void pause(Clock clock, Duration time) {
    try {
      clock.sleep(time);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
