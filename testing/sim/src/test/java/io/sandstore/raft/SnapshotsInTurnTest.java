package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.replication.Configurations;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import io.sandstore.wire.SnapshotChunk;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Three members on simulated hosts write snapshots for seconds each, while commands go on. */
class SnapshotsInTurnTest {

  private static final Configuration THREE =
      Configurations.founders(List.of(member(1, "a"), member(2, "b"), member(3, "c")));

  /** Reached every ten seconds. */
  private static final long SNAPSHOT_BYTES = 256 << 10;

  private static final int COMMAND_BYTES = 512;
  private static final Duration BETWEEN_COMMANDS = Duration.ofMillis(20);

  /** More than a third of that. */
  private static final Duration WRITING = Duration.ofMillis(3500);

  private static Member member(long id, String name) {
    return Member.newBuilder().setId(id).setName(name).build();
  }

  private final Map<String, RaftDriver> members = new TreeMap<>();

  private record Direct(String from, Map<String, RaftDriver> members) implements Transport {
    @Override
    public void send(String toName, Message message) {
      members.get(toName).receive(message, from);
    }

    @Override
    public long sendChunk(String toName, SnapshotChunk chunk, ByteBuffer bytes) {
      throw new UnsupportedOperationException();
    }
  }

  @Test
  void oneWritesAtATimeAndTheLeaderLast() throws Exception {
    List<String> events = new ArrayList<>();
    Simulated.run(
        host -> {
          Clock clock = host.clock();
          for (Member member : THREE.getMembersList()) {
            String name = member.getName();
            SlowMachine machine =
                new SlowMachine(clock, Duration.ZERO, WRITING) {
                  @Override
                  public long effort(int commands) {
                    return (long) commands * COMMAND_BYTES;
                  }

                  @Override
                  void writes(boolean begins) {
                    String role = members.get(name).coordinates() ? "leader" : "follower";
                    events.add(role + (begins ? " begins" : " ends"));
                  }
                };
            members.put(
                name,
                new RaftDriver(
                    host,
                    Simulated.disk(member.getId()),
                    Timing.standard(),
                    new RaftDriver.Sizes(64 << 10, SNAPSHOT_BYTES),
                    member.getId(),
                    THREE,
                    machine,
                    new Direct(name, members)));
          }
          members.values().forEach(RaftDriver::start);
          while (events.size() < 12) {
            clock.sleep(BETWEEN_COMMANDS);
            for (RaftDriver member : members.values()) {
              if (member.coordinates()) {
                member.propose(Command.getDefaultInstance(), clock.deadline(Duration.ofSeconds(5)));
              }
            }
          }
        });
    List<String> round =
        List.of(
            "follower begins",
            "follower ends",
            "follower begins",
            "follower ends",
            "leader begins",
            "leader ends");
    assertThat(events.subList(0, 6)).isEqualTo(round);
    assertThat(events.subList(6, 12)).isEqualTo(round);
  }
}
