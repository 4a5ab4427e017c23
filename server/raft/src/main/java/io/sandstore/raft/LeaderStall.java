package io.sandstore.raft;

import io.sandstore.wire.RaftMessage.DiskState;
import java.util.HashMap;
import java.util.Map;

/**
 * Tracks stalls of the leader's disk, and the evidence that other members do not share them. An
 * idle follower cannot know whether its disk works, so only a completed {@link DiskProbe} counts.
 */
final class LeaderStall {

  /** Spans an election timeout, because disks do not leave a shared stall at the same instant. */
  private static final int PROBES_NEEDED = 3;

  private record Probes(int count, long lastNanos) {}

  private final Timing timing;
  private final Map<Long, Probes> probes = new HashMap<>();
  private boolean active;
  private long changedNanos;

  LeaderStall(Timing timing, long at) {
    this.timing = timing;
    this.changedNanos = at;
  }

  /** Stalls in quick succession share their evidence, so a very slow disk loses the lead too. */
  void setActive(boolean is, long at) {
    if (is && at - changedNanos > timing.electionNanos()) {
      probes.clear();
    }
    active = is;
    changedNanos = at;
  }

  boolean isActive() {
    return active;
  }

  /** Returns false at first, so that a disk that is merely slow gets no additional work. */
  boolean wantsProbes(long at) {
    return active && at - changedNanos >= timing.probeNanos();
  }

  void report(long member, DiskState disk, long at) {
    switch (disk) {
      case STALLED -> probes.remove(member);
      case WORKING, UNRECOGNIZED -> {}
      case PROBED, UNREPORTED -> {
        Probes before = probesOf(member);
        if (wantsProbes(at) && at - before.lastNanos >= timing.probeNanos()) {
          probes.put(member, new Probes(before.count + 1, at));
        }
      }
    }
  }

  boolean hasWorkingDisk(long member) {
    return probesOf(member).count >= PROBES_NEEDED;
  }

  private Probes probesOf(long member) {
    return probes.getOrDefault(member, new Probes(0, changedNanos));
  }
}
