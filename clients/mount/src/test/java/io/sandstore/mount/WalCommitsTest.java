package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class WalCommitsTest {
  private static final ByteBuffer PAGE = ByteBuffer.allocate(4096);

  private static ByteBuffer header(int databaseSize, long salt) {
    return ByteBuffer.allocate(24).putInt(4, databaseSize).putLong(8, salt);
  }

  private static List<Boolean> completions(ByteBuffer... writes) {
    return Stream.of(writes).map(new WalCommits()::isCompletedBy).toList();
  }

  @Test
  void pageOfTheCommitFrameCompletesATransaction() {
    assertThat(completions(header(0, 7), PAGE, header(2, 7), PAGE))
        .containsExactly(false, false, false, true);
  }

  @Test
  void rewrittenHeaderCompletesATransactionThatOverwroteItsFrames() {
    assertThat(completions(header(2, 0), PAGE, header(0, 7), header(2, 7), header(0, 7)))
        .containsExactly(false, false, false, true, false);
  }
}
