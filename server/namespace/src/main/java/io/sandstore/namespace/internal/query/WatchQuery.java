package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Changes;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Change;
import io.sandstore.wire.Errno;
import io.sandstore.wire.LogPosition;
import io.sandstore.wire.Watch;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** What of the latest changes concerns one who watches a directory, and by which names. */
final class WatchQuery {

  /** Changes in one answer. */
  static final int CHANGES_MAX = 1000;

  /** Entries of directories that one answer looks through for names. */
  private static final int SCANNED_MAX = 10_000;

  private final Tree tree;
  private final Changes changes;
  private final Inode root;
  private final boolean recursive;
  private final boolean complete;
  private final Access caller;

  /** For a complete watch: the last entry that each inode gained or lost since its position. */
  private final Map<Long, Changes.Event> lastEntries = new HashMap<>();

  /** Names that were found; of what has moved since the event, those of now. */
  private final Map<Long, Optional<String>> names = new HashMap<>();

  private final Map<Long, Optional<String>> paths = new HashMap<>();

  private int scanned;

  WatchQuery(Tree tree, Changes changes, Inode root, Watch op, Access caller) {
    this.tree = tree;
    this.changes = changes;
    this.root = root;
    this.recursive = op.getRecursive();
    this.complete = op.getComplete();
    this.caller = caller;
  }

  /**
   * @throws Refused ENOTDIR, EACCES to whoever could not list it, EAGAIN if nothing was applied
   *     yet, ESTALE if what happened since is not remembered any more
   */
  static Answer answer(Tree tree, Changes changes, Watch op, Access caller) {
    Tree.Place place = tree.look(op.getLocation(), true, caller);
    Inode root = place.require();
    if (!root.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.WATCH_OF_FILE);
    }
    caller.require(root, Access.READ, place.name());
    if (!changes.hasBegun()) {
      throw new Refused(Errno.EAGAIN, Reason.WATCH_TOO_EARLY);
    }
    if (!op.hasAfter()) {
      return Answer.newBuilder().setPosition(wire(changes.now())).build();
    }
    Changes.Position after =
        new Changes.Position(op.getAfter().getIndex(), op.getAfter().getCommand());
    if (!changes.knowsAllAfter(after)) {
      throw new Refused(Errno.ESTALE, Reason.WATCH_TOO_LATE);
    }
    int limit = op.getLimit() <= 0 ? CHANGES_MAX : Math.min(op.getLimit(), CHANGES_MAX);
    return new WatchQuery(tree, changes, root, op, caller).after(after, limit);
  }

  /** Ends between two commands: what one did is not torn, even if it is more than the limit. */
  private Answer after(Changes.Position after, int limit) {
    Answer.Builder answer = Answer.newBuilder().setPosition(wire(changes.now()));
    if (complete) {
      changes.forEachAfter(
          after,
          event -> {
            if (!event.name().isEmpty()) {
              lastEntries.put(event.inode(), event);
            }
            return true;
          });
    }
    changes.forEachAfter(
        after,
        event -> {
          int count = answer.getChangesCount();
          if (count >= limit && !answer.getChanges(count - 1).getAt().equals(wire(event.at()))) {
            answer.setPosition(answer.getChanges(count - 1).getAt()).setMore(true);
            return false;
          }
          seen(event).ifPresent(answer::addChanges);
          return true;
        });
    return answer.build();
  }

  static LogPosition wire(Changes.Position position) {
    return LogPosition.newBuilder()
        .setIndex(position.index())
        .setCommand(position.command())
        .build();
  }

  /** Of content and attributes: by where the file is now. Of one that is gone nothing is told. */
  private Optional<Change> seen(Changes.Event event) {
    if (!event.name().isEmpty()) {
      return below(event.directory()).map(path -> change(event, path, event.name()));
    }
    Inode inode = tree.inodes.get(event.inode());
    Changes.Event removal = lastEntries.get(event.inode());
    if (inode == null && removal != null && event.scope() != Change.Scope.ENTRY) {
      return below(removal.directory()).map(path -> change(event, path, removal.name()));
    }
    if (inode == null || inode.links() == 0 || inode.id() == Inode.ROOT) {
      return Optional.empty();
    }
    Optional<String> directory = below(inode.parent());
    Optional<String> name = directory.flatMap(path -> name(inode.parent(), inode.id()));
    if (name.isPresent()) {
      return Optional.of(change(event, directory.get(), name.get()));
    }
    // That a file changed, of which the caller may be able to see no name, is for root.
    boolean elsewhere = !inode.isDirectory() && inode.links() > 1 && caller.isRoot();
    boolean perhaps = directory.isPresent() && scanned > SCANNED_MAX;
    return elsewhere || perhaps ? Optional.of(change(event, "", "")) : Optional.empty();
  }

  private static Change change(Changes.Event event, String directory, String name) {
    return Change.newBuilder()
        .setAt(wire(event.at()))
        .setKind(event.kind())
        .setInode(event.inode())
        .setType(event.type())
        .setScope(event.scope())
        .setDirectory(directory)
        .setName(name)
        .build();
  }

  /** The path of a directory below the one that is watched; empty if it is not, or is gone. */
  private Optional<String> below(long directory) {
    return paths.computeIfAbsent(directory, this::path);
  }

  private Optional<String> path(long directory) {
    StringBuilder path = new StringBuilder();
    Set<Long> passed = new HashSet<>(); // A restore revives inodes, so old parents can form a loop.
    for (long at = directory; at != root.id(); ) {
      Inode inode = tree.inodes.get(at);
      if (!recursive || at == Inode.ROOT) {
        return Optional.empty();
      }
      if (caller instanceof Confined && path.length() > Tree.PATH_BYTES_MAX) {
        return Optional.empty(); // it could have a node build paths of any length
      }
      if (inode == null || (complete && inode.links() == 0)) {
        Changes.Event removal = lastEntries.get(at);
        if (removal == null || !couldList(removal) || !passed.add(at)) {
          return Optional.empty();
        }
        path.insert(0, removal.name()).insert(0, '/');
        at = removal.directory();
        continue;
      }
      if (!caller.may(inode, Access.READ | Access.EXECUTE)) {
        return Optional.empty(); // what it could not list it is not told of
      }
      Optional<String> name = name(inode.parent(), at);
      path.insert(0, name.orElse("?")).insert(0, '/');
      at = inode.parent();
    }
    return Optional.of(path.isEmpty() ? "" : path.substring(1));
  }

  /** A user's trees are checked at the nearest directory above that still exists. */
  private boolean couldList(Changes.Event removal) {
    Inode directory = removal.removed();
    int mask = Access.READ | Access.EXECUTE;
    return directory != null
        && (caller instanceof Confined user
            ? user.modeAllows(directory, mask)
            : caller.may(directory, mask));
  }

  /** Looks through a directory for one of an inode's names, as far as that does not take long. */
  private Optional<String> name(long directory, long inode) {
    return names.computeIfAbsent(inode, any -> search(directory, inode));
  }

  private Optional<String> search(long directory, long inode) {
    Changes.Event last = lastEntries.get(inode);
    if (last != null && last.kind() == Change.Kind.ADDED && last.directory() == directory) {
      return Optional.of(last.name());
    }
    for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(directory).entrySet()) {
      if (++scanned > SCANNED_MAX) {
        return complete ? Optional.of("\0" + directory + "." + inode) : Optional.empty();
      }
      if (entry.getValue() == inode) {
        return Optional.of(entry.getKey().name());
      }
    }
    return Optional.empty();
  }
}
