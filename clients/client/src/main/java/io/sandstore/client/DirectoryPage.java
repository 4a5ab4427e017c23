package io.sandstore.client;

import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import java.util.List;
import java.util.Optional;

/**
 * Some entries of a directory, in the order of their names.
 *
 * @param more true if there are entries after the last one here
 */
public record DirectoryPage(List<Entry> entries, boolean more) {

  /** A name and what it names; symbolic links are not followed. */
  public record Entry(String name, FileStat stat) {}

  public DirectoryPage {
    entries = List.copyOf(entries);
  }

  static DirectoryPage of(Answer answer) {
    return new DirectoryPage(stats(answer.getEntriesList()), answer.getMore());
  }

  private static List<Entry> stats(List<DirectoryEntry> entries) {
    return entries.stream()
        .map(e -> new Entry(e.getName(), FileStat.of(e.getAttributes())))
        .toList();
  }

  /**
   * A page of a list that begins with the first name; empty if the name is not in it behind which
   * the page begins.
   *
   * @param limit 0: all that there are
   */
  static Optional<DirectoryPage> among(Answer list, String after, int limit) {
    List<DirectoryEntry> all = list.getEntriesList();
    int from = 0;
    if (!after.isEmpty()) {
      while (from < all.size() && !all.get(from).getName().equals(after)) {
        from++;
      }
      from++;
    }
    if (from > all.size()) {
      return Optional.empty();
    }
    int to = limit <= 0 ? all.size() : Math.min(all.size(), from + limit);
    boolean more = to < all.size() || list.getMore();
    return Optional.of(new DirectoryPage(stats(all.subList(from, to)), more));
  }
}
