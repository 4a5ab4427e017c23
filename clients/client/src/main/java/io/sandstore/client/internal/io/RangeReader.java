package io.sandstore.client.internal.io;

import io.sandstore.client.internal.ScopedLock;
import io.sandstore.client.internal.transport.CachedReads;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.Readers;
import io.sandstore.client.internal.transport.ReplicaSelector.Route;
import io.sandstore.host.Frame;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Extent;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Fetches many small ranges of blocks, with one concurrent request per node that is needed. The nodes verify
 * the checksums. Needs feature level 10.
 */
public final class RangeReader {

  /** The most data in one call, which is a node's limit for one response. */
  public static final int BYTES_MAX = 1 << 20;

  private static final int CONCURRENT_REQUESTS_MAX = 8;

  /** The deadlines of the requests end a wait long before this. */
  private static final Duration JOIN_LIMIT = Duration.ofDays(1);

  /**
   * A range to fetch.
   *
   * @param holders the nodes that have the block
   * @param preferred those of them that should get the request first
   * @param target receives the bytes, which are valid only during that call
   * @param missing runs instead if the node did not return them
   */
  public record Part(
      ReadBlock range,
      List<String> holders,
      List<String> preferred,
      Consumer<ByteBuffer> target,
      Runnable missing)
      implements CachedReads.Wanted {}

  private record Request(Route route, List<Part> parts) {}

  private final ClusterClient cluster;
  private final Queue<Request> unsent;

  /** Serializes the callbacks of the parts, and guards {@link #returned}. */
  private final ScopedLock delivery = new ScopedLock();

  private boolean returned;

  private RangeReader(ClusterClient cluster, List<Request> requests) {
    this.cluster = cluster;
    this.unsent = new ConcurrentLinkedQueue<>(requests);
  }

  /** Returns the range of an extent's block that holds a range of the file. */
  public static ReadBlock range(Extent extent, long start, long end) {
    return ReadBlock.newBuilder()
        .setBlock(extent.getBlock())
        .setCapability(extent.getCapability())
        .setOffset(extent.getBlockOffset() + (int) (start - extent.getOffset()))
        .setLength((int) (end - start))
        .build();
  }

  /** Fetches at most 2,048 ranges with {@link #BYTES_MAX} in total. The callbacks run one at a time, on any thread, and never after this call has ended. */
  public static void fetch(ClusterClient cluster, List<Part> parts) throws IOException {
    Optional<CachedReads> cache = cluster.cachedReads().filter(_ -> !parts.isEmpty());
    List<Part> remaining =
        cache.isEmpty()
            ? new ArrayList<>(parts)
            : Waits.interruptibly(() -> cache.get().serve(parts));
    List<Request> requests = new ArrayList<>(1);
    while (!remaining.isEmpty()) {
      List<String> preferred = remaining.getFirst().preferred;
      Route route = cluster.route(preferred);
      String name = Readers.name(route.peer());
      Predicate<Part> there =
          part -> part.preferred.contains(name) || part.preferred.equals(preferred);
      requests.add(new Request(route, remaining.stream().filter(there).toList()));
      remaining.removeIf(there);
    }
    new RangeReader(cluster, requests).run();
  }

  private void run() throws IOException {
    try {
      List<CompletableFuture<Boolean>> others = new ArrayList<>();
      for (int i = Math.min(unsent.size(), CONCURRENT_REQUESTS_MAX); i > 1; i--) {
        others.add(Waits.start(cluster.host(), "read ranges", this::sendAll));
      }
      sendAll();
      for (CompletableFuture<Boolean> other : others) {
        Waits.join(cluster.host().clock(), other, JOIN_LIMIT);
      }
    } finally {
      unsent.clear();
      try (var _ = delivery.hold()) {
        returned = true;
      }
    }
  }

  /** Each thread delivers its own responses, so that none holds a receive buffer during a request. */
  private boolean sendAll() throws IOException {
    for (Request next = unsent.poll(); next != null; next = unsent.poll()) {
      ReadRanges.Builder ranges = ReadRanges.newBuilder();
      next.parts.forEach(part -> ranges.addRanges(part.range));
      List<String> holders = next.parts.getFirst().holders;
      try (Frame reply = cluster.fetch(ranges.build(), next.route, holders, cluster.deadline());
          var _ = delivery.hold()) {
        if (!returned) {
          deliver(reply, next.parts);
        }
      } catch (InterruptedException e) {
        throw Waits.interrupted(e);
      }
    }
    return true;
  }

  private void deliver(Frame reply, List<Part> parts) throws InterruptedException {
      Set<Integer> missing = Set.copyOf(reply.header().getReadRangesReply().getMissingList());
      int offset = 0;
      for (int i = 0; i < parts.size(); i++) {
        Part part = parts.get(i);
        if (missing.contains(i)) {
          part.missing.run();
        } else {
          ByteBuffer bytes = reply.payload().slice(offset, part.range.getLength());
          if (cluster.cachedReads().isPresent()) {
            cluster.cachedReads().get().fill(part.range, bytes);
          }
          part.target.accept(bytes);
          offset += part.range.getLength();
        }
      }
  }
}
