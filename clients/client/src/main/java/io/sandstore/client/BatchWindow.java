package io.sandstore.client;

import io.sandstore.client.BatchLookup.Plan;
import io.sandstore.client.BatchLookup.Shared;
import io.sandstore.client.internal.io.RangeReader;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Fetches consecutive items of a batch, with one request per node that is needed. */
final class BatchWindow {

  /** The most data in one window. */
  static final int BYTES_MAX = RangeReader.BYTES_MAX;

  /** An item and its bytes. Without them, the item has failed or must be read alone. */
  static final class Slot {
    final Plan plan;
    Optional<byte[]> data = Optional.empty();

    Slot(Plan plan) {
      this.plan = plan;
    }
  }

  private BatchWindow() {}

  /** Copies the data to the heap, so that a slow consumer holds no buffer of a connection. */
  static List<Slot> fetch(ClusterClient cluster, List<Plan> plans) throws IOException {
    List<Slot> slots = plans.stream().map(Slot::new).toList();
    List<RangeReader.Part> parts = new ArrayList<>();
    for (Slot slot : slots) {
      if (slot.plan instanceof Shared shared) {
        slot.data = Optional.of(new byte[shared.length()]); // Holes stay zero.
        for (Extent extent : shared.extents()) {
          part(cluster, slot, shared, extent).ifPresent(parts::add);
        }
      }
    }
    RangeReader.fetch(cluster, parts);
    return slots;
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
            bytes -> slot.data.ifPresent(data -> bytes.get(data, position, bytes.remaining())),
            () -> slot.data = Optional.empty()));
  }
}
