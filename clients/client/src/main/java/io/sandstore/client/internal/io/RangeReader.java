package io.sandstore.client.internal.io;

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
 * Fetches many small ranges of blocks, with one concurrent request per node that is needed. The
 * nodes verify the checksums.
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

  private record Response(Frame copy, List<Part> parts) {}

  private final ClusterClient cluster;
  private final Queue<Request> unsent;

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

  /**
   * Fetches at most 2,048 ranges with {@link #BYTES_MAX} in total. The callbacks run on the calling
   * thread.
   */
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
      Request first = unsent.poll();
      List<CompletableFuture<List<Response>>> others = new ArrayList<>();
      for (int i = Math.min(unsent.size(), CONCURRENT_REQUESTS_MAX - 1); i > 0; i--) {
        others.add(Waits.start(cluster.host(), "read ranges", this::sendOthers));
      }
      if (first != null) {
        try (Frame reply = send(first)) {
          deliver(reply, first.parts);
        }
      }
      for (CompletableFuture<List<Response>> other : others) {
        for (Response response : Waits.join(cluster.host().clock(), other, JOIN_LIMIT)) {
          deliver(response.copy, response.parts);
        }
      }
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    } finally {
      unsent.clear();
    }
  }

  /** Copies the responses, since holding receive buffers could block the remaining requests. */
  private List<Response> sendOthers() throws IOException, InterruptedException {
    List<Response> responses = new ArrayList<>();
    try {
      for (Request next = unsent.poll(); next != null; next = unsent.poll()) {
        try (Frame reply = send(next)) {
          ByteBuffer bytes =
              ByteBuffer.allocate(reply.payloadBytes()).put(reply.payload().duplicate());
          responses.add(new Response(Frame.of(reply.header(), bytes.flip()), next.parts));
        }
      }
      return responses;
    } finally {
      unsent.clear();
    }
  }

  private Frame send(Request request) throws IOException, InterruptedException {
    ReadRanges.Builder ranges = ReadRanges.newBuilder();
    request.parts.forEach(part -> ranges.addRanges(part.range));
    List<String> holders = request.parts.getFirst().holders;
    return cluster.fetch(ranges.build(), request.route, holders, cluster.deadline());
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
