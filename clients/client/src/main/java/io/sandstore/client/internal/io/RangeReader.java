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
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Fetches many small ranges of blocks, with one request per node that is needed. The nodes verify
 * the checksums. Needs feature level 10.
 */
public final class RangeReader {

  /** The most data in one call, which is a node's limit for one response. */
  public static final int BYTES_MAX = 1 << 20;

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

  private RangeReader() {}

  /** Returns the range of an extent's block that holds a range of the file. */
  public static ReadBlock range(Extent extent, long start, long end) {
    return ReadBlock.newBuilder()
        .setBlock(extent.getBlock())
        .setCapability(extent.getCapability())
        .setOffset(extent.getBlockOffset() + (int) (start - extent.getOffset()))
        .setLength((int) (end - start))
        .build();
  }

  /** Fetches at most 2,048 ranges with {@link #BYTES_MAX} in total. */
  public static void fetch(ClusterClient cluster, List<Part> parts) throws IOException {
    Optional<CachedReads> cache = cluster.cachedReads().filter(_ -> !parts.isEmpty());
    List<Part> remaining =
        cache.isEmpty()
            ? new ArrayList<>(parts)
            : Waits.interruptibly(() -> cache.get().serve(parts));
    while (!remaining.isEmpty()) {
      List<String> preferred = remaining.getFirst().preferred;
      Route route = cluster.route(preferred);
      String name = Readers.name(route.peer());
      Predicate<Part> there =
          part -> part.preferred.contains(name) || part.preferred.equals(preferred);
      fetch(cluster, route, remaining.stream().filter(there).toList());
      remaining.removeIf(there);
    }
  }

  private static void fetch(ClusterClient cluster, Route route, List<Part> parts)
      throws IOException {
    ReadRanges.Builder request = ReadRanges.newBuilder();
    parts.forEach(part -> request.addRanges(part.range));
    try (Frame reply =
        cluster.fetch(request.build(), route, parts.getFirst().holders, cluster.deadline())) {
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
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }
}
