package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Weights;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The copy-on-write snapshots, with indexes that are derived from them. */
public final class Moments {

  /** Inode numbers from here on are those of snapshots. */
  public static final long FIRST_INODE = 1L << 47;

  /** Inode numbers must fit a mount's node IDs, and a JSON number. */
  static final long INODES_END = 1L << 53;

  private static final Comparator<Cover.Span> SPAN_ORDER =
      Comparator.comparingLong(Cover.Span::series).thenComparingLong(Cover.Span::first);

  /** By number. A deleted snapshot stays until its rows are gone. */
  public final FrozenMap<Long, Moment> all = new FrozenMap<>((_, _) -> Weights.MOMENT);

  /** How many inode numbers snapshots have ever reserved. */
  public long reservedInodes;

  private final TreeMap<Long, Long> numberByBase = new TreeMap<>();
  private final Map<Long, TreeSet<Long>> bySeries = new HashMap<>();
  private final TreeSet<Long> deleted = new TreeSet<>();
  private volatile long newest;

  /** Returns the highest number of an existing snapshot, or 0. Needs no lock. */
  public long newest() {
    return newest;
  }

  public Moment get(long number) {
    return Objects.requireNonNull(all.get(number));
  }

  /** Returns the existing snapshot that has reserved an inode number. */
  public @Nullable Moment of(long inode) {
    Map.Entry<Long, Long> found = inode < FIRST_INODE ? null : numberByBase.floorEntry(inode);
    return found == null || inode - found.getKey() >= found.getValue()
        ? null
        : all.get(found.getValue());
  }

  /** Returns the first existing snapshot that has this inode number or higher ones. */
  @Nullable Moment from(long inode) {
    Moment own = of(inode);
    Map.Entry<Long, Long> next = numberByBase.ceilingEntry(inode);
    return own != null || next == null ? own : all.get(next.getValue());
  }

  /** Adds a snapshot that is new, or was read from a checkpoint. */
  public void add(Moment moment) {
    all.put(moment.number(), moment);
    if (moment.isDeleted()) {
      deleted.add(moment.number());
    } else {
      numberByBase.put(moment.base(), moment.number());
      bySeries.computeIfAbsent(moment.series(), _ -> new TreeSet<>()).add(moment.number());
      newest = Math.max(newest, moment.number());
    }
  }

  void delete(Moment moment) {
    numberByBase.remove(moment.base());
    TreeSet<Long> series = Objects.requireNonNull(bySeries.get(moment.series()));
    series.remove(moment.number());
    if (series.isEmpty()) {
      bySeries.remove(moment.series());
    }
    newest = numberByBase.isEmpty() ? 0 : numberByBase.lastEntry().getValue();
    add(moment.trimmed(1));
  }

  @Nullable Moment firstDeleted() {
    return deleted.isEmpty() ? null : all.get(deleted.first());
  }

  void forget(Moment moment) {
    deleted.remove(moment.number());
    all.remove(moment.number());
  }

  void clear() {
    all.clear();
    numberByBase.clear();
    bySeries.clear();
    deleted.clear();
    newest = 0;
    reservedInodes = 0;
  }

  /** Returns the existing snapshots of a directory. */
  public Stream<Moment> takenOf(long directory) {
    return Stream.of(directory, -directory)
        .flatMap(series -> Stream.ofNullable(bySeries.get(series)))
        .flatMap(TreeSet::stream)
        .map(this::get);
  }

  /** Adds the snapshots that were taken of a directory. */
  void addTakenOf(long directory, List<Cover.Span> spans) {
    for (long series : new long[] {directory, -directory}) {
      if (bySeries.containsKey(series)) {
        spans.add(new Cover.Span(series, 0, Long.MAX_VALUE));
      }
    }
  }

  /** Returns the existing snapshots among some spans. Equal sets give equal covers. */
  Cover among(List<Cover.Span> spans) {
    List<Cover.Span> result = new ArrayList<>(spans.size());
    spans.sort(SPAN_ORDER);
    for (Cover.Span span : spans) {
      TreeSet<Long> series = bySeries.get(span.series());
      Long first = series == null ? null : series.ceiling(span.first());
      if (series == null || first == null || first > span.last()) {
        continue;
      }
      long last = Objects.requireNonNull(series.floor(span.last()));
      Cover.Span previous = result.isEmpty() ? null : result.getLast();
      if (previous != null
          && previous.series() == span.series()
          && Objects.requireNonNullElse(series.lower(first), 0L) <= previous.last()) {
        result.removeLast();
        result.add(
            new Cover.Span(span.series(), previous.first(), Math.max(previous.last(), last)));
      } else {
        result.add(new Cover.Span(span.series(), first, last));
      }
    }
    return result.isEmpty() ? Cover.NONE : new Cover(List.copyOf(result));
  }

  /** Returns the part of a cover that is older than a snapshot. */
  Cover before(Cover cover, long number) {
    List<Cover.Span> older = new ArrayList<>();
    for (Cover.Span span : cover.spans()) {
      older.add(new Cover.Span(span.series(), span.first(), Math.min(span.last(), number - 1)));
    }
    return among(older);
  }
}
