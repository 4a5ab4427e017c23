package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.session.AccessMode;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.LockRecord;
import io.sandstore.client.internal.transport.ClusterRecord;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class DirectoryGenerationsTest {
  private static final long HELD = DirectoryGenerations.HELD_MAX;

  @Test
  void onlyAHeldDirectoryAdvancesOncePerRemoval() {
    DirectoryGenerations generations =
        new DirectoryGenerations(inode -> inode == 1, Optional.empty());
    for (int round = 1; round <= 2; round++) {
      LongStream.rangeClosed(1, 3 * HELD).forEach(generations::removed);
      assertThat(generations.found(1)).isEqualTo(round);
      assertThat(generations.found(3 * HELD)).isZero();
      assertThat(generations.found(1)).isEqualTo(round);
    }
  }

  @Test
  void forgetsTheOldestHeldDirectoriesAtTheBound() {
    DirectoryGenerations generations = new DirectoryGenerations(_ -> true, Optional.empty());
    LongStream.rangeClosed(1, 2 * HELD).forEach(generations::removed);
    assertThat(generations.found(HELD)).isZero();
    assertThat(generations.found(HELD + 1)).isEqualTo(1);
  }

  @Test
  void handoverStateHasOnlyTrackedDirectoriesAndPrefersOpenFiles() {
    ByteBuffer memory = ByteBuffer.allocateDirect(HandoverState.BYTES);
    DirectoryGenerations generations =
        new DirectoryGenerations(inode -> inode == 1, Optional.of(handover(memory)));
    LongStream.rangeClosed(1, 2 * HELD).forEach(generations::removed);

    HandoverState next = handover(memory);
    assertThat(next.files()).isEmpty();
    assertThat(next.markedDirectories()).hasSize(1).containsEntry(1L, 1L);
    for (long id = 1; id <= HandoverState.OPEN_MAX; id++) {
      var _ = next.open(id, 2, new AccessMode(true, false, false));
    }
    next.markDirectory(3, 1);
    assertThat(next.markedDirectories()).isEmpty();
  }

  private static HandoverState handover(ByteBuffer memory) {
    return new HandoverState(memory, ClusterRecord.none(), new LockRecord(null));
  }
}
