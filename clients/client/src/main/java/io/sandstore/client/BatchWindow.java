package io.sandstore.client;

import io.sandstore.client.BatchLookup.Plan;
import io.sandstore.client.BatchLookup.Shared;
import io.sandstore.client.internal.io.RangeReader;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.BufferPool;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Consecutive items of a batch, fetched with one request per node that is needed.
 *
 * @param memory holds the data of the slots until the window is closed
 */
record BatchWindow(List<Slot> slots, BufferPool.Lease memory) implements AutoCloseable {

  /** The most data in one window. */
  static final int BYTES_MAX = RangeReader.BYTES_MAX;

  /** An item and its bytes. Without them, the item has failed or must be read alone. */
  static final class Slot {
    final Plan plan;
    Optional<ByteBuffer> data = Optional.empty();

    Slot(Plan plan) {
      this.plan = plan;
    }
  }

  /**
   * Copies the data to a buffer of the pool or else to the heap, so that a slow consumer holds no
   * buffer of a connection.
   */
  static BatchWindow fetch(ClusterClient cluster, List<Plan> plans, Optional<BufferPool> pool)
      throws IOException {
    int bytes = plans.stream().mapToInt(Plan::length).sum();
    BufferPool.Lease memory =
        pool.filter(_ -> bytes > 0)
            .flatMap(BufferPool::tryTake)
            .orElseGet(() -> new BufferPool.Lease(ByteBuffer.allocate(bytes), () -> {}));
    BatchWindow window = new BatchWindow(plans.stream().map(Slot::new).toList(), memory);
    try {
      RangeReader.fetch(cluster, window.layOut(cluster));
      return window;
    } catch (IOException | RuntimeException e) {
      window.close();
      throw e;
    }
  }

  /** Gives each slot its part of the memory, and returns the ranges that fill it. */
  private List<RangeReader.Part> layOut(ClusterClient cluster) {
    List<RangeReader.Part> parts = new ArrayList<>();
    int position = 0;
    for (Slot slot : slots) {
      if (slot.plan instanceof Shared item) {
        ByteBuffer data = memory.buffer().slice(position, item.length());
        position += item.length();
        slot.data = Optional.of(data);
        int covered = 0;
        for (Extent extent : item.extents()) {
          Optional<RangeReader.Part> part = part(cluster, slot, item, extent);
          part.ifPresent(parts::add);
          covered += part.map(found -> found.range().getLength()).orElse(0);
        }
        if (covered < item.length()) {
          data.put(0, new byte[item.length()]); // Holes must not show the buffer's earlier bytes.
        }
      }
    }
    return parts;
  }

  private static Optional<RangeReader.Part> part(
      ClusterClient cluster, Slot slot, Shared item, Extent extent) {
    long start = Math.max(item.offset(), extent.getOffset());
    long end = Math.min(item.offset() + item.length(), extent.getOffset() + extent.getLength());
    if (start >= end) {
      return Optional.empty();
    }
    int position = (int) (start - item.offset());
    return Optional.of(
        new RangeReader.Part(
            RangeReader.range(extent, start, end),
            extent.getHoldersList(),
            cluster.preferredReplicas(extent.getBlock(), extent.getHoldersList()),
            bytes ->
                slot.data.ifPresent(
                    data -> data.put(position, bytes, bytes.position(), (int) (end - start))),
            () -> slot.data = Optional.empty()));
  }

  @Override
  public void close() {
    memory.close();
  }
}
