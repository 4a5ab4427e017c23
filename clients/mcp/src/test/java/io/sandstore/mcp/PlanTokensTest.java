package io.sandstore.mcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class PlanTokensTest {
  private final AtomicLong nanos = new AtomicLong();
  private final PlanTokens tokens = new PlanTokens(Duration.ofNanos(100), nanos::get);

  @Test
  void tokenWorksOnceAndUntilItExpires() throws IOException {
    String first = tokens.issue("call", "state");
    String second = tokens.issue("call", "state");
    nanos.set(99);
    assertThat(tokens.redeem(first, "call")).isEqualTo("state");
    assertThatThrownBy(() -> tokens.redeem(first, "call")).hasMessageContaining("already used");
    nanos.set(100);
    assertThatThrownBy(() -> tokens.redeem(second, "call")).hasMessageContaining("expired");
  }

  @Test
  void tokenOfAnotherCallIsRejected() {
    String token = tokens.issue("call", "state");
    assertThatThrownBy(() -> tokens.redeem(token, "other")).hasMessageContaining("other arguments");
  }

  @Test
  void planBeyondTheLimitReplacesTheOldest() throws IOException {
    List<String> all = new ArrayList<>();
    for (int i = 0; i <= PlanTokens.PLANS_MAX; i++) {
      all.add(tokens.issue("call", "state " + i));
    }
    assertThatThrownBy(() -> tokens.redeem(all.getFirst(), "call")).hasMessageContaining("unknown");
    assertThat(tokens.redeem(all.get(1), "call")).isEqualTo("state 1");
  }
}
