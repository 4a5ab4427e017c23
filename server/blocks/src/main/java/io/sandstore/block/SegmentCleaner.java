package io.sandstore.block;

import io.sandstore.block.SegmentFormat.Entry;
import io.sandstore.block.SegmentSpace.Found;
import io.sandstore.block.SegmentWriter.Kind;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wins space back: copies what lives in the emptiest segment beside other old blocks, some at a
 * time. A block is found in its old place until the new one is durable. Used by one thread at a
 * time.
 */
final class SegmentCleaner {

  private static final Logger log = LoggerFactory.getLogger(SegmentCleaner.class);

  /** Copied at once: others who write wait for so long at most. */
  private static final int STEP_BYTES = 8 << 20;

  private final SegmentSpace space;
  private final SegmentWriter writer;

  SegmentCleaner(SegmentSpace space, SegmentWriter writer) {
    this.space = space;
    this.writer = writer;
  }

  /**
   * Goes one step on.
   *
   * @return how many bytes were copied; 0 if nothing is worth it, or there is no room to copy to
   */
  long step() throws IOException {
    Optional<Segment> emptiest = space.emptiest();
    return emptiest.isEmpty() ? 0 : step(emptiest.get());
  }

  private long step(Segment segment) throws IOException {
    List<Put> blocks = new ArrayList<>();
    long bytes = 0;
    for (Found found : nextBlocks(segment)) {
      if (bytes >= STEP_BYTES) {
        break;
      }
      Optional<Entry> entry = found.segment().entry(found.place());
      if (entry.isPresent() && entry.get().id() == found.id()) {
        blocks.add(new Put(space, found, entry.get()));
        bytes += entry.get().length();
      } else {
        log.warn("the metadata of block {} is corrupt: treating the block as missing", found.id());
        space.remove(found.id());
      }
    }
    int moved = writer.write(Kind.COLD, blocks, true);
    return blocks.subList(0, moved).stream().mapToLong(put -> put.length).sum();
  }

  /** Moves the blocks out of retired segments, as far as there is space. */
  void evacuateRetired() throws IOException {
    for (Segment segment : space.retired()) {
      for (boolean progress = true; progress; ) {
        progress = step(segment) > 0;
      }
    }
  }

  /** Returns a bounded number of a segment's blocks, in their order on the disk. */
  private List<Found> nextBlocks(Segment segment) {
    List<Found> blocks = space.in(segment, segment.lowestId);
    if (!blocks.isEmpty()) {
      segment.lowestId = blocks.getFirst().id();
    }
    blocks.sort(Comparator.comparingInt(block -> block.place().entry()));
    return blocks;
  }
}
