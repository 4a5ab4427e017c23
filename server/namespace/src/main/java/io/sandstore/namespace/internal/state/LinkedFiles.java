package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/**
 * The directories that files are in which were given another name: an inode's parent does not tell
 * that, and what a {@code Confined} user may do with a file depends on it.
 */
public final class LinkedFiles {

  /** Directories of one file that are told, the oldest ones. */
  private static final int TOLD_MAX = 16;

  public record In(long file, long directory) implements Comparable<In> {
    @Override
    public int compareTo(In other) {
      return file != other.file
          ? Long.compare(file, other.file)
          : Long.compare(directory, other.directory);
    }
  }

  /** How many names it has there. */
  public final FrozenMap<In, Integer> names = new FrozenMap<>((in, count) -> Weights.linked());

  /** {@link #names} with its snapshots. */
  private final Table<In, Integer> rows;

  LinkedFiles(UnaryOperator<Table<In, Integer>> versioned) {
    this.rows = versioned.apply(names);
  }

  public Map<In, Integer> of(long file) {
    return rows.range(new In(file, 0), new In(file, Long.MAX_VALUE));
  }

  private boolean has(long file) {
    return (file >= Moments.FIRST_INODE || !names.live.isEmpty()) && !of(file).isEmpty();
  }

  public List<Long> directories(Inode file) {
    return directories(file, TOLD_MAX);
  }

  public List<Long> allDirectories(Inode file) {
    return directories(file, Integer.MAX_VALUE);
  }

  private List<Long> directories(Inode file, int atMost) {
    return has(file.id())
        ? Table.head(of(file.id()), atMost).stream().map(row -> row.getKey().directory()).toList()
        : List.of(file.parent());
  }

  /** It is about to get another name. */
  public void follow(Inode file) {
    if (file.links() > 0 && !has(file.id())) {
      rows.put(new In(file.id(), file.parent()), 1);
    }
  }

  /** A name came (1) or went (-1). */
  public void count(long file, long directory, int change) {
    if (has(file)) {
      In in = new In(file, directory);
      int count = names.live.getOrDefault(in, 0) + change;
      if (count > 0) {
        rows.put(in, count);
      } else {
        rows.remove(in);
      }
    }
  }

  public void forget(long file) {
    if (has(file)) {
      List.copyOf(of(file).keySet()).forEach(rows::remove);
    }
  }
}
