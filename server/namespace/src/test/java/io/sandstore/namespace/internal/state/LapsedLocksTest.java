package io.sandstore.namespace.internal.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.lock.internal.FileLocks.Held;
import io.sandstore.lock.internal.FileLocks.Owner;
import io.sandstore.namespace.internal.effect.LockCommands;
import io.sandstore.wire.FileLocksRecord;
import org.junit.jupiter.api.Test;

class LapsedLocksTest {
  private static final long NEXT = 100_000;
  private final Locks locks = new Locks();

  private static Held lock(long session, boolean shared) {
    return Held.whole(new Owner(session, 1), shared);
  }

  /** The session's nonce is its negated ID. */
  private void lapse(long session, long inode) {
    locks.attempt(inode, lock(session, true));
    locks.lapsed.lapse(session, -session, _ -> 7);
  }

  private boolean reclaims(long session) {
    locks.lapsed.reclaim(NEXT + session, -session, _ -> 7);
    return locks.isUsedBy(NEXT + session);
  }

  @Test
  void onlyAConflictingLockPreventsTheReclaim() {
    lapse(1, 1);
    lapse(2, 2);
    locks.attempt(1, lock(3, true));
    locks.attempt(2, lock(3, false));
    locks.endSession(3);

    assertThat(reclaims(2)).isFalse();
    assertThat(reclaims(1)).isTrue();
  }

  @Test
  void lapsedLocksSurviveASnapshot() {
    lapse(1, 1);
    FileLocksRecord record = LockCommands.record(1, locks.of(1));
    locks.clear();
    assertThat(reclaims(1)).isFalse();

    locks.load(1, LockCommands.of(record));
    assertThat(reclaims(1)).isTrue();
  }

  @Test
  void oldestLockIsForgottenBeyondTheTotalBound() {
    for (int i = 1; i <= LapsedLocks.LOCKS_MAX + 1; i++) {
      lapse(i, i);
    }

    assertThat(reclaims(1)).isFalse();
    assertThat(reclaims(2)).isTrue();
  }

  @Test
  void oldestSessionIsForgottenBeyondTheBoundOfAFile() {
    for (int i = 1; i <= LapsedLocks.SESSIONS_PER_FILE_MAX + 1; i++) {
      lapse(i, 1);
    }

    assertThat(reclaims(1)).isFalse();
    assertThat(reclaims(2)).isTrue();
  }
}
