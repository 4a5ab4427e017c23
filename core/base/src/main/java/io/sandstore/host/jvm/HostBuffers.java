package io.sandstore.host.jvm;

import io.sandstore.host.BufferPool;
import io.sandstore.host.FileRegion;
import io.sandstore.host.Frame;
import io.sandstore.host.Telemetry;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.Semaphore;

/**
 * The memory of a process for file data. Each use has its own pool, so a node that waits for a peer
 * never waits for memory that only its own waiting clients could release.
 *
 * @param own for verified reads
 * @param coldReads for {@link #loadIfCold}, which never waits
 * @param fullConnections permits for accepted connections to have full-size buffers
 */
record HostBuffers(
    BufferPool own,
    BufferPool fromClients,
    BufferPool fromPeers,
    BufferPool answers,
    BufferPool coldReads,
    SlowUploads slowUploads,
    Semaphore fullConnections) {

  static final int FULL_CONNECTIONS = 128;

  /** Reading one byte from the page cache takes a small fraction of this. */
  private static final long COLD_NANOS = 50_000;

  static HostBuffers ofClient(int buffers) {
    return new HostBuffers(
        whole(buffers),
        whole(buffers),
        whole(buffers),
        whole(buffers),
        whole(0),
        new SlowUploads(buffers, 0, 0),
        new Semaphore(FULL_CONNECTIONS));
  }

  /** Divides {@code 4 * buffers + extra} buffers among the four pools and a spare pool for all. */
  static HostBuffers ofNode(int buffers, int extra) {
    int forReads = Math.min(buffers, Math.max(2, buffers / 2));
    BufferPool spare = whole(2 * (buffers - forReads) + extra);
    BufferPool fromClients = BufferPool.paged(buffers, spare);
    return new HostBuffers(
        BufferPool.paged(forReads, spare),
        fromClients,
        BufferPool.paged(buffers, spare),
        BufferPool.paged(forReads, spare),
        BufferPool.paged(0, spare, spare.size() / 3),
        new SlowUploads(fromClients.size() / 4, SlowUploads.FILES_MAX, SlowUploads.FREE_BYTES_MIN),
        new Semaphore(FULL_CONNECTIONS));
  }

  private static BufferPool whole(int buffers) {
    return new BufferPool(buffers, Frame.PAYLOAD_BYTES_MAX);
  }

  void report(Telemetry telemetry) {
    telemetry.queue("own buffers", own::used);
    telemetry.queue("buffers of clients", fromClients::used);
    telemetry.queue("buffers of peers", fromPeers::used);
    telemetry.queue("buffers of answers", answers::used);
    telemetry.queue("uploads in files", slowUploads::files);
  }

  /** Returns the bytes of a region if it is not in the page cache and memory is free. */
  Optional<BufferPool.Lease> loadIfCold(FileRegion region) {
    long start = System.nanoTime();
    region.readInto(ByteBuffer.allocate(1), region.position() + Math.max(0, region.length() - 1));
    if (System.nanoTime() - start < COLD_NANOS) {
      return Optional.empty();
    }
    Optional<BufferPool.Lease> loaded = coldReads.tryTake(region.length());
    try {
      loaded.ifPresent(lease -> region.readInto(lease.buffer().duplicate(), region.position()));
      return loaded;
    } catch (RuntimeException | Error e) {
      loaded.ifPresent(BufferPool.Lease::close);
      throw e;
    }
  }
}
