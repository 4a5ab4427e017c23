package io.sandstore.client.internal.disk;

import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;

/** Treats unreadable bookkeeping of a cache as missing, so that the next write replaces it. */
final class BadSectors {
  private BadSectors() {}

  /** Returns the number of bytes read, or -1 at the end of the file and after an I/O error. */
  static int read(DiskFile file, ByteBuffer into, long position) throws ClosedChannelException {
    try {
      return file.read(into, position);
    } catch (ClosedChannelException e) {
      throw e;
    } catch (IOException _) {
      return -1;
    }
  }
}
