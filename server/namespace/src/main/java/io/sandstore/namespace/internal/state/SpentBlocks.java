package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Semantics;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Weights;
import java.util.List;
import java.util.Objects;

/**
 * The uploaded blocks that no command may add again, until the floor passes them. Otherwise a user
 * could add a block that was collected, and repair would wait for it forever.
 *
 * <p>They are on the heap with either engine, and number as many as were written in the grace
 * period. So from feature level 12, each takes one bit.
 */
public final class SpentBlocks {
  /** Those that were added below feature level 12. */
  public final FrozenMap<Long, Boolean> ids = new FrozenMap<>(Weights::spent);

  /** The others, as bitmaps of 64 ids by the first of them. */
  public final FrozenMap<Long, Long> bitmaps = new FrozenMap<>((_, _) -> Weights.SPENT_BITMAP);

  private boolean usesBitmaps;

  void setLevel(FeatureLevel level) {
    usesBitmaps = Semantics.of(level).packsSpentBlocks();
  }

  public void add(long id) {
    if (usesBitmaps) {
      bitmaps.put(first(id), bitmap(id) | (1L << id));
    } else {
      ids.put(id, true);
    }
  }

  public boolean contains(long id) {
    return (bitmap(id) & (1L << id)) != 0 || ids.get(id) != null;
  }

  /** Forgets the blocks below the floor, except those that share a bitmap with a later one. */
  void removeBelow(long floor) {
    List.copyOf(ids.live.headMap(floor).keySet()).forEach(ids::remove);
    List.copyOf(bitmaps.live.headMap(first(floor)).keySet()).forEach(bitmaps::remove);
    if (bitmap(floor) >>> floor == 0) {
      bitmaps.remove(first(floor));
    }
  }

  void clear() {
    ids.clear();
    bitmaps.clear();
  }

  private long bitmap(long id) {
    return Objects.requireNonNullElse(bitmaps.get(first(id)), 0L);
  }

  private static long first(long id) {
    return id & -Long.SIZE;
  }
}
