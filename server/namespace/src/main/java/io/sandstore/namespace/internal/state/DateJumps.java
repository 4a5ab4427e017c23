package io.sandstore.namespace.internal.state;

import io.sandstore.wire.Batch;
import io.sandstore.wire.DateJump;
import io.sandstore.wire.NamespaceHeader;
import java.util.ArrayList;
import java.util.List;

/**
 * The latest forward jumps of the cluster's date that no downtime explains. The skipped time may
 * never have passed, or files may have been dated too early before the jump, so it does not count
 * toward a TTL.
 *
 * <p>Release 0.2.0 does not record jumps, so replicas may differ here. Only the choice of files to
 * evict may depend on them, never the effect of a command.
 *
 * @param jumps oldest first
 */
public record DateJumps(List<DateJump> jumps) {

  public static final int JUMPS_MAX = 64;
  public static final DateJumps NONE = new DateJumps(List.of());

  /** Returns the jumps after a batch that moved the time from {@code before} to {@code now}. */
  DateJumps after(Batch batch, ClusterTime before, ClusterTime now) {
    long expectedMs = before.dateMs() + (now.ageMs() - before.ageMs());
    long byMs = now.dateMs() - expectedMs;
    if (Math.abs(byMs) <= ClusterTime.STEP_MAX_MS || !batch.hasElapsedMs()) {
      return this;
    }
    if (byMs < 0) {
      return endingBy(now.dateMs());
    }
    if (before.strayedBy() == 0) { // Downtime, accepted before any file was dated too early.
      return this;
    }
    List<DateJump> all = new ArrayList<>(jumps);
    all.add(DateJump.newBuilder().setFromMs(expectedMs).setByMs(byMs).build());
    return new DateJumps(List.copyOf(all.subList(Math.max(0, all.size() - JUMPS_MAX), all.size())));
  }

  /** Takes back the part of each jump that lies beyond a date. */
  private DateJumps endingBy(long dateMs) {
    return new DateJumps(
        jumps.stream()
            .filter(jump -> jump.getFromMs() < dateMs)
            .map(j -> j.toBuilder().setByMs(Math.min(j.getByMs(), dateMs - j.getFromMs())).build())
            .toList());
  }

  /** Returns how many milliseconds the date has skipped since it had the given value. */
  public long skippedSince(long dateMs) {
    long skipped = 0;
    for (DateJump jump : jumps) {
      skipped += dateMs <= jump.getFromMs() ? jump.getByMs() : 0;
    }
    return skipped;
  }

  public static DateJumps of(NamespaceHeader header) {
    return new DateJumps(List.copyOf(header.getDateJumpsList()));
  }

  public void writeTo(NamespaceHeader.Builder header) {
    header.addAllDateJumps(jumps);
  }
}
