package io.sandstore.client.internal.io;

import com.google.protobuf.ByteString;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.FileRange;
import java.util.List;
import java.util.Optional;

/**
 * The data of a committed write, and the attributes that it left.
 *
 * @param data the bytes of all ranges, in their order
 */
record LastWrite(Attributes file, List<FileRange> ranges, ByteString data) {

  /** Every change of the bytes changes the size or the overwrite count. */
  boolean isCurrent(Attributes now) {
    return now.getSize() == file.getSize()
        && now.getOverwrites() == file.getOverwrites()
        && now.getRevivals() == file.getRevivals();
  }

  /** Returns the written bytes at a range of the file, or empty if it has others too. */
  Optional<ByteString> find(long offset, int length) {
    int position = 0;
    for (FileRange range : ranges) {
      long within = offset - range.getOffset();
      if (within >= 0 && within <= range.getLength() - length) {
        int from = position + (int) within;
        return Optional.of(data.substring(from, from + length));
      }
      position += range.getLength();
    }
    return Optional.empty();
  }
}
