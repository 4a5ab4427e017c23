package io.sandstore.sim.backup;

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
}
