package io.sandstore.client;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;

/**
 * One item of a {@link BatchReader batch read}: a file, a member of a tar file, or a range of
 * either.
 *
 * @param member a regular file in the uncompressed tar file at {@code path}; empty for that file
 *     itself
 * @param length in bytes, or {@link #TO_END}
 */
public record BatchItem(String path, String member, long offset, long length) {

  public static final long TO_END = -1;

  public BatchItem {
    if (offset < 0 || length < TO_END) {
      throw new IllegalArgumentException(
          "invalid range of %s: offset %d, length %d".formatted(path, offset, length));
    }
  }

  public static BatchItem of(String path) {
    return new BatchItem(path, "", 0, TO_END);
  }

  public static BatchItem ofMember(String shard, String member) {
    return new BatchItem(shard, member, 0, TO_END);
  }

  public BatchItem withRange(long newOffset, long newLength) {
    return new BatchItem(path, member, newOffset, newLength);
  }

  /**
   * Returns this item as an exact range of its file.
   *
   * @param start where the file's or member's bytes start
   * @throws PosixException ERANGE if the item does not lie within their size
   */
  public BatchItem within(long start, long size) throws PosixException {
    if ((offset > 0 && offset >= size) || length > size - offset) {
      throw new PosixException(
          Errno.ERANGE,
          "the range with offset %d and length %d exceeds the size of %d bytes"
              .formatted(offset, length, size));
    }
    return new BatchItem(path, "", start + offset, length == TO_END ? size - offset : length);
  }
}
