package io.sandstore.client.internal.io;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Write;
import java.util.List;
import java.util.Optional;

/**
 * Puts the inline data of committed writes into the small-read cache, because programs read what
 * they have just written. It uses the layout that arrives with the outcome of a small file's write,
 * and sends no request.
 */
record WrittenExtents(MetadataClient metadata, ReadPieces cache) {

  void committed(Write write, Outcome outcome) throws PosixException {
    Optional<Answer> layout =
        metadata
            .cached(MetadataClient.wholeLayoutQuery(write.getInode()).build())
            .filter(found -> hasSameBytes(found.getAttributes(), outcome.getAttributes()));
    if (layout.isEmpty() || !metadata.combinesCommands()) {
      return;
    }
    int position = 0;
    for (FileRange range : ranges(write, outcome)) {
      for (Extent extent : layout.get().getExtentsList()) {
        long within = extent.getOffset() - range.getOffset();
        if (within >= 0 && within + extent.getLength() <= range.getLength()) {
          int from = position + (int) within;
          cache.put(extent, write.getInlineData().substring(from, from + extent.getLength()));
        }
      }
      position += range.getLength();
    }
  }

  /** Every change of the bytes changes the size or the overwrite count. */
  private static boolean hasSameBytes(Attributes now, Attributes written) {
    return now.getSize() == written.getSize()
        && now.getOverwrites() == written.getOverwrites()
        && now.getRevivals() == written.getRevivals();
  }

  private static List<FileRange> ranges(Write write, Outcome outcome) {
    if (write.getInlineRangesCount() > 0) {
      return write.getInlineRangesList();
    }
    long offset = write.getInlineOffset() + (write.getAppend() ? outcome.getValue() : 0);
    return List.of(
        FileRange.newBuilder().setOffset(offset).setLength(write.getInlineData().size()).build());
  }
}
