package io.sandstore.client.internal.io;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the buffer that one open file is filling. It is never empty between writes, and with
 * O_APPEND its offsets start at 0. Changes need the file's lock; other threads read it to find idle
 * buffers.
 */
final class CurrentBuffer {

  private final WriteBuffers pool;
  private final BlockUploads uploads;
  private volatile @Nullable DirtyRanges ranges;

  CurrentBuffer(WriteBuffers pool, BlockUploads uploads) {
    this.pool = pool;
    this.uploads = uploads;
  }

  @Nullable DirtyRanges get() {
    return ranges;
  }

  /** Returns the buffer if it has all unflushed data, or else null. */
  @Nullable DirtyRanges getIfAlone() {
    return uploads.count() == 0 ? ranges : null;
  }

  DirtyRanges open(ByteBuffer memory) {
    DirtyRanges opened = new DirtyRanges(memory);
    ranges = opened;
    return opened;
  }

  /** Hands the buffer, if any, over to an upload. */
  void upload(boolean endsRecord) {
    DirtyRanges full = ranges;
    if (full != null) {
      uploads.start(full, endsRecord);
      ranges = null;
    }
  }

  void release() {
    DirtyRanges current = ranges;
    ranges = null;
    if (current != null) {
      pool.release(current.memory());
    }
  }
}
