package io.sandstore.client.internal.io;

/**
 * Describes the read-ahead for one read. Offsets are those of the file.
 *
 * @param chunkBytes the size of a request; 0 if nothing is read ahead
 * @param until chunks that start before this offset are requested
 * @param limit no chunk extends beyond this offset, which is at or after the end of the read
 * @param interleaved whether other streams of the handle may still want the chunks that it holds
 */
record ReadWindow(int chunkBytes, long until, long limit, boolean interleaved) {

  static ReadWindow none(boolean interleaved) {
    return new ReadWindow(0, 0, 0, interleaved);
  }

  boolean prefetches() {
    return chunkBytes > 0;
  }
}
