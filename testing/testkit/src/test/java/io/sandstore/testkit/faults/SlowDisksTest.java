package io.sandstore.testkit.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
@Timeout(120)
class SlowDisksTest {

  @TempDir Path directory;

  @Test
  void delayAndStallAffectOnlyTheirNode() throws Exception {
    assumeTrue(new ProcessBuilder("sh", "-c", "type gcc").start().waitFor() == 0, "needs gcc");
    SlowDisks disks = new SlowDisks(directory, List.of("stalled", "slow"));
    Duration delay = Duration.ofMillis(300);
    disks.stall("stalled");
    disks.delay("slow", delay);
    Process stalled = fsync(disks, "stalled");
    try {
      long start = System.nanoTime();
      assertThat(fsync(disks, "slow").waitFor()).isZero();
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(delay);
      assertThat(stalled.isAlive()).isTrue();
    } finally {
      disks.delay("stalled", Duration.ZERO);
    }
    assertThat(stalled.waitFor()).isZero();
  }

  private Process fsync(SlowDisks disks, String node) throws IOException {
    ProcessBuilder command = new ProcessBuilder("sync", directory.toString());
    command.environment().put("SANDSTORE_NAME", node);
    disks.addTo(command.environment());
    return command.start();
  }
}
