package io.sandstore.namespace;

import java.util.Set;
import java.util.stream.Collectors;

/**
 * What a command may change once it is applied, and on which names that rests: as long as nobody
 * changes what is looked at here, it changes nothing else. It may well change less, or be refused.
 *
 * @param everything what it changes is not told apart
 * @param inodes whose attributes, bytes or names may change; of files without a name only those
 *     that it names itself
 * @param looked names that were looked up
 * @param changed names that may name something else afterwards, or nothing
 */
public record Touched(boolean everything, Set<Long> inodes, Set<Name> looked, Set<Name> changed) {

  public static final Touched NOTHING = new Touched(false, Set.of(), Set.of(), Set.of());

  /**
   * A name in a directory; {@code ..} stands for where the directory is, and the empty name for all
   * of its entries.
   */
  public record Name(long directory, String name) {}

  /** Returns the directories in which every name may change. */
  public Set<Long> wholeDirectories() {
    return changed.stream()
        .filter(name -> name.name.isEmpty())
        .map(Name::directory)
        .collect(Collectors.toSet());
  }
}
