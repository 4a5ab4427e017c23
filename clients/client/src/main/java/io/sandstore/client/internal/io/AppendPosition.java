package io.sandstore.client.internal.io;

/**
 * Tracks the position of a handle with O_APPEND, where only the commit reveals the file offset of a
 * write. The caller must hold the file's lock.
 */
final class AppendPosition {

  private static final long UNKNOWN = -1;

  private long acceptedBytes;
  private long committedBytes;

  /** The bytes accepted up to the last write that moves the position. */
  private long markedBytes;

  /** The position that a commit revealed and the file has not taken yet. */
  private long position = UNKNOWN;

  void accepted(long bytes) {
    acceptedBytes += bytes;
  }

  /** Records that the position follows the bytes accepted so far. */
  void mark() {
    markedBytes = acceptedBytes;
  }

  /** Records that the oldest uncommitted bytes were appended at a file offset. */
  void committed(long offset, long bytes) {
    if (markedBytes > committedBytes) {
      position = offset + Math.min(bytes, markedBytes - committedBytes);
    }
    committedBytes += bytes;
  }

  /** Returns the position that appends reached since the last call, or else {@code current}. */
  long take(long current) {
    long reached = position == UNKNOWN ? current : position;
    position = UNKNOWN;
    return reached;
  }
}
