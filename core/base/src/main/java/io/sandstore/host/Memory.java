package io.sandstore.host;

import java.nio.ByteBuffer;

/** The memory that a process keeps its state in. */
@FunctionalInterface
public interface Memory {

  /**
   * False when the state must not grow: the rest is needed to work, and to come back after a
   * restart.
   *
   * @param stateBytes what the state takes, without garbage
   */
  boolean hasRoom(long stateBytes);

  /**
   * Returns the size at which {@link #hasRoom} turns false, if that is fixed for the life of the
   * process. The other nodes admit no command that would exceed it.
   */
  default long stateBytesMax() {
    return Long.MAX_VALUE;
  }

  /** Returns the memory of the machine or container beyond the largest size of the heap. */
  default long spareBytes() {
    return Long.MAX_VALUE;
  }

  /**
   * So many bytes of zeros that are not part of the state, and go with the last who uses them.
   *
   * @throws OutOfMemoryError if the machine, or a limit of this process, gives no more
   */
  default ByteBuffer allocate(int bytes) {
    return ByteBuffer.allocate(bytes);
  }
}
