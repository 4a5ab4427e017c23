package io.sandstore.cli.internal.serve;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class SlowLinkHintTest {
  @Test
  void writeBackIsSuggestedOnlyIfEveryRoundTripIsSlow() {
    assertThat(SlowLinkHint.of(List.of(Duration.ofMillis(9), Duration.ofMillis(2))).orElseThrow())
        .contains("2 ms", "--writeback");
    assertThat(SlowLinkHint.of(List.of(Duration.ofMillis(9), Duration.ofMillis(1)))).isEmpty();
    assertThat(SlowLinkHint.of(List.of())).isEmpty();
  }
}
