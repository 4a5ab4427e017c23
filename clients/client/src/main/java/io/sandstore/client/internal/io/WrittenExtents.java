package io.sandstore.client.internal.io;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Write;
import java.util.List;
import java.util.Optional;

/**
 * Puts the inline data of committed writes into the small-read cache, because programs read what
 * they have just written. It uses the layout that arrives with the outcome of a small file's write,
 * and sends no request. Of a file with a longer layout, it caches only the last write.
 */
record WrittenExtents(MetadataClient metadata, ReadPieces cache) {

  void committed(Write write, Outcome outcome) throws PosixException {
    if (!metadata.acceptsCompounds()) { // Such a cluster does not count overwrites.
      return;
    }
    var last =
        new LastWrite(outcome.getAttributes(), ranges(write, outcome), write.getInlineData());
    Optional<Answer> layout =
        metadata
            .cached(MetadataClient.wholeLayoutQuery(write.getInode()).build())
            .filter(found -> last.isCurrent(found.getAttributes()));
    if (layout.isEmpty()) {
      cache.putLastWrite(last);
      return;
    }
    for (Extent extent : layout.get().getExtentsList()) {
      last.find(extent.getOffset(), extent.getLength()).ifPresent(data -> cache.put(extent, data));
    }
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
