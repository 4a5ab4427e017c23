package io.sandstore.client.internal.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.wire.Answer;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Header;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/** Decides when a lease on one inode is worth the delay that it causes writers. Thread-safe. */
public final class LeasePolicy {

  /** Such leases are returned when none was used for this long. */
  static final Duration IDLE = Duration.ofSeconds(1);

  // After a refusal no lease is requested for a time, which doubles with each further one.
  private static final long PAUSE_NANOS_MIN = 10_000_000;
  private static final long PAUSE_NANOS_MAX = 100_000_000;

  private static final int LISTED_MAX = 64;

  private final Clock clock;
  private final ClusterClient cluster;

  /** When each directory was last listed, oldest first. */
  @GuardedBy("this")
  private final SequencedMap<Long, Long> listed = new LinkedHashMap<>();

  @GuardedBy("this")
  private long pauseNanos;

  @GuardedBy("this")
  private long refusedAt;

  LeasePolicy(Clock clock, ClusterClient cluster) {
    this.clock = clock;
    this.cluster = cluster;
  }

  /** Returns true for a file that is read frequently, and for any in a read-mostly cluster. */
  public boolean leasesFile(boolean frequent) {
    return (frequent || cluster.isForReaders()) && cluster.givesLeases() && !isPaused();
  }

  private synchronized boolean isPaused() {
    return pauseNanos > 0 && clock.nanos() - refusedAt < pauseNanos;
  }

  /** Records a listing, and returns true for a repeated one in a read-mostly cluster. */
  public synchronized boolean leasesListing(long directory) {
    long now = clock.nanos();
    Long before = listed.putLast(directory, now);
    if (listed.size() > LISTED_MAX) {
      listed.pollFirstEntry();
    }
    return before != null && now - before <= IDLE.toNanos() && leasesFile(false);
  }

  /** Records whether a request for a lease succeeded. */
  synchronized void record(Header response) {
    if (response.getCacheUpdate().getInodesCount() > 0) {
      pauseNanos = 0;
    } else if (isLeasableFile(response.getAnswer())) {
      pauseNanos = Math.clamp(2 * pauseNanos, PAUSE_NANOS_MIN, PAUSE_NANOS_MAX);
      refusedAt = clock.nanos();
    } else {
      listed.remove(response.getAnswer().getAttributes().getInode());
    }
  }

  /** Returns false if the file has no name, or its layout does not fit into one response. */
  public static boolean isLeasableFile(Answer layout) {
    return layout.getAttributes().getType() == FileType.REGULAR
        && layout.getAttributes().getLinks() > 0
        && !layout.getMore();
  }
}
