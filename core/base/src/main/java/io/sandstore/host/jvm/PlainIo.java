package io.sandstore.host.jvm;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.channels.GatheringByteChannel;

/**
 * Reads and writes a socket without TLS. The JDK passes a heap buffer through a direct one of the
 * same size, which the thread then keeps, so heap buffers are transferred in parts.
 */
final class PlainIo {

  static final int HEAP_BYTES_MAX = 128 << 10;

  private PlainIo() {}

  /** Writes some bytes of two buffers in order, with one system call. */
  static void write(ByteChannel channel, ByteBuffer head, ByteBuffer body) throws IOException {
    ByteBuffer first = head.hasRemaining() ? head : body;
    boolean both = first == head && body.hasRemaining() && end(head) == head.limit();
    int headLimit = head.limit();
    int bodyLimit = body.limit();
    try {
      if (both && channel instanceof GatheringByteChannel gathering) {
        gathering.write(new ByteBuffer[] {head, body.limit(end(body))});
      } else {
        channel.write(first.limit(end(first)));
      }
    } finally {
      head.limit(headLimit);
      body.limit(bodyLimit);
    }
  }

  /** Like {@link ByteChannel#read}. */
  static int read(ByteChannel channel, ByteBuffer into) throws IOException {
    int limit = into.limit();
    try {
      return channel.read(into.limit(end(into)));
    } finally {
      into.limit(limit);
    }
  }

  private static int end(ByteBuffer buffer) {
    return buffer.isDirect()
        ? buffer.limit()
        : buffer.position() + Math.min(buffer.remaining(), HEAP_BYTES_MAX);
  }
}
