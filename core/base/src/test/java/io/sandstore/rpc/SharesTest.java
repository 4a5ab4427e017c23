package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import io.sandstore.wire.KeepLeases;
import io.sandstore.wire.Mutate;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SharesTest {

  private static final Header READ = Header.getDefaultInstance();
  private static final Header CHANGE =
      Header.newBuilder().setMutate(Mutate.getDefaultInstance()).build();
  private static final Header POLL =
      Header.newBuilder().setKeepLeases(KeepLeases.getDefaultInstance()).build();

  private final Shares shares = new Shares(16 << 20, Telemetry.NONE);

  private Shares.Use link(String user) {
    return shares.of(new Caller.Client(Role.USER, user));
  }

  private void assertWaitsFor(Runnable more, Runnable room) throws InterruptedException {
    Thread thread = Thread.ofVirtual().start(more);
    while (thread.isAlive() && shares.waiting() == 0) {
      Thread.yield();
    }
    assertThat(shares.waiting()).isOne();
    try (Shares.Use another = link("ann")) {
      another.awaitPayload(4 << 20).run();
      another.awaitRequest(READ).run();
    }
    room.run();
    thread.join();
  }

  @Test
  void oneUserGetsThreeQuartersOfTheBytes() throws Exception {
    Runnable large = link("eve").awaitPayload(4 << 20);
    for (int i = 0; i < 32; i++) {
      link("eve").awaitPayload(110_000);
    }
    assertWaitsFor(() -> link("eve").awaitPayload(1), large);
  }

  @Test
  void waitingPollsAndChangesDoNotDelayReads() throws Exception {
    Shares.Use link = link("eve");
    for (var limit : Map.of(POLL, Shares.POLLS_MAX, CHANGE, Shares.REQUESTS_MAX).entrySet()) {
      Runnable answered = () -> {};
      for (int i = 0; i < limit.getValue(); i++) {
        answered = link.awaitRequest(limit.getKey());
      }
      link.awaitRequest(READ).run();
      assertWaitsFor(() -> link.awaitRequest(limit.getKey()), answered);
    }
  }

  @Test
  void requestsCountThoughTheirLinksAreGone() throws Exception {
    Runnable answered = () -> {};
    for (int i = 0; i < Shares.REQUESTS_MAX; i++) {
      try (Shares.Use link = link("eve")) {
        answered = link.awaitRequest(READ);
      }
    }
    assertWaitsFor(() -> link("eve").awaitRequest(READ), answered);
  }
}
