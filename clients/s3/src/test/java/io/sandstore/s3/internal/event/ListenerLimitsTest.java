package io.sandstore.s3.internal.event;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ListenerLimitsTest {

  private static final long QUIET = WrittenFiles.QUIET.toNanos();

  @Test
  void listenersAreLimitedPerUserAndPerGateway() throws Exception {
    Listeners listeners = new Listeners();
    for (int i = 0; i < Listeners.PER_USER_MAX; i++) {
      listeners.admit("ann");
    }
    assertThatThrownBy(() -> listeners.admit("ann")).hasMessageContaining("32 for one user");
    for (int i = Listeners.PER_USER_MAX; i < Listeners.LISTENERS_MAX; i++) {
      listeners.admit("");
    }
    assertThatThrownBy(() -> listeners.admit("bob")).hasMessageContaining("serves 128");
    listeners.release("ann");
    listeners.admit("bob");
  }

  @Test
  void fileIsDueWhenItIsQuietOrHasWaitedTooLong() {
    WrittenFiles files = new WrittenFiles();
    files.touch("quiet", "1.1", 0);
    files.touch("busy", "2.1", 0);
    assertThat(files.takeDue(QUIET - 1)).isEmpty();
    files.touch("busy", "3.1", QUIET);
    assertThat(files.takeDue(QUIET)).isEqualTo(Map.of("quiet", "1.1"));
    long late = WrittenFiles.DELAY_MAX.toNanos();
    files.touch("busy", "4.1", late);
    assertThat(files.takeDue(late)).isEqualTo(Map.of("busy", "4.1"));
  }

  @Test
  void oldestFileIsDueWhenTooManyWait() {
    WrittenFiles files = new WrittenFiles();
    for (int i = 0; i <= WrittenFiles.FILES_MAX; i++) {
      files.touch("f" + i, "1.1", 0);
    }
    assertThat(files.takeDue(0)).containsOnlyKeys("f0");
  }
}
