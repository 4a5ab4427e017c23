package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** When members take their snapshots, and how fast they write them. */
class SnapshotTurnsTest {

  private static final long LEADER = 1;
  private static final long LEASE = Timing.standard().electionNanos();

  private final SnapshotTurns turns = new SnapshotTurns(LEADER, Timing.standard(), 0);

  /** Whoever led before may have given one a moment ago. */
  @Test
  void aNewLeaderGivesNoneForALeasesTime() {
    assertThat(turns.give(2, 0, LEASE - 1)).isFalse();
    assertThat(turns.give(2, 0, LEASE)).isTrue();
  }

  @Test
  void whoHasATurnKeepsItByAskingAndLosesItBySilence() {
    assertThat(turns.give(2, LEASE, LEASE)).isTrue();
    assertThat(turns.give(3, LEASE, LEASE)).isFalse();
    assertThat(turns.give(2, LEASE, 2 * LEASE - 1)).isTrue();
    assertThat(turns.give(3, LEASE, 3 * LEASE - 2)).isFalse();
    assertThat(turns.give(3, LEASE, 3 * LEASE - 1)).isTrue();
    assertThat(turns.give(2, LEASE, 3 * LEASE)).isFalse();
  }

  /** It is the first to have applied what makes one due everywhere. */
  @Test
  void theLeaderWaitsUntilNobodyElseAsks() {
    long due = 10 * LEASE;
    assertThat(turns.give(LEADER, due, due)).isFalse();
    assertThat(turns.give(2, due + 1, due + 1)).isTrue();
    assertThat(turns.give(3, due + 1, due + LEASE)).isFalse();
    assertThat(turns.give(LEADER, due, due + LEASE + 1)).isFalse();
    assertThat(turns.give(3, due + 1, due + LEASE + 1)).isTrue();
    assertThat(turns.give(LEADER, due, due + 2 * LEASE)).isFalse();
    assertThat(turns.ownUntil()).isLessThan(due);
    assertThat(turns.give(LEADER, due, due + 2 * LEASE + 1)).isTrue();
    assertThat(turns.ownUntil()).isEqualTo(due + 3 * LEASE + 1);
  }

  /** A clock on which writing takes time. */
  private static final class Slow implements Clock {
    long nanos;
    long rested;

    @Override
    public long nanos() {
      return nanos;
    }

    @Override
    public long millis() {
      return 0;
    }

    @Override
    public void sleep(Duration time) {
      rested += time.toNanos();
      nanos += time.toNanos();
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit) {
      throw new UnsupportedOperationException();
    }
  }

  @Test
  void aSnapshotIsWrittenInAThirdOfTheTime() throws IOException {
    Slow clock = new Slow();
    ByteArrayOutputStream written = new ByteArrayOutputStream();
    OutputStream slow =
        new OutputStream() {
          @Override
          public void write(int b) {
            throw new UnsupportedOperationException();
          }

          @Override
          public void write(byte[] bytes, int offset, int length) {
            clock.nanos += length;
            written.write(bytes, offset, length);
          }
        };
    OutputStream paced = new Paced(slow, clock, () -> true);
    byte[] part = new byte[64 << 10];
    for (int i = 0; i < 32; i++) {
      part[0] = (byte) i;
      paced.write(part);
    }
    assertThat(written.size()).isEqualTo(32 * part.length);
    assertThat(clock.rested).isEqualTo(2L * 32 * part.length);
  }
}
