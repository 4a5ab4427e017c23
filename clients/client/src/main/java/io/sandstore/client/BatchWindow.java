package io.sandstore.client;

import io.sandstore.client.BatchLookup.Plan;
import io.sandstore.client.BatchLookup.Shared;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.Readers;
import io.sandstore.host.Frame;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Extent;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** Fetches consecutive items of a batch, with one request per node that is needed. */
final class BatchWindow {

  /** The most data in one window, which is also a node's limit for one response. */
  static final int BYTES_MAX = 1 << 20;

  /** An item and its bytes. Without them, the item has failed or must be read alone. */
  static final class Slot {
    final Plan plan;
    Optional<byte[]> data = Optional.empty();

    Slot(Plan plan) {
      this.plan = plan;
    }
  }

  /** A range of a block, and where it belongs in an item. */
  private record Part(Slot slot, int position, ReadBlock range, List<String> holders) {
    Part at(List<String> nodes) {
      return new Part(slot, position, range, nodes);
    }
  }

  private BatchWindow() {}

  /** Copies the data to the heap, so that a slow consumer holds no buffer of a connection. */
  static List<Slot> fetch(ClusterClient cluster, List<Plan> plans) throws IOException {
    List<Slot> slots = plans.stream().map(Slot::new).toList();
    List<Part> remaining = new ArrayList<>();
    for (Slot slot : slots) {
      if (slot.plan instanceof Shared shared) {
        slot.data = Optional.of(new byte[shared.length()]); // Holes stay zero.
        shared.extents().forEach(extent -> part(slot, shared, extent).ifPresent(remaining::add));
      }
    }
    remaining.replaceAll(
        part -> part.at(cluster.preferredReplicas(part.range.getBlock(), part.holders)));
    while (!remaining.isEmpty()) {
      List<String> holders = remaining.getFirst().holders;
      RpcClient node = cluster.replica(holders);
      String name = Readers.name(node);
      Predicate<Part> there = part -> part.holders.contains(name) || part.holders.equals(holders);
      read(cluster, node, remaining.stream().filter(there).toList());
      remaining.removeIf(there);
    }
    return slots;
  }

  private static Optional<Part> part(Slot slot, Shared item, Extent extent) {
    long start = Math.max(item.offset(), extent.getOffset());
    long end = Math.min(item.offset() + item.length(), extent.getOffset() + extent.getLength());
    if (start >= end) {
      return Optional.empty();
    }
    ReadBlock range =
        ReadBlock.newBuilder()
            .setBlock(extent.getBlock())
            .setCapability(extent.getCapability())
            .setOffset(extent.getBlockOffset() + (int) (start - extent.getOffset()))
            .setLength((int) (end - start))
            .build();
    return Optional.of(
        new Part(slot, (int) (start - item.offset()), range, extent.getHoldersList()));
  }

  private static void read(ClusterClient cluster, RpcClient node, List<Part> parts)
      throws IOException {
    ReadRanges.Builder request = ReadRanges.newBuilder();
    parts.forEach(part -> request.addRanges(part.range));
    try (Frame reply = cluster.fetch(request.build(), node, cluster.deadline())) {
      Set<Integer> missing = Set.copyOf(reply.header().getReadRangesReply().getMissingList());
      int offset = 0;
      for (int i = 0; i < parts.size(); i++) {
        Part part = parts.get(i);
        if (missing.contains(i)) {
          part.slot.data = Optional.empty();
          continue;
        }
        if (part.slot.data.isPresent()) {
          reply.payload().get(offset, part.slot.data.get(), part.position, part.range.getLength());
        }
        offset += part.range.getLength();
      }
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }
}
