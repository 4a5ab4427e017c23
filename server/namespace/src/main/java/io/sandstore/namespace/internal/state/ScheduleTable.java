package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.ScheduleRecord;
import java.util.Comparator;
import java.util.List;

/** The snapshot schedules of all directories (decision 75). */
public final class ScheduleTable {

  /** Within a directory, root's schedules come first, and each creator's most frequent one. */
  public record Key(long directory, int creator, long everyMs) implements Comparable<Key> {
    private static final Comparator<Key> ORDER =
        Comparator.comparingLong(Key::directory)
            .thenComparing(Key::creator, Integer::compareUnsigned)
            .thenComparingLong(Key::everyMs);

    public static Key of(ScheduleRecord schedule) {
      return new Key(schedule.getDirectory(), schedule.getCreator(), schedule.getEveryMs());
    }

    @Override
    public int compareTo(Key other) {
      return ORDER.compare(this, other);
    }
  }

  public final FrozenMap<Key, ScheduleRecord> records =
      new FrozenMap<>((key, schedule) -> Weights.message(key.directory(), schedule));

  public void put(ScheduleRecord schedule) {
    records.put(Key.of(schedule), schedule);
  }

  public void remove(ScheduleRecord schedule) {
    records.remove(Key.of(schedule));
  }

  public List<ScheduleRecord> of(long directory) {
    return List.copyOf(
        records.range(new Key(directory, 0, 0), new Key(directory, -1, Long.MAX_VALUE)).values());
  }

  void removeAll(long inode) {
    if (!records.live.isEmpty()) {
      of(inode).forEach(this::remove);
    }
  }

  /** Returns the cluster age at which the interval after a schedule's last run starts. */
  public static long dueAgeMs(ScheduleRecord schedule) {
    return (schedule.getRanAgeMs() / schedule.getEveryMs() + 1) * schedule.getEveryMs();
  }

  /** Returns the schedules that are due at a cluster age, longest overdue first. */
  public List<ScheduleRecord> due(long ageMs) {
    return records.live.values().stream()
        .filter(schedule -> dueAgeMs(schedule) <= ageMs)
        .sorted(Comparator.comparingLong(ScheduleTable::dueAgeMs))
        .toList();
  }
}
