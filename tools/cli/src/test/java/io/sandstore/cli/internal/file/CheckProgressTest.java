package io.sandstore.cli.internal.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class CheckProgressTest {

  @Test
  void restartedScanAndGrowingTotalDoNotLowerTheProgress() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    AtomicLong now = new AtomicLong();
    CheckProgress progress =
        new CheckProgress(
            new PrintStream(out, true, UTF_8),
            false,
            () -> now.addAndGet(Duration.ofMinutes(1).toNanos()));
    progress.reached("metadata", 50, 100);
    progress.reached("metadata", 10, 100);
    progress.reached("metadata", 60, 200);
    progress.reached("data", 1, 10);
    assertThat(out.toString(UTF_8).lines())
        .containsExactly(
            "checking metadata: 50 rows, 50 %",
            "checking metadata: 50 rows, 50 %",
            "checking metadata: 60 rows, 50 %",
            "checking data: 1 extents, 10 %");
  }
}
