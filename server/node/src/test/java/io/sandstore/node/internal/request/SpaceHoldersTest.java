package io.sandstore.node.internal.request;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.TreeRecord;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SpaceHoldersTest {
  private static final class ManualClock implements Clock {
    private long nanos;

    @Override
    public long nanos() {
      return nanos;
    }

    @Override
    public long millis() {
      return nanos / 1_000_000;
    }

    @Override
    public void sleep(Duration time) {
      nanos += time.toNanos();
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit) {
      return future.join();
    }
  }

  private final ManualClock clock = new ManualClock();
  private final SpaceHolders holders = new SpaceHolders(clock, this::scan);
  private int scans;

  private Answer scan(Ask ask) {
    scans++;
    var snapshot = TreeRecord.newBuilder().setName("s" + ask.getCredentials().getUid());
    return Answer.newBuilder()
        .setHeldSpace(HeldSpace.newBuilder().setBytes(1).setSnapshots(1).addLargest(snapshot))
        .build();
  }

  private PosixException explain(int uid) {
    return holders.explain(
        new PosixException(Errno.ENOSPC, "full"),
        Optional.of(Credentials.newBuilder().setUid(uid).build()));
  }

  @Test
  void scansPerPeriodAreBoundedAndNoCallerGetsAnothersResult() {
    for (int round = 0; round < 10; round++) {
      for (int uid = 0; uid < SpaceHolders.CALLERS_MAX; uid++) {
        assertThat(explain(uid)).hasMessageContaining("s" + uid + " of");
      }
    }
    assertThat(scans).isEqualTo(SpaceHolders.CALLERS_MAX);
    assertThat(explain(99)).hasMessageStartingWith("full; to free space, delete files");

    clock.sleep(SpaceHolders.PERIOD.plusMillis(1));
    assertThat(explain(99)).hasMessageContaining("s99 of");
  }

  @Test
  void rejectedRestoreNamesNoSnapshot() {
    Command.Builder restore = Command.newBuilder();
    restore.getRestoreSnapshotBuilder().setName("s0");
    PosixException full = new PosixException(Errno.ENOSPC, "full");
    assertThat(holders.explain(full, Optional.empty(), restore.build()))
        .hasMessageContaining("keep the source")
        .hasMessageNotContaining("s0");
  }
}
