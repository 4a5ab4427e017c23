package io.sandstore.block;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Clock;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.StoreBlock;
import io.sandstore.wire.StoredBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/**
 * Copies of a block one after the other: each holder sends it on while it stores it, so that no
 * node sends more than one copy. Where one does not take it, the chain ends.
 */
final class CopyChain {

  /** For each holder that is still to get it: who waits for others waits longer than they do. */
  private static final Duration HOP_LIMIT = Duration.ofSeconds(2);

  private final Host host;
  private final Clock clock;
  private final Cluster cluster;
  private final BlockStore store;

  CopyChain(Host host, Cluster cluster, BlockStore store) {
    this.host = host;
    this.clock = host.clock();
    this.cluster = cluster;
    this.store = store;
  }

  /**
   * Who comes after whom: this node, which has the block already, then the others in an order that
   * is the same for all blocks, so that nodes whose buffers are full do not wait for each other in
   * a circle. Last those who are only coming to be members, and can be done without.
   */
  static List<String> order(String self, List<Member> holders) {
    return holders.stream()
        .sorted(
            Comparator.comparing((Member member) -> !member.getName().equals(self))
                .thenComparing(Member::getLearner)
                .thenComparingInt(Member::getSlot))
        .map(Member::getName)
        .toList();
  }

  /** False of a way that comes back to somebody, or has more members than there are copies. */
  boolean mayGoOn(List<String> then) {
    return then.size() < Placement.REPLICAS_MAX
        && !then.contains(cluster.self())
        && Set.copyOf(then).size() == then.size();
  }

  /**
   * Has these store a block, in this order.
   *
   * @param data may be used until this returns
   */
  StoredBlock store(long id, ByteBuffer data, ChunkSums sums, List<String> holders)
      throws InterruptedException {
    String first = holders.getFirst();
    List<String> then = holders.subList(1, holders.size());
    StoredBlock.Builder stored = StoredBlock.newBuilder().addOn(first);
    try {
      return stored
          .mergeFrom(
              first.equals(cluster.self())
                  ? keep(id, data, sums, then)
                  : send(id, data, sums, first, then))
          .build();
    } catch (IOException e) {
      Fault fault =
          e instanceof PosixException refusal
              ? refusal.fault()
              : new PosixException(Errno.EAGAIN, first + ": " + e.getMessage()).fault();
      return StoredBlock.newBuilder().setFault(fault).build();
    }
  }

  /** Stores a block here while it goes on to the next. */
  StoredBlock keep(long id, ByteBuffer data, ChunkSums sums, List<String> then)
      throws IOException, InterruptedException {
    if (then.isEmpty()) {
      return StoredBlock.newBuilder().setStoreNanos(put(id, data, sums)).build();
    }
    CompletableFuture<StoredBlock> rest =
        Waits.start(host, "copy to " + then.getFirst(), () -> store(id, data, sums, then));
    long nanos;
    try {
      nanos = put(id, data, sums);
    } finally {
      end(rest, then);
    }
    StoredBlock others = rest.join();
    return others.toBuilder().setStoreNanos(Math.max(nanos, others.getStoreNanos())).build();
  }

  /** Returns the nanoseconds that it took. */
  private long put(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    long begin = clock.nanos();
    store.put(id, data.duplicate(), sums);
    return clock.nanos() - begin;
  }

  /** The caller takes the data's memory back: nothing may still be reading it. */
  private void end(CompletableFuture<StoredBlock> rest, List<String> then)
      throws IOException, InterruptedException {
    try {
      clock.await(rest, limit(then).plusSeconds(1));
    } catch (ExecutionException | TimeoutException e) {
      cluster.peer(then.getFirst()).dropBulk();
      throw new IOException("a block transfer to " + then.getFirst() + " timed out", e);
    }
  }

  private static Duration limit(List<String> holders) {
    return HOP_LIMIT.multipliedBy(holders.size());
  }

  private StoredBlock send(long id, ByteBuffer data, ChunkSums sums, String next, List<String> then)
      throws IOException, InterruptedException {
    StoreBlock request = StoreBlock.newBuilder().setBlock(id).addAllThen(then).build();
    Header.Builder header =
        Header.newBuilder()
            .setBlockCall(request.toByteString())
            .setChunkBytes(sums.chunkBytes())
            .addAllChunkCrcs(sums.crcs());
    RpcClient peer = cluster.peer(next);
    Duration limit = HOP_LIMIT.plus(limit(then));
    try (Frame answer =
        peer.call(peer.bulkLane(), header, data.duplicate(), clock.deadline(limit))) {
      return StoredBlock.parseFrom(answer.header().getBlockCall());
    } catch (InvalidProtocolBufferException e) {
      throw new PosixException(
          Errno.EPROTO, "malformed response to a block write: " + e.getMessage());
    }
  }
}
