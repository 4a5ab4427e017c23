package io.sandstore.chain;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import java.lang.reflect.Proxy;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The head's own memory check. In a node, admission usually rejects a command before it. */
class RoomTest {

  private static final Command COMMAND = Command.getDefaultInstance();

  /** An empty state, to which each command may add 400 bytes. */
  private final StateMachine machine =
      (StateMachine)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {StateMachine.class},
              (_, method, _) -> method.getName().equals("growth") ? 400L : 0L);

  private final Room room =
      new Room(
          bytes -> bytes < 1000,
          machine,
          new ChainCore(
              1,
              "node",
              "cluster",
              new Timing(Duration.ofMillis(100), Duration.ofMillis(700), 10),
              0));

  @Test
  void commandsInFlightCountUntilTheyAreApplied() {
    assertThat(room.take(COMMAND)).isEqualTo(Errno.OK);
    room.entered(1);
    assertThat(room.take(COMMAND)).isEqualTo(Errno.OK);
    assertThat(room.take(COMMAND)).isEqualTo(Errno.ENOSPC);
    room.applied(1, Batch.getDefaultInstance());
    assertThat(room.take(COMMAND)).isEqualTo(Errno.OK);
  }
}
