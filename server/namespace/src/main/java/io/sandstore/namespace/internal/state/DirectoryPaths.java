package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Finds the current paths of directories for one answer. An inode does not know its name, so a
 * renamed one takes a search of its parent.
 */
public final class DirectoryPaths {
  private final Tree tree;
  private final Access caller;
  private final Map<Long, Optional<String>> searched = new HashMap<>();

  /** How many more names the searches may read. */
  private int budget;

  public DirectoryPaths(Tree tree, Access caller) {
    this.tree = tree;
    this.caller = caller;
    this.budget = tree.walkLimit;
  }

  /** Returns the former path if the caller cannot read the new one, or the search is too long. */
  public String of(long directory, String formerPath) {
    return current(directory, formerPath).orElse(formerPath);
  }

  /** As {@link #of}, but returns empty instead of the former path. */
  public Optional<String> current(long directory, String formerPath) {
    List<String> formerNames = List.of(formerPath.split("/", -1));
    ArrayDeque<String> names = new ArrayDeque<>();
    try {
      for (Inode at = tree.open(directory); at.id() != Inode.ROOT; at = tree.open(at.parent())) {
        int index = formerNames.size() - 1 - names.size();
        Optional<String> name = name(at, index < 0 ? "" : formerNames.get(index));
        if (name.isEmpty() || names.size() >= Tree.PATH_BYTES_MAX / 2) {
          return Optional.empty();
        }
        names.addFirst(name.get());
      }
    } catch (Refused denied) {
      return Optional.empty();
    }
    String path = "/" + String.join("/", names);
    return path.length() > Tree.PATH_BYTES_MAX ? Optional.empty() : Optional.of(path);
  }

  private Optional<String> name(Inode directory, String formerName) {
    Inode parent = tree.open(directory.parent());
    caller.require(parent, Access.EXECUTE, "");
    Long named = tree.dentries.get(new Keys.Dentry(parent.id(), formerName));
    if (named != null && named == directory.id()) {
      return Optional.of(formerName);
    }
    caller.require(parent, Access.READ, "");
    return searched.computeIfAbsent(directory.id(), id -> search(parent, id));
  }

  private Optional<String> search(Inode parent, long id) {
    for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(parent.id()).entrySet()) {
      if (--budget < 0) {
        break;
      }
      if (entry.getValue() == id) {
        return Optional.of(entry.getKey().name());
      }
    }
    return Optional.empty();
  }
}
