package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.BlockSpace;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.StoreBlock;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Queries the space of the active members, on demand and at most every five seconds. Thread-safe.
 */
final class PeerSpace {
  private static final Duration CACHED = Duration.ofSeconds(5);
  private static final Duration CALL_LIMIT = Duration.ofSeconds(1);

  /** A member that is unresponsive for less than this is probably restarting. */
  private static final Duration RESTART = Duration.ofSeconds(20);

  private final LocalMember local;
  private final ReentrantLock lock = new ReentrantLock();
  private Map<Long, BlockSpace> spaces = Map.of();

  /** When each unresponsive member starts to count as unavailable. */
  private Map<Long, Deadline> unresponsive = Map.of();

  private Deadline expires;

  PeerSpace(LocalMember local) {
    this.local = local;
    this.expires = local.clock.deadline(Duration.ZERO);
  }

  static BlockSpace of(BlockStore store) throws IOException {
    return BlockSpace.newBuilder()
        .setTotalBytes(store.totalBytes())
        .setFreeBytes(store.freeBytes())
        .setAvailableBytes(store.availableBytes())
        .setFull(!store.hasRoom(Frame.PAYLOAD_BYTES_MAX))
        .addAllDisks(store.disks())
        .build();
  }

  /** Returns the mask of the other members that are full or have been unresponsive for 20 s. */
  long unavailable(Topology topology) throws InterruptedException {
    lock.lockInterruptibly(); // held across the calls: those who wait need the same responses
    try {
      refresh(topology);
      return HolderMask.of(
          topology.members(topology.active).stream().filter(this::isUnavailable).toList());
    } finally {
      lock.unlock();
    }
  }

  /** Queries the other active members now. Returns the responses by member id. */
  Map<Long, BlockSpace> current(Topology topology) throws InterruptedException {
    lock.lockInterruptibly();
    try {
      expires = local.clock.deadline(Duration.ZERO);
      refresh(topology);
      return spaces;
    } finally {
      lock.unlock();
    }
  }

  private boolean isUnavailable(Member member) {
    BlockSpace space = spaces.get(member.getId());
    Deadline patience = unresponsive.get(member.getId());
    return space != null ? space.getFull() : patience != null && patience.passed();
  }

  /** Returns the sum over the active members that respond. */
  BlockPlane.Capacity total() throws IOException, InterruptedException {
    Topology topology = local.topology();
    List<BlockSpace> all = new ArrayList<>();
    lock.lockInterruptibly();
    try {
      refresh(topology);
      all.addAll(spaces.values());
    } finally {
      lock.unlock();
    }
    if ((topology.bit(local.id) & topology.active) != 0) {
      all.add(of(local.store));
    }
    return new BlockPlane.Capacity(
        all.stream().mapToLong(BlockSpace::getTotalBytes).sum(),
        all.stream().mapToLong(BlockSpace::getFreeBytes).sum(),
        all.stream().mapToLong(BlockSpace::getAvailableBytes).sum());
  }

  private void refresh(Topology topology) throws InterruptedException {
    if (!expires.passed()) {
      return;
    }
    Deadline limit = local.clock.deadline(CALL_LIMIT);
    Map<Long, CompletableFuture<BlockSpace>> calls = new LinkedHashMap<>();
    for (Member member : topology.members(topology.active & ~topology.bit(local.id))) {
      String name = member.getName();
      calls.put(
          member.getId(), Waits.start(local.host, "space of " + name, () -> query(name, limit)));
    }
    Map<Long, BlockSpace> responses = new HashMap<>();
    Map<Long, Deadline> failures = new HashMap<>();
    for (Map.Entry<Long, CompletableFuture<BlockSpace>> call : calls.entrySet()) {
      if (Waits.result(local.clock, call.getValue(), limit.left()).isPresent()) {
        responses.put(call.getKey(), call.getValue().join());
      } else {
        failures.put(
            call.getKey(), unresponsive.getOrDefault(call.getKey(), local.clock.deadline(RESTART)));
      }
    }
    spaces = responses;
    unresponsive = failures;
    expires = local.clock.deadline(CACHED);
  }

  private BlockSpace query(String name, Deadline limit) throws IOException, InterruptedException {
    Header.Builder request =
        Header.newBuilder()
            .setBlockCall(StoreBlock.newBuilder().setSpace(true).build().toByteString());
    try (Frame response = local.cluster.peer(name).call(request, limit)) {
      return BlockSpace.parseFrom(response.header().getBlockCall());
    }
  }
}
