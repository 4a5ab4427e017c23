package io.sandstore.s3.internal.object;

import io.sandstore.client.FileDraft;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.BufferPool;
import io.sandstore.s3.internal.protocol.Documents;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.Semaphore;

/**
 * The memory for object data that all requests of a gateway share. No request waits for it: when
 * slow clients hold it all, the others continue with small buffers. Thread-safe.
 */
public final class ObjectBuffers {

  public static final int LARGE_BYTES = 1 << 20;
  static final int LARGE_BUFFERS = 48;
  static final int SMALL_BYTES = 128 << 10;
  static final int SMALL_BUFFERS = 64;

  /** The total of the bodies that are held whole. The client library copies each once more. */
  static final int BODY_BYTES_MAX = 32 << 20;

  static final int DRAFT_BUFFERS = 4;

  // Direct buffers, which the socket takes without another copy.
  private final BufferPool large = new BufferPool(LARGE_BUFFERS, LARGE_BYTES);
  private final BufferPool small = new BufferPool(SMALL_BUFFERS, SMALL_BYTES);
  private final BufferPool drafts = BufferPool.paged(DRAFT_BUFFERS, FileDraft.BYTES_MAX);

  private final Semaphore bodyBytes = new Semaphore(BODY_BYTES_MAX);

  /** Returns a buffer through which to send a response of this length. */
  public BufferPool.Lease forResponse(long length) {
    return (length > SMALL_BYTES ? large.tryTake() : Optional.<BufferPool.Lease>empty())
        .or(small::tryTake)
        .orElseGet(
            () ->
                new BufferPool.Lease(
                    ByteBuffer.allocate((int) Math.min(length, SMALL_BYTES)), () -> {}));
  }

  /** Returns empty if a body of this length must be streamed instead of held whole. */
  Optional<Documents.Room> forBody(long length) {
    if (length <= WholeFiles.PUBLISHED_BYTES_MAX) {
      return Optional.of(() -> {}); // Streaming would need a larger buffer.
    }
    return length <= WholeFiles.SHARED_BYTES_MAX && bodyBytes.tryAcquire((int) length)
        ? Optional.of(() -> bodyBytes.release((int) length))
        : Optional.empty();
  }

  /** Returns memory for a {@link FileDraft}, or empty if the body must be streamed to a file. */
  Optional<BufferPool.Lease> forDraft(long length) {
    return length <= FileDraft.BYTES_MAX ? drafts.tryTake((int) length) : Optional.empty();
  }
}
