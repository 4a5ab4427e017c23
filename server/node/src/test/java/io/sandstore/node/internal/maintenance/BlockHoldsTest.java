package io.sandstore.node.internal.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.PosixException;
import org.junit.jupiter.api.Test;

class BlockHoldsTest {
  @Test
  void oneUserTakesOnlyItsShareOfTheHolds() throws PosixException {
    BlockHolds holds = new BlockHolds(JvmHost.create(1).clock());
    for (int id = 1; id <= BlockHolds.HOLDERS_PER_USER_MAX + 1; id++) {
      holds.hold("ann", id, 10_000L - id);
    }
    assertThat(holds.lowest()).isEqualTo(10_000L - BlockHolds.HOLDERS_PER_USER_MAX);
    holds.hold("bob", 1, 5);
    holds.hold("ann", 1, 0);
    assertThat(holds.lowest()).isEqualTo(5);
  }
}
