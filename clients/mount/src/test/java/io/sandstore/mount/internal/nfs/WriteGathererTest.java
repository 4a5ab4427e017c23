package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

class WriteGathererTest {

  private static final int MEMORY = 1000;

  private final Semaphore memory = new Semaphore(MEMORY);
  private final WriteGatherer gatherer = new WriteGatherer(memory);
  private final List<Long> offsets = new ArrayList<>();

  @Test
  void shuffledStreamIsPassedOnInOrder() throws IOException {
    for (long offset : new long[] {20, 10, 0, 40, 30}) {
      write(offset, 10);
    }
    assertThat(offsets).containsExactly(0L, 10L, 20L, 30L, 40L);
    assertThat(memory.availablePermits()).isEqualTo(MEMORY);
  }

  @Test
  void writeFollowsAnEarlierOneThatItOverlaps() throws IOException {
    write(20, 10);
    write(15, 10);
    assertThat(offsets).containsExactly(20L, 15L);
  }

  @Test
  void writeBeyondTheWindowIsNotHeld() throws IOException {
    write(WriteGatherer.WINDOW_BYTES - 1, 1);
    assertThat(offsets).isEmpty();
    write(WriteGatherer.WINDOW_BYTES, 1);
    assertThat(offsets).hasSize(2).isSorted();
  }

  @Test
  void writeBeyondTheMemoryIsNotHeld() throws IOException {
    write(1, MEMORY);
    assertThat(offsets).isEmpty();
    write(5000, 1);
    assertThat(offsets).containsExactly(1L, 5000L);
  }

  @Test
  void writeBeyondTheCountIsNotHeld() throws IOException {
    for (long i = 1; i <= WriteGatherer.WRITES_MAX; i++) {
      write(2 * i, 1);
    }
    assertThat(offsets).isEmpty();
    write(5000, 1);
    assertThat(offsets).hasSize(WriteGatherer.WRITES_MAX + 1).isSorted();
  }

  @Test
  void discardingReturnsTheMemory() throws IOException {
    write(10, 10);
    gatherer.discard();
    assertThat(gatherer.isEmpty()).isTrue();
    assertThat(memory.availablePermits()).isEqualTo(MEMORY);
  }

  private void write(long offset, int length) throws IOException {
    gatherer.write(ByteBuffer.allocate(length), offset, (_, at) -> offsets.add(at));
  }
}
