package io.sandstore.namespace;

import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Create;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Location;
import io.sandstore.wire.Publish;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.SetXattr;
import java.util.HashSet;
import java.util.List;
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

  static Touched by(Command command, NamespaceState state) {
    boolean repeatedOnTree = TreeCommands.includes(command) && state.sessions.hasAnswered(command);
    return repeatedOnTree ? NOTHING : new Builder(state).of(command);
  }

  /** What a command does to a name. One that adds it leaves an existing name as it is. */
  private enum Effect {
    NONE,
    ADDS,
    CHANGES
  }

  private static final class Builder {
    private final NamespaceState state;
    private final Tree tree;
    private boolean everything;
    private final Set<Long> inodes = new HashSet<>();
    private final Set<Name> looked = new HashSet<>();
    private final Set<Name> changed = new HashSet<>();

    Builder(NamespaceState state) {
      this.state = state;
      this.tree = state.tree;
    }

    Touched of(Command command) {
      switch (command.getOpCase()) {
        case WRITE -> inode(command.getWrite().getInode());
        case MERGE -> inode(command.getMerge().getInode());
        case COMPACT -> command.getCompact().getMovesList().forEach(move -> inode(move.getInode()));
        case ALLOCATE -> inode(command.getAllocate().getInode());
        case COPY_RANGE -> inode(command.getCopyRange().getTarget());
        case SET_ATTRIBUTES -> {
          SetAttributes op = command.getSetAttributes();
          content(op.getInode(), op.getLocation());
        }
        case SET_XATTR -> {
          SetXattr op = command.getSetXattr();
          content(op.getInode(), op.getLocation());
        }
        case CREATE -> create(command.getCreate());
        case MKDIR -> newName(command.getMkdir().getLocation());
        case SYMLINK -> newName(command.getSymlink().getLocation());
        case MAKE_NODE -> newName(command.getMakeNode().getLocation());
        case UNLINK -> name(command.getUnlink().getLocation());
        case RMDIR -> name(command.getRmdir().getLocation());
        case RENAME -> {
          name(command.getRename().getFrom());
          name(command.getRename().getTo());
        }
        case EXCHANGE -> {
          name(command.getExchange().getFirst());
          name(command.getExchange().getSecond());
        }
        case LINK -> {
          content(command.getLink().getInode(), command.getLink().getFrom());
          name(command.getLink().getTo());
        }
        case CREATE_SNAPSHOT -> snapshot(command.getCreateSnapshot().getDirectory());
        case DELETE_SNAPSHOT -> snapshot(command.getDeleteSnapshot().getDirectory());
        case CLONE_TREE -> newName(command.getCloneTree().getTarget());
        case RESTORE_SNAPSHOT, PROMOTE_CLONE, DISCARD_CLONE -> subtrees(command);
        case SET_QUOTA -> content(0, command.getSetQuota().getDirectory());
        case PUBLISH -> publish(command.getPublish());
        case COMPOUND -> command.getCompound().getStepsList().forEach(this::step);
        case EVICT -> command.getEvict().getEntriesList().forEach(this::evicted);
        // What these change is no file's, or that of one without a name.
        case CREATE_UNNAMED,
            OPEN_SESSION,
            CLOSE_SESSION,
            KEEP_SESSION,
            EXPIRE_SESSIONS,
            LOCK_FILE,
            CANCEL_LOCK,
            EXPIRE_LOCKS,
            RETAIN_ORPHANS,
            REAP_ORPHANS,
            ALLOCATE_BLOCKS,
            RESERVE_INODES,
            RAISE_BLOCK_FLOOR,
            ADD_HOLDER,
            MOVE_HOLDER,
            OP_NOT_SET -> {}
        default -> everything = true; // a new level, and whatever is not judged here yet
      }
      return new Touched(everything, inodes, looked, changed);
    }

    private void inode(long id) {
      inodes.add(id);
    }

    private void snapshot(Location directory) {
      place(directory, Effect.NONE);
      try {
        snapshotsOf(tree.find(directory, true, Access.unchecked()));
      } catch (Refused refused) {
        // The command is refused as well.
      }
    }

    /** The files in a deleted snapshot vanish without notice, as unlinked ones do. */
    private void snapshotsOf(Inode directory) {
      changed.add(new Name(directory.id(), Tree.SNAPSHOTS));
      tree.snapshotsOf(directory)
          .ifPresent(
              hidden -> {
                inode(hidden.id());
                changed.add(new Name(hidden.id(), ""));
                inodes.addAll(tree.entries(hidden.id()).values());
              });
    }

    private void subtrees(Command command) {
      List<Location> tops = TreeCommands.changed(command);
      tops.forEach(top -> place(top, Effect.NONE));
      if (TreeCommands.namesItsCopy(state, command)) {
        if (!command.hasRestoreSnapshot()) {
          name(tops.getFirst()); // the clone
        }
        tops.forEach(this::subtree);
      }
    }

    private void subtree(Location location) {
      try {
        Inode top = tree.find(location, true, Access.unchecked());
        wholeDirectory(top);
        new TreeWalk(tree, Access.unchecked())
            .forEach(
                top,
                (_, entry) -> {
                  inode(entry.inode().id());
                  if (entry.inode().isDirectory()) {
                    wholeDirectory(entry.inode());
                    changed.add(new Name(entry.inode().id(), ".."));
                  }
                });
      } catch (Refused refused) {
        // The tree is missing or too large, so the command is refused as well.
      }
    }

    private void wholeDirectory(Inode directory) {
      changed.add(new Name(directory.id(), ""));
      if (tree.snapshotsOf(directory).isPresent()) {
        snapshotsOf(directory);
      }
    }

    private void publish(Publish op) {
      if (op.getInode() != 0) {
        inode(op.getInode());
      }
      if (op.getWhileLinked() != 0) {
        inode(op.getWhileLinked()); // A write-back client may have unlinked it in its cache.
      }
      if (op.hasUnlessFile()) {
        place(op.getUnlessFile(), Effect.NONE);
      }
      name(op.getTo());
    }

    /** A step with single names is refused unless they have the inodes that it states. */
    private void step(Compound.Step step) {
      if (step.hasPublish()) {
        publish(step.getPublish()); // No earlier step can change where this path leads.
        return;
      }
      for (long id : new long[] {Steps.inode(step), step.getReplaced()}) {
        Inode known = tree.inodes.get(id);
        if (id != 0) {
          inode(id);
        }
        if (known != null && known.isDirectory() && !Steps.names(step).isEmpty()) {
          changed.add(new Name(id, ".."));
        }
      }
      for (Location location : Steps.names(step)) {
        Name name = new Name(location.getBase(), location.getPath());
        inode(name.directory);
        looked.add(name);
        changed.add(name);
      }
    }

    private void evicted(Evict.Entry entry) {
      inode(entry.getDirectory());
      inode(entry.getInode());
      changed.add(new Name(entry.getDirectory(), entry.getName()));
      Inode evicted = tree.inodes.get(entry.getInode());
      if (evicted != null && evicted.isDirectory()) {
        changed.add(new Name(evicted.id(), ".."));
      }
    }

    /** What an id names, or else what a path leads to, over a link at its end or not. */
    private void content(long id, Location location) {
      if (id != 0) {
        inode(id);
      } else {
        place(location, Effect.NONE);
      }
    }

    /** A name that comes or goes, and what it names. */
    private void name(Location location) {
      place(location, Effect.CHANGES);
    }

    private void create(Create op) {
      place(op.getLocation(), op.getNoCreate() ? Effect.NONE : Effect.ADDS);
    }

    private void newName(Location location) {
      place(location, Effect.ADDS);
    }

    private void place(Location location, Effect effect) {
      place(location, effect, false);
      place(location, effect, true);
    }

    private void place(Location location, Effect effect, boolean follow) {
      if (location.getBase() >= tree.nextInode) {
        everything = true; // of a directory that may come to be: nobody was told of it
        return;
      }
      if (location.getBase() != 0 && tree.inodes.get(location.getBase()) == null) {
        inode(location.getBase()); // The number may be reserved for a directory.
      }
      try {
        Tree.Place place =
            tree.resolve(
                location, follow, name -> looked.add(new Name(name.parent(), name.name())));
        boolean names =
            effect == Effect.CHANGES || (effect == Effect.ADDS && place.inode().isEmpty());
        place
            .inode()
            .ifPresent(
                inode -> {
                  inode(inode.id());
                  if (names && inode.isDirectory()) {
                    changed.add(new Name(inode.id(), ".."));
                  }
                });
        if (names) {
          inode(place.directory().id());
          changed.add(new Name(place.directory().id(), place.name()));
        }
      } catch (Refused refused) {
        // For what is missing, or no directory: it will be, unless a name changes that was looked
        // at.
      }
    }
  }
}
