package io.sandstore.client.internal.disk;

import io.sandstore.client.internal.disk.CacheIndex.Slot;
import io.sandstore.client.internal.disk.Segments.Segment;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Telemetry;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongPredicate;

/** Reads and verifies cached ranges. It takes no lock. Each thread needs its own instance. */
final class RangeReads {

  enum Result {
    MISS,
    HIT,

    /** The bytes are intact, but no running node process vouches for them. */
    UNCONFIRMED
  }

  private final ByteBuffer page = ByteBuffer.allocateDirect(CacheIndex.PAGE_BYTES);

  /** For an entry of which only a part is wanted. */
  private final ByteBuffer spare = ByteBuffer.allocateDirect(CacheEntry.DATA_BYTES_MAX);

  private final Telemetry telemetry;
  private final LongAdder corrupt;

  /**
   * @param corrupt counts the entries that fail their checksum
   */
  RangeReads(Telemetry telemetry, LongAdder corrupt) {
    this.telemetry = telemetry;
    this.corrupt = corrupt;
  }

  /**
   * Copies a range to the start of a buffer, if entries cover all of it.
   *
   * @param running tests whether a witness is still running
   */
  Result read(CacheFiles files, BlockRange range, LongPredicate running, ByteBuffer into)
      throws IOException {
    List<Slot> plan = new ArrayList<>();
    Result result = Result.HIT;
    for (BlockRange part : range.byRegion()) {
      List<Slot> stored = new ArrayList<>();
      List<Slot> confirmed = new ArrayList<>();
      for (Slot slot : files.index.find(part, page)) {
        if (files.hasSegment(slot.entry().segment())) {
          stored.add(slot);
          if (running.test(slot.entry().witness())) {
            confirmed.add(slot);
          }
        }
      }
      List<Slot> cover = cover(part, confirmed);
      if (cover.isEmpty()) {
        cover = cover(part, stored);
        result = Result.UNCONFIRMED;
      }
      if (cover.isEmpty()) {
        return Result.MISS;
      }
      plan.addAll(cover);
    }
    return copy(files, plan, range, into) ? result : Result.MISS;
  }

  /** Returns the fewest entries that cover a range, in order, or none if they leave a gap. */
  private static List<Slot> cover(BlockRange range, List<Slot> candidates) {
    List<Slot> chosen = new ArrayList<>();
    for (int at = range.offset(); at < range.end(); ) {
      Slot best = null;
      int reach = at;
      for (Slot slot : candidates) {
        BlockRange offered = slot.entry().range();
        if (offered.offset() <= at && offered.end() > reach) {
          best = slot;
          reach = offered.end();
        }
      }
      if (best == null) {
        return List.of();
      }
      chosen.add(best);
      at = reach;
    }
    return chosen;
  }

  /** Continues after a corrupt entry, so that one miss replaces all that are corrupt. */
  private boolean copy(CacheFiles files, List<Slot> plan, BlockRange range, ByteBuffer into)
      throws IOException {
    boolean intact = true;
    int at = range.offset();
    for (int first = 0; first < plan.size(); ) {
      BlockRange head = plan.get(first).entry().range();
      int next = first + 1;
      BlockRange wanted;
      if (head.offset() == at && range.contains(head)) {
        while (next < plan.size()
            && plan.get(next).entry().follows(plan.get(next - 1).entry())
            && range.contains(plan.get(next).entry().range())) {
          next++;
        }
        wanted = range.between(at, plan.get(next - 1).entry().range().end());
        intact &= load(files, plan.subList(first, next), wanted, range.slice(into, wanted));
      } else {
        wanted = range.between(at, Math.min(head.end(), range.end()));
        intact &= load(files, plan.subList(first, next), head, spare.slice(0, head.length()));
        range.slice(into, wanted).put(head.slice(spare, wanted));
      }
      at = wanted.end();
      first = next;
    }
    return intact;
  }

  /** Reads adjacent entries with one call, and erases those that are unreadable or corrupt. */
  private boolean load(CacheFiles files, List<Slot> slots, BlockRange range, ByteBuffer into)
      throws IOException {
    CacheEntry first = slots.getFirst().entry();
    Segment segment = files.segments.get(first.segment());
    if (segment == null) {
      return false;
    }
    try {
      segment.file.readFully(into, first.position());
    } catch (IOException e) {
      if (files.segments.get(first.segment()) == segment) { // Otherwise it was just evicted.
        // Eviction by another process looks like a truncation, which is therefore not counted.
        corrupt.add(e instanceof EOFException ? 0 : slots.size());
        for (Slot slot : slots) {
          files.index.erase(slot);
        }
      }
      return false;
    }
    boolean intact = true;
    for (Slot slot : slots) {
      if (Crc32c.of(range.slice(into, slot.entry().range()), telemetry) != slot.entry().crc()) {
        corrupt.increment();
        files.index.erase(slot);
        intact = false;
      }
    }
    segment.usedAt = files.now();
    return intact;
  }
}
