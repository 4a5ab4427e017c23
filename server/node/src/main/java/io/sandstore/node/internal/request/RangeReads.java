package io.sandstore.node.internal.request;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.node.internal.auth.Capabilities;
import io.sandstore.node.internal.extent.JoinedRange;
import io.sandstore.node.internal.extent.JoinedRange.Part;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import io.sandstore.wire.ReadRangesReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/** Returns many small ranges of this node's replicas in one response. Thread-safe. */
final class RangeReads {

  static final int RANGES_MAX = 2048;
  static final int BYTES_MAX = 1 << 20;

  private static final Duration BUFFER_WAIT = Duration.ofMillis(250);
  private static final Duration BUFFER_POLL = Duration.ofMillis(2);

  /** Not the host's pool, from which reading a range may take a second buffer. */
  private final BufferPool responses = BufferPool.paged(6, BYTES_MAX);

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
    BufferPool.Lease response = awaitBuffer(checkedBytes(request));
    try {
      ByteBuffer payload = response.buffer();
      List<Part> parts = permitted(request, capabilities);
      BitSet missing = new BitSet();
      missing.set(0, request.getRangesCount());
      for (JoinedRange range : JoinedRange.of(parts)) {
        if (deadline.passed()) {
          break;
        }
        try (Reply data = blocks.read(range.request().setLocal(true).build(), deadline)) {
          range.scatter(data.payload(), payload);
          range.parts().forEach(part -> missing.clear(part.index()));
        } catch (IOException _) {
          // The client reads these parts alone, which recovers or reports why.
        }
      }
      ReadRangesReply.Builder reply = ReadRangesReply.newBuilder();
      missing.stream().forEach(reply::addMissing);
      return new Reply(
          Header.newBuilder().setReadRangesReply(reply),
          without(missing, parts, payload),
          null,
          response.release());
    } catch (InterruptedException | RuntimeException | Error e) {
      response.close();
      throw e;
    }
  }

  /** Returns the ranges that the caller may read, with consecutive positions. */
  private static List<Part> permitted(ReadRanges request, Optional<Capabilities> capabilities) {
    List<Part> parts = new ArrayList<>(request.getRangesCount());
    int position = 0;
    for (int i = 0; i < request.getRangesCount(); i++) {
      ReadBlock range = request.getRanges(i);
      try {
        ReadBlock allowed = capabilities.isPresent() ? capabilities.get().check(range) : range;
        parts.add(
            new Part(i, allowed.getBlock(), allowed.getOffset(), allowed.getLength(), position));
        position += allowed.getLength();
      } catch (PosixException _) {
        // It is reported as missing.
      }
    }
    return parts;
  }

  /** Closes the gaps of the missing parts, which still hold bytes of earlier responses. */
  private static ByteBuffer without(BitSet missing, List<Part> parts, ByteBuffer payload) {
    int end = 0;
    for (Part part : parts) {
      if (!missing.get(part.index())) {
        if (part.position() != end) {
          payload.put(end, payload, part.position(), part.length());
        }
        end += part.length();
      }
    }
    return payload.limit(end);
  }

  /** Stalled clients may hold all buffers. EAGAIN then sends the caller to another node. */
  private BufferPool.Lease awaitBuffer(int bytes) throws PosixException, InterruptedException {
    for (Deadline limit = clock.deadline(BUFFER_WAIT); !limit.passed(); clock.sleep(BUFFER_POLL)) {
      Optional<BufferPool.Lease> free = responses.tryTake(bytes);
      if (free.isPresent()) {
        return free.get();
      }
    }
    throw new PosixException(Errno.EAGAIN, "all buffers for batch reads are in use");
  }

  private static int checkedBytes(ReadRanges request) throws PosixException {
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
    return (int) bytes;
  }
}
