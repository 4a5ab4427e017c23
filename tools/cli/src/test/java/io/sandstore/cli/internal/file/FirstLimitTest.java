package io.sandstore.cli.internal.file;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.FileSystemStats;
import org.junit.jupiter.api.Test;

class FirstLimitTest {

  private final FileSystemStats.Builder stats = FileSystemStats.newBuilder();

  /** Adds a limit, and returns the line of the one that is first now. */
  private String add(String resource, long used, long available) {
    stats.addLimitsBuilder().setResource(resource).setUsed(used).setAvailable(available);
    return FirstLimit.of(stats.build()).orElseThrow().line();
  }

  @Test
  void limitWithTheLeastGrowthLeftIsFirst() {
    add("disk", 1L << 30, 9L << 30);
    assertThat(add("heap", 200 << 20, 50 << 20))
        .isEqualTo("first limit: heap, 80% full (200 MiB used, 50.0 MiB available)");
    assertThat(add("quota_files", 99, 1))
        .isEqualTo("first limit: quota_files, 99% full (99 used, 1 available)");
  }

  @Test
  void diskThatOtherProgramsHaveFilledIsFirst() {
    add("heap", 1000, 1000);
    assertThat(add("disk", 0, 0)).contains("disk, 100% full");
  }

  @Test
  void earlierReleaseHasNoFirstLimit() {
    assertThat(FirstLimit.of(stats.build())).isEmpty();
  }
}
