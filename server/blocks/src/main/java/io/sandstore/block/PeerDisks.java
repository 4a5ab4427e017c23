package io.sandstore.block;

import io.sandstore.component.PlacementPolicy.Disk;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.DiskStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Caches the disks of the active members for a placement policy. It queries them in the background,
 * at most once a second and only while blocks are placed. Thread-safe.
 */
final class PeerDisks {
  private static final Duration CACHED = Duration.ofSeconds(1);

  /** After a pause this long, callers briefly wait for the query. */
  private static final Duration OUTDATED = Duration.ofSeconds(5);

  private static final Duration WAIT_LIMIT = Duration.ofMillis(50);

  private record Query(
      Topology topology, CompletableFuture<Boolean> done, long startNanos, Deadline patience) {}

  private final LocalMember local;
  private final PeerSpace peers;
  private volatile Map<Long, List<Disk>> reported = Map.of();
  private @Nullable Query last;

  PeerDisks(LocalMember local, PeerSpace peers) {
    this.local = local;
    this.peers = peers;
  }

  /** Returns the disks by member id. An unresponsive member keeps its last report. */
  Map<Long, List<Disk>> of(Topology topology) {
    Query query = current(topology);
    if (!query.done.isDone() && !query.patience.passed()) {
      try {
        Waits.succeeds(local.clock, query.done, query.patience.left());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    return reported;
  }

  private synchronized Query current(Topology topology) {
    long now = local.clock.nanos();
    Query query = last;
    boolean outdated =
        query == null || query.topology != topology || now - query.startNanos > OUTDATED.toNanos();
    if (query != null
        && (!query.done.isDone() || (!outdated && now - query.startNanos < CACHED.toNanos()))) {
      return query;
    }
    last =
        new Query(
            topology,
            Waits.start(local.host, "disks of members", () -> refresh(topology)),
            now,
            local.clock.deadline(outdated ? WAIT_LIMIT : Duration.ZERO));
    return last;
  }

  private boolean refresh(Topology topology) throws IOException, InterruptedException {
    Map<Long, List<Disk>> disks = new HashMap<>(reported);
    disks.keySet().removeIf(id -> topology.bit(id) == 0);
    peers.current(topology).forEach((id, space) -> disks.put(id, forPolicy(space.getDisksList())));
    disks.put(local.id, forPolicy(local.store.disks()));
    reported = Map.copyOf(disks);
    return true;
  }

  private static List<Disk> forPolicy(List<DiskStatus> disks) {
    return disks.stream()
        .map(
            disk ->
                new Disk(
                    disk.getId(),
                    disk.getDiskClass(),
                    disk.getTotalBytes(),
                    disk.getAvailableBytes(),
                    disk.getLoad()))
        .toList();
  }
}
