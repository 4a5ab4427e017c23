package io.sandstore.sim.backup;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs a full year of backups, and interrupts a prune at every step. */
@Tag("long")
@Tag("seeds")
class PruneYearTest extends PruneTest {

  private static final int FILES = Integer.getInteger("prune.files", 200);

  @Override
  int stride() {
    return 1;
  }

  @Test
  void yearWithOnePercentChurnTakesAtMostOneAndAHalfTimesTheRetainedData() throws Exception {
    backUpDaily(365, FILES, FILES / 100);
  }

  /** Merges move unchanged bytes to new blocks, which a backup stores again. */
  @Test
  void yearOfSmallOverwritesRestoresAndTakesAtMostEightTimesTheRetainedData() throws Exception {
    // A simulated disk keeps deleted files on the heap until their directory is synced.
    double ratio = overwriteDaily(365, Integer.getInteger("prune.pages", 300));
    System.out.printf("repository / retained data, with small overwrites: %.3f%n", ratio);
    assertThat(ratio).isBetween(1.0, 8.0);
  }
}
