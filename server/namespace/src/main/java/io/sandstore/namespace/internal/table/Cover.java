package io.sandstore.namespace.internal.table;

import java.util.List;

/**
 * A set of snapshots. Its size depends on the number of directories that they were taken of, not on
 * the number of snapshots.
 */
public record Cover(List<Span> spans) {

  public static final Cover NONE = new Cover(List.of());

  /**
   * The snapshots of one series, from one number to another, both included.
   *
   * @param series the directory that they were taken of, negated if they keep no data
   */
  public record Span(long series, long first, long last) {}

  public boolean isEmpty() {
    return spans.isEmpty();
  }

  public boolean contains(long series, long snapshot) {
    for (Span span : spans) {
      if (span.series == series && span.first <= snapshot && snapshot <= span.last) {
        return true;
      }
    }
    return false;
  }

  /** Returns the newest snapshot, or the newest that keeps data; 0 if there is none. */
  public long newest(boolean withData) {
    long newest = 0;
    for (Span span : spans) {
      if (span.series > 0 || !withData) {
        newest = Math.max(newest, span.last);
      }
    }
    return newest;
  }
}
