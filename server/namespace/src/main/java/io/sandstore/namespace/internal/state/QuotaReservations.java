package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.QuotaReservation;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The parts of quotas that are set aside for changes which write-back mounts have acknowledged, or
 * may acknowledge. They are replicated, so that those changes also fit after a failover.
 */
public final class QuotaReservations {

  /** Identifies a reservation. It serves the files of one owner in one project. */
  public record Key(long session, int project, int uid) implements Comparable<Key> {
    private static final Comparator<Key> ORDER =
        Comparator.comparingLong(Key::session)
            .thenComparingInt(Key::project)
            .thenComparingInt(Key::uid);

    static Key of(QuotaReservation row) {
      return new Key(row.getSession(), row.getProject(), row.getUid());
    }

    @Override
    public int compareTo(Key other) {
      return ORDER.compare(this, other);
    }
  }

  /** Change it only through the methods of this class. */
  public final FrozenMap<Key, QuotaReservation> rows =
      new FrozenMap<>((_, row) -> Weights.message(0L, row));

  /** The sums of the rows, by quota. */
  private final Map<Long, Usage> totals = new HashMap<>();

  /** Returns the space that is reserved in a quota. */
  public Usage in(long quota) {
    return totals.getOrDefault(quota, Usage.NONE);
  }

  public void put(QuotaReservation row) {
    remove(Key.of(row));
    rows.put(Key.of(row), row);
    count(row, 1);
  }

  public void remove(Key key) {
    QuotaReservation row = rows.remove(key);
    if (row != null) {
      count(row, -1);
    }
  }

  public void removeIf(Predicate<QuotaReservation> ends) {
    List<Key> keys = rows.live.values().stream().filter(ends).map(Key::of).toList();
    keys.forEach(this::remove);
  }

  /** Takes space from a reservation. Returns false, and takes none, if that has too little. */
  public boolean draw(Key key, long bytes, long files) {
    QuotaReservation row = rows.get(key);
    if (row == null || bytes > row.getBytes() || files > row.getFiles()) {
      return false;
    }
    put(row.toBuilder().setBytes(row.getBytes() - bytes).setFiles(row.getFiles() - files).build());
    return true;
  }

  void clear() {
    rows.clear();
    totals.clear();
  }

  private void count(QuotaReservation row, int sign) {
    long bytes = sign * row.getBytes();
    long files = sign * row.getFiles();
    for (long quota : row.getQuotasList()) {
      if (totals
          .merge(quota, new Usage(bytes, files, bytes, files), Usage::plus)
          .equals(Usage.NONE)) {
        totals.remove(quota);
      }
    }
  }
}
