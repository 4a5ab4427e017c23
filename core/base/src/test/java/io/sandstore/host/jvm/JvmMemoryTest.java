package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class JvmMemoryTest {

  /**
   * Before: as full as the last collection said, so that a restart refused what had been accepted.
   */
  @Test
  void theStateIsRefusedByItsOwnSizeAndNotByGarbage() {
    JvmMemory memory = new JvmMemory(1_000_000_000, true);
    assertThat(memory.hasRoom(699_999_999)).isTrue();
    assertThat(memory.hasRoom(700_000_000)).isFalse();
    assertThat(memory.hasRoom(699_999_999)).isTrue();
  }

  @Test
  void uncompressedReferencesLeaveTwoThirdsOfTheLimit() {
    assertThat(new JvmMemory(64L << 20, false).stateBytesMax()).isEqualTo(28L << 20);
    assertThat(JvmMemory.ofProcess().stateBytesMax())
        .isEqualTo(new JvmMemory(Runtime.getRuntime().maxMemory(), true).stateBytesMax());
  }

  @Test
  void smallHeapKeepsAFixedAmountForRequests() {
    assertThat(new JvmMemory(64L << 20, true).stateBytesMax()).isEqualTo(42L << 20);
  }
}
