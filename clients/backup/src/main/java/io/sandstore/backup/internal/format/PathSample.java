package io.sandstore.backup.internal.format;

import java.util.ArrayList;
import java.util.List;

/** Counts paths and keeps the first ones, so that a report has a bounded size. */
public final class PathSample {

  private final int limit;
  private final List<String> first = new ArrayList<>();
  private long count;

  public PathSample(int limit) {
    this.limit = limit;
  }

  public void add(TreePath path) {
    if (count++ < limit) {
      first.add(path.toString());
    }
  }

  public long count() {
    return count;
  }

  /** Returns the first paths, followed by the number of the others if there are any. */
  public List<String> toList() {
    List<String> all = new ArrayList<>(first);
    if (count > limit) {
      all.add("%d more".formatted(count - limit));
    }
    return all;
  }
}
