package io.sandstore.host;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A part of an open file that a link sends as a payload, without a copy where that can be. Who gets
 * it has its checksums.
 */
public record FileRegion(DiskFile file, long position, int length) {

  /** The bytes, for a link that has no shorter way. */
  public ByteBuffer read() {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    readInto(bytes, position);
    return bytes.flip();
  }

  /**
   * Fills the buffer with what is at a position of the file; with zeros where the disk does not say
   * what is there: the length was promised, and by the checksums it is found to be damaged.
   */
  public void readInto(ByteBuffer bytes, long at) {
    try {
      file.readFully(bytes, at);
    } catch (IOException e) {
      while (bytes.hasRemaining()) {
        bytes.put((byte) 0);
      }
    }
  }
}
