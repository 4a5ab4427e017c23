package io.sandstore.node.internal.request;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.node.internal.auth.Capabilities;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import io.sandstore.wire.ReadRangesReply;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** Returns many small ranges of this node's replicas in one response. Thread-safe. */
final class RangeReads {

  static final int RANGES_MAX = 2048;
  static final int BYTES_MAX = 1 << 20;

  private static final Duration BUFFER_WAIT = Duration.ofMillis(250);
  private static final Duration BUFFER_POLL = Duration.ofMillis(2);

  /** Not the host's pool, from which reading a range may take a second buffer. */
  private final BufferPool responses = new BufferPool(6, BYTES_MAX);

  private final Clock clock;

  RangeReads(Clock clock) {
    this.clock = clock;
  }

  /**
   * @param capabilities checks each range; empty if the caller may read any block
   * @throws PosixException EINVAL beyond {@link #RANGES_MAX} or {@link #BYTES_MAX}
   */
  Reply read(
      ReadRanges request, Optional<Capabilities> capabilities, BlockPlane blocks, Deadline deadline)
      throws PosixException, InterruptedException {
    checkLimits(request);
    BufferPool.Lease response = awaitBuffer();
    try {
      ReadRangesReply.Builder reply = ReadRangesReply.newBuilder();
      for (int i = 0; i < request.getRangesCount(); i++) {
        ReadBlock range =
            request.getRanges(i).toBuilder()
                .clearUnchecked()
                .clearChecksumOnly()
                .setLocal(true)
                .build();
        if (deadline.passed()) {
          reply.addMissing(i);
          continue;
        }
        try (Reply data =
            blocks.read(
                capabilities.isPresent() ? capabilities.get().check(range) : range, deadline)) {
          response.buffer().put(data.payload());
        } catch (IOException e) {
          reply.addMissing(i); // The client reads that file alone, which recovers or reports why.
        }
      }
      return new Reply(
          Header.newBuilder().setReadRangesReply(reply),
          response.buffer().flip(),
          null,
          response.release());
    } catch (InterruptedException | RuntimeException | Error e) {
      response.close();
      throw e;
    }
  }

  /** Stalled clients may hold all buffers. EAGAIN then sends the caller to another node. */
  private BufferPool.Lease awaitBuffer() throws PosixException, InterruptedException {
    for (Deadline limit = clock.deadline(BUFFER_WAIT); !limit.passed(); clock.sleep(BUFFER_POLL)) {
      Optional<BufferPool.Lease> free = responses.tryTake();
      if (free.isPresent()) {
        return free.get();
      }
    }
    throw new PosixException(Errno.EAGAIN, "all buffers for batch reads are in use");
  }

  private static void checkLimits(ReadRanges request) throws PosixException {
    long bytes =
        request.getRangesList().stream()
            .mapToLong(range -> Integer.toUnsignedLong(range.getLength()))
            .sum();
    if (request.getRangesCount() > RANGES_MAX || bytes > BYTES_MAX) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot read %d ranges with %d bytes: the limits are %d and %d"
              .formatted(request.getRangesCount(), bytes, RANGES_MAX, BYTES_MAX));
    }
  }
}
