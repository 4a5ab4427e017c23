package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.raft.BusyClock.Mark;
import java.util.List;
import org.junit.jupiter.api.Test;

class CommitTimelineTest {

  /** Returns the times of queue, replication, fsync, apply and read. */
  private static List<Long> stages(CommitTimeline entry, long appliedNanos) {
    RequestTimer timer = new RequestTimer(0);
    entry.charge(timer, new Mark(0, 0, 0), appliedNanos);
    timer.handled("create", true, appliedNanos);
    return Stage.IN_NODES.stream().map(timer::nanos).toList();
  }

  @Test
  void waitsBehindTheWritesOfOtherEntriesAreFsync() {
    CommitTimeline entry = new CommitTimeline(new Mark(11, 10, 0));
    entry.synced(10);
    entry.acknowledged(new Mark(23, 22, 0), 9, 0);
    entry.committed(new Mark(31, 30, 0));
    assertThat(stages(entry, 34)).containsExactly(1L, 2L, 28L, 3L, 0L);
  }

  @Test
  void writesOfOtherEntriesDuringASlowRoundTripAreNotFsync() {
    CommitTimeline entry = new CommitTimeline(new Mark(0, 0, 0));
    entry.synced(2);
    entry.acknowledged(new Mark(50, 45, 0), 5, 0);
    entry.committed(new Mark(50, 45, 0));
    assertThat(stages(entry, 51)).containsExactly(0L, 45L, 5L, 1L, 0L);
  }

  @Test
  void waitForAFollowersStateMachineIsApply() {
    CommitTimeline entry = new CommitTimeline(new Mark(0, 0, 0));
    entry.acknowledged(new Mark(50, 0, 0), 2, 45);
    entry.committed(new Mark(50, 0, 0));
    assertThat(stages(entry, 100)).containsExactly(0L, 3L, 2L, 95L, 0L);
  }
}
