package io.sandstore.chain;

import io.sandstore.wire.ChainRoom;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * For how many bytes of small writes the other members have room: what each told with its last
 * heartbeat, less what was applied since. Every member keeps count, since any may be the next head.
 */
final class RoomOfOthers {

  private final Map<Long, ChainRoom> told = new HashMap<>();

  /** The sum of what was brought before an entry, for those that some heartbeat did not know of. */
  private final TreeMap<Long, Long> broughtBefore = new TreeMap<>();

  private long brought;

  void heard(long member, ChainRoom room) {
    told.put(member, room);
    long known = told.values().stream().mapToLong(ChainRoom::getApplied).min().orElseThrow();
    broughtBefore.headMap(known, true).clear();
  }

  /** Forgets those that left. */
  void retain(ChainView view) {
    told.keySet().removeIf(member -> !view.has(member));
  }

  void applied(long index, long bytes) {
    if (bytes > 0 && !told.isEmpty()) {
      broughtBefore.put(index, brought);
      brought += bytes;
    }
  }

  /** More than this does not fit, however long one waits for what is under way. */
  long leastTold() {
    return told.values().stream().mapToLong(ChainRoom::getBytes).min().orElse(Long.MAX_VALUE);
  }

  /** So much is sure to fit behind what was applied here. */
  long leastLeft() {
    return told.values().stream().mapToLong(this::left).min().orElse(Long.MAX_VALUE);
  }

  private long left(ChainRoom room) {
    Map.Entry<Long, Long> next = broughtBefore.higherEntry(room.getApplied());
    return room.getBytes() - (next == null ? 0 : brought - next.getValue());
  }
}
