package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class DirectoryGenerationsTest {
  private static final long HELD = DirectoryGenerations.HELD_MAX;

  @Test
  void onlyAHeldDirectoryAdvancesOncePerRemoval() {
    DirectoryGenerations generations = new DirectoryGenerations(inode -> inode == 1);
    for (int round = 1; round <= 2; round++) {
      LongStream.rangeClosed(1, 3 * HELD).forEach(generations::removed);
      assertThat(generations.found(1)).isEqualTo(round);
      assertThat(generations.found(3 * HELD)).isZero();
      assertThat(generations.found(1)).isEqualTo(round);
    }
  }

  @Test
  void forgetsTheOldestHeldDirectoriesAtTheBound() {
    DirectoryGenerations generations = new DirectoryGenerations(_ -> true);
    LongStream.rangeClosed(1, 2 * HELD).forEach(generations::removed);
    assertThat(generations.found(HELD)).isZero();
    assertThat(generations.found(HELD + 1)).isEqualTo(1);
  }
}
