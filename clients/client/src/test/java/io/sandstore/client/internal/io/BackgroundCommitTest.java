package io.sandstore.client.internal.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Outcome;
import java.io.InterruptedIOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class BackgroundCommitTest {

  @Test
  void interruptedCallerStopsTheCommandAndKeepsItsStatus() {
    Host host = JvmHost.create(2);
    var commit =
        new BackgroundCommit(
            host,
            () -> {
              Waits.sleep(host.clock(), Duration.ofSeconds(30));
              return Outcome.getDefaultInstance();
            });
    Thread.currentThread().interrupt();
    commit.awaitEnd();
    assertThat(Thread.interrupted()).isTrue();
    assertThat(commit.isDone()).isTrue();
    assertThatThrownBy(commit::await).isInstanceOf(InterruptedIOException.class);
  }
}
