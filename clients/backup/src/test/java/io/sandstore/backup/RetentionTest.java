package io.sandstore.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class RetentionTest {

  @Test
  void rulesCountPeriodsThatHaveBackupsAndIgnoreTheFuture() {
    List<Instant> times =
        List.of(
                "2030-01-01T00",
                "2024-01-08T12",
                "2024-01-08T01",
                "2024-01-07T23",
                "2024-01-01T00",
                "2023-06-01T00",
                "2023-05-01T00")
            .stream()
            .map(hour -> Instant.parse(hour + ":00:00Z"))
            .toList();
    Instant now = Instant.parse("2025-01-01T00:00:00Z");
    assertThat(new Retention(1, 2, 2, 3, 2, 5, Duration.ofHours(11)).reasons(times, now))
        .map(reasons -> String.join(" ", reasons))
        .containsExactly(
            "future",
            "last within hourly daily weekly monthly yearly",
            "within hourly",
            "daily weekly",
            "",
            "weekly monthly yearly",
            "");
    assertThat(Retention.KEEP_ALL.reasons(times, now)).noneMatch(List::isEmpty);
  }
}
