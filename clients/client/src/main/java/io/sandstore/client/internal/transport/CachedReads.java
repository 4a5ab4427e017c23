package io.sandstore.client.internal.transport;

import io.sandstore.client.internal.disk.BlockCache;
import io.sandstore.client.internal.disk.BlockCache.Found;
import io.sandstore.client.internal.disk.BlockRange;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Header;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Serves one client's block reads from a disk cache, and fills the cache. Thread-safe.
 *
 * <p>A hit presents no capability to a node. That is safe because every range comes from a layout,
 * which the cluster gives only to a caller that may read it.
 */
public final class CachedReads {

  /** For all checksum requests of one call. A range that is not confirmed by then is a miss. */
  private static final Duration CONFIRM_LIMIT = Duration.ofSeconds(3);

  /** The most checksum requests that one call has in flight. */
  private static final int CONFIRM_WINDOW = 16;

  /** One range of several. */
  public interface Wanted {
    ReadBlock range();

    List<String> holders();

    /** Receives the bytes, which are valid only during that call. */
    Consumer<ByteBuffer> target();
  }

  /** A read on its own thread. It fills the cache even if it is given up. */
  record Background(CompletableFuture<Frame> result, AtomicBoolean claimed) implements PendingRead {
    @Override
    public void giveUp() {
      if (!claimed.getAndSet(true)) {
        var _ = result.thenAccept(Frame::close);
      }
    }
  }

  private final Host host;
  private final ClusterClient cluster;
  private final BlockCache cache;

  /** The witness if no node has an incarnation, as until release 0.3.0. */
  private final long self;

  private volatile long clusterHash;

  CachedReads(Host host, ClusterClient cluster, BlockCache cache) {
    this.host = host;
    this.cluster = cluster;
    this.cache = cache;
    this.self = host.random().nextLong();
  }

  public BlockCache cache() {
    return cache;
  }

  /** Returns a range from the cache, or else from {@code source}. The caller closes the result. */
  Frame fetch(ReadBlock range, List<String> holders, BlockingCall<Frame> source)
      throws IOException, InterruptedException {
    Found found = read(List.of(range));
    Optional<ByteBuffer> hit = Optional.empty();
    try {
      Deadline deadline = host.clock().deadline(CONFIRM_LIMIT);
      hit = hit(found, 0, range, requestChecksum(found, 0, range, holders, deadline), deadline);
    } finally {
      if (hit.isEmpty()) {
        found.close();
      }
    }
    if (hit.isPresent()) {
      return new Frame(Header.getDefaultInstance(), hit.get(), found::close);
    }
    Frame reply = source.run();
    try {
      fill(range, ClusterClient.asked(reply, range));
      return reply;
    } catch (InterruptedException | RuntimeException e) {
      reply.close();
      throw e;
    }
  }

  /** Starts {@link #fetch} on another thread. */
  PendingRead begin(ReadBlock range, List<String> holders, BlockingCall<Frame> source) {
    return new Background(
        Waits.start(host, "cached read", () -> fetch(range, holders, source)), new AtomicBoolean());
  }

  /** Waits for a read. After a failure, the read needs no {@link PendingRead#giveUp}. */
  Frame await(Background read) throws IOException, InterruptedException {
    ClusterWaits.noteUnlessDone(read.result, ClusterWaits.Kind.DATA);
    try {
      Frame reply = cluster.downloads().await(read.result, cluster.timeout());
      if (read.claimed.getAndSet(true)) {
        throw new IOException("the read was given up");
      }
      return reply;
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException failure
          ? failure
          : new IOException("cannot read a block: " + Failures.describe(e), e);
    } catch (TimeoutException e) {
      read.giveUp();
      throw new IOException("timed out reading a block", e);
    } catch (InterruptedException e) {
      read.giveUp();
      throw e;
    }
  }

  /**
   * Passes the cached ranges to their targets, and returns the others.
   *
   * @param parts at most 4 MiB in total
   */
  public <T extends Wanted> List<T> serve(List<T> parts) throws InterruptedException {
    List<T> missed = new ArrayList<>();
    try (Found found = read(parts.stream().map(Wanted::range).toList())) {
      Deadline deadline = host.clock().deadline(CONFIRM_LIMIT);
      List<Optional<CompletableFuture<Integer>>> checksums = new ArrayList<>();
      for (int i = 0; i < parts.size(); i++) {
        for (int j = checksums.size(); j < Math.min(parts.size(), i + CONFIRM_WINDOW); j++) {
          T ahead = parts.get(j);
          checksums.add(requestChecksum(found, j, ahead.range(), ahead.holders(), deadline));
        }
        T part = parts.get(i);
        hit(found, i, part.range(), checksums.get(i), deadline)
            .ifPresentOrElse(part.target(), () -> missed.add(part));
      }
    }
    return missed;
  }

  /** Stores the remaining bytes, which a node has returned for a range after a miss. */
  public void fill(ReadBlock range, ByteBuffer bytes) throws InterruptedException {
    if (bytes.remaining() == range.getLength()) {
      cache.counters().misses.increment();
      cache.counters().missBytes.add(range.getLength());
      cache.put(key(range), bytes, witness(), this::isRunning);
    }
  }

  private Found read(List<ReadBlock> ranges) throws InterruptedException {
    cluster.seekNodes(); // A witness counts only while this client is connected to it.
    return cache.read(ranges.stream().map(this::key).toList(), this::isRunning);
  }

  /** Starts to fetch the cluster's checksum of a range, if it was found but is unconfirmed. */
  private Optional<CompletableFuture<Integer>> requestChecksum(
      Found found, int index, ReadBlock range, List<String> holders, Deadline deadline) {
    if (found.bytes(index).isEmpty() || found.isConfirmed(index) || deadline.passed()) {
      return Optional.empty();
    }
    ReadBlock request = range.toBuilder().clearUnchecked().build();
    return Optional.of(
        Waits.start(host, "confirm cached", () -> cluster.checksum(request, holders, deadline)));
  }

  /** Returns the bytes of a range if they are valid. After any failure, the range is a miss. */
  private Optional<ByteBuffer> hit(
      Found found,
      int index,
      ReadBlock range,
      Optional<CompletableFuture<Integer>> checksum,
      Deadline deadline)
      throws InterruptedException {
    Optional<ByteBuffer> bytes = found.bytes(index);
    if (bytes.isEmpty()) {
      return bytes;
    }
    if (!found.isConfirmed(index)) {
      if (checksum.isEmpty()
          || !Waits.result(host.clock(), checksum.get(), deadline.left())
              .equals(Optional.of(Crc32c.of(bytes.get(), host.telemetry())))) {
        return Optional.empty();
      }
      cache.confirm(key(range), bytes.get(), witness(), this::isRunning);
    }
    cache.counters().hits.increment();
    cache.counters().hitBytes.add(range.getLength());
    return bytes;
  }

  private BlockRange key(ReadBlock range) {
    long hash = clusterHash;
    if (hash == 0 && !cluster.clusterId().isEmpty()) {
      hash = ByteBuffer.wrap(Digests.sha256(cluster.clusterId())).getLong();
      clusterHash = hash;
    }
    return new BlockRange(hash, range.getBlock(), range.getOffset(), range.getLength());
  }

  /** Prefers the first seed, to which the next process will also connect first. */
  private long witness() {
    for (RpcClient peer : cluster.peers()) {
      long incarnation = incarnation(peer);
      if (incarnation != 0) {
        return incarnation;
      }
    }
    return self;
  }

  private boolean isRunning(long witness) {
    for (RpcClient peer : cluster.peers()) {
      if (witness != 0 && incarnation(peer) == witness) {
        return true;
      }
    }
    return witness == self;
  }

  /** Returns 0 unless a connection to a node of this cluster is open. */
  private long incarnation(RpcClient peer) {
    HelloReply greeting = peer.isOpen(RpcClient.CONTROL) ? peer.greeting() : null;
    return greeting != null && greeting.getClusterId().equals(cluster.clusterId())
        ? greeting.getIncarnation()
        : 0;
  }
}
