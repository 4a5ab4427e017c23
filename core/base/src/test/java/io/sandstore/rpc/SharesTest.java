package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SharesTest {

  private final Shares shares = new Shares(4, Telemetry.NONE);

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
      another.awaitPayload();
      another.awaitRequest().run();
    }
    room.run();
    thread.join();
  }

  @Test
  void oneUserHasHalfOfTheBuffersUntilItIsAnsweredOrItsLinkBreaks() throws Exception {
    Shares.Use broken = link("eve");
    Shares.Use whole = link("eve");
    broken.awaitPayload();
    whole.awaitPayload();
    assertWaitsFor(link("eve")::awaitPayload, broken::close);
    assertWaitsFor(link("eve")::awaitPayload, whole.awaitRequest());
  }

  @Test
  void requestsCountThoughTheirLinksAreGone() throws Exception {
    Runnable answered = () -> {};
    for (int i = 0; i < Shares.REQUESTS_MAX; i++) {
      try (Shares.Use link = link("eve")) {
        answered = link.awaitRequest();
      }
    }
    assertWaitsFor(link("eve")::awaitRequest, answered);
  }
}
