package io.sandstore.namespace.internal.snapshot;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the paths that a clone or its source has changed, depth first and in name order (decision
 * 111). It finds every path that a {@link TreeMerge} would change. A client lists them, and the
 * promotion checks that they are still the same. An instance serves one request.
 */
public final class CloneChanges {

  /** The files that have one path in the clone's start, in the clone and in its source. */
  public record Versions(@Nullable Inode base, @Nullable Inode ours, @Nullable Inode theirs) {}

  /** See {@code CloneChange}. */
  public record Found(
      String path,
      Versions directory,
      Versions files,
      boolean oursChanged,
      boolean theirsChanged,
      boolean landing) {
    public String name() {
      return ClusterPaths.name(path);
    }

    public boolean isInNewDirectory() {
      return directory.base == null && directory.theirs == null;
    }
  }

  private static final class Level {
    final String prefix;

    /** Each is a directory or null. */
    final Versions directories;

    /** The source's directory when it was cloned, if the clone has recorded that. */
    @Nullable Inode original;

    /** Their directory, or one above it, was moved here since the clone was created. */
    boolean moved;

    /** The clone has removed or replaced their directory, or one above it. */
    boolean displaced;

    Predicate<String> unchanged = _ -> false;
    String lastName = "";

    Level(String prefix, Versions directories) {
      this.prefix = prefix;
      this.directories = directories;
    }
  }

  private final NamespaceState state;
  private final Tree tree;
  private final Access caller;
  private final CloneComparison comparison;
  private final boolean sourceChanges;
  private final ArrayDeque<Level> levels = new ArrayDeque<>();

  /** The entries of the last path, which the next step enters. */
  private @Nullable Level below;

  private String position = "";
  private boolean reportsAll;

  /**
   * @param source null to compare the clone only with its start
   * @param sourceChanges also find the paths that only the source has changed
   */
  public CloneChanges(
      NamespaceState state,
      Access caller,
      TreeRecord clone,
      @Nullable Inode source,
      boolean sourceChanges) {
    if (clone.getStart() == 0) {
      throw new Refused(Errno.EPROTO, Reason.CLONE_WITHOUT_START);
    }
    this.state = state;
    this.tree = state.tree;
    this.caller = caller;
    this.comparison = new CloneComparison(state, clone);
    this.sourceChanges = sourceChanges && source != null;
    below =
        new Level(
            "", new Versions(tree.inode(clone.getStart()), tree.inode(clone.getRoot()), source));
    below.original = tree.inodes.get(clone.getBase());
  }

  /**
   * Hashes the changes that a promotion applies.
   *
   * @param withNewDirectories false leaves out what is inside those
   * @throws Refused E2BIG if there are more than one command may visit
   */
  ByteString digest(MergeDirectives directives, boolean withNewDirectories) {
    ChangeDigest digest = new ChangeDigest();
    int inClone = 0;
    int removed = 0;
    while (!isDone()) {
      Found found = step();
      if (found == null) {
        continue;
      }
      Versions files = found.files;
      if ((files.ours == null ? ++removed : ++inClone) > tree.walkLimit) {
        throw new Refused(Errno.E2BIG, Reason.TOO_MANY_ENTRIES, tree.walkLimit);
      }
      if (directives.skips(found.path)) {
        skipEntries();
        continue;
      }
      if (found.landing) {
        digest.add(
            found.path,
            CloneComparison.identity(state, caller, files.ours),
            CloneComparison.identity(state, caller, files.theirs));
      }
      if (!withNewDirectories && directory(files.base) == null && directory(files.theirs) == null) {
        skipEntries();
      }
    }
    return digest.finish();
  }

  public boolean isDone() {
    return below == null && levels.isEmpty();
  }

  /** Returns the last path that was visited. */
  public String position() {
    return position;
  }

  /** Continues after a path. Must precede the first step. */
  public void seek(String path) {
    for (String name : path.split("/", -1)) {
      if (below == null) {
        break;
      }
      enter();
      var _ = visit(levels.getLast(), name);
    }
    position = path;
  }

  /** Returns the versions of one path, changed or not, or null if it has none. Precedes no step. */
  public @Nullable Found at(String path) {
    reportsAll = true;
    Found found = null;
    for (String name : path.split("/", -1)) {
      if (below == null) {
        return null;
      }
      enter();
      found = visit(levels.getLast(), name);
    }
    return found;
  }

  /** Skips everything below the last path. */
  public void skipEntries() {
    below = null;
  }

  /** Visits one name, or leaves a directory. Returns null if there is nothing to report. */
  public @Nullable Found step() {
    enter();
    Level level = levels.getLast();
    Versions at = level.directories;
    String name = first(nextName(at.base, level), nextName(at.ours, level));
    if (sourceChanges || level.displaced) {
      name = first(name, nextName(at.theirs, level));
    }
    if (name == null) {
      levels.removeLast();
      return null;
    }
    return visit(level, name);
  }

  private void enter() {
    Level level = below;
    if (level == null) {
      return;
    }
    below = null;
    Versions at = level.directories;
    if (at.ours != null) {
      BoundedWalk.requireRead(caller, at.ours, level.prefix);
    }
    if (at.theirs != null) {
      BoundedWalk.requireRead(caller, at.theirs, level.prefix);
    }
    level.unchanged = state.history.unchangedNames(tree, at.base, at.ours);
    if (sourceChanges) {
      level.unchanged =
          level.unchanged.and(state.history.unchangedNames(tree, level.original, at.theirs));
    }
    levels.add(level);
  }

  private @Nullable Found visit(Level level, String name) {
    level.lastName = name;
    String path = level.prefix + name;
    if (path.length() > Tree.PATH_BYTES_MAX / 3) {
      Tree.checkPath(path);
    }
    position = path;
    if (!reportsAll && level.unchanged.test(name)) {
      return null;
    }
    Inode base = tree.visibleChild(level.directories.base, name);
    Inode ours = tree.visibleChild(level.directories.ours, name);
    Inode theirs = tree.visibleChild(level.directories.theirs, name);
    if (base == null && ours == null && theirs == null) {
      return null;
    }
    boolean oursChanged = hasChanged(base, ours);
    boolean theirsChanged =
        (base == null || theirs == null)
            ? (base == null) != (theirs == null)
            : level.moved || !comparison.wasCopiedFrom(base, theirs);
    boolean landing = oursChanged || level.displaced;
    boolean oursAbove = directory(ours) != null && !areSame(base, ours);

    Level next =
        new Level(path + "/", new Versions(directory(base), directory(ours), directory(theirs)));
    next.original = directory(tree.visibleChild(level.original, name));
    next.moved = level.moved || (theirs != null && comparison.hasArrived(theirs));
    next.displaced = landing && next.directories.ours == null;
    boolean theirsAbove = sourceChanges && (next.moved || !areSame(next.original, theirs));
    boolean reported = landing || oursAbove || reportsAll;
    if ((reported || theirsAbove) && mayEnter(next.directories, reported)) {
      below = next;
    }
    return reported || (sourceChanges && theirsChanged)
        ? new Found(
            path,
            level.directories,
            new Versions(base, ours, theirs),
            oursChanged,
            theirsChanged,
            landing)
        : null;
  }

  private boolean hasChanged(@Nullable Inode base, @Nullable Inode ours) {
    if (base == null || ours == null) {
      return (base == null) != (ours == null);
    }
    return ours.isDirectory()
        ? state.history.original(base.id()) != ours.id()
            || !comparison.haveSameAttributes(base, ours, true)
        : !comparison.isOurOriginal(base, ours);
  }

  /** Leaves out unreadable directories in which nothing lands. The others fail the request. */
  private boolean mayEnter(Versions at, boolean required) {
    if (at.ours == null && at.theirs == null) {
      return at.base != null && BoundedWalk.mayRead(Callers.ids(caller), at.base);
    }
    return required
        || ((at.ours == null || BoundedWalk.mayRead(caller, at.ours))
            && (at.theirs == null || BoundedWalk.mayRead(caller, at.theirs)));
  }

  private boolean areSame(@Nullable Inode saved, @Nullable Inode live) {
    return saved != null && live != null && state.history.areSame(saved.id(), live.id());
  }

  private static @Nullable Inode directory(@Nullable Inode inode) {
    return inode != null && inode.isDirectory() ? inode : null;
  }

  private @Nullable String nextName(@Nullable Inode directory, Level level) {
    return directory == null ? null : state.history.nameAfter(tree, directory.id(), level.lastName);
  }

  /** Returns the name that sorts first, where null stands for the end. */
  public static @Nullable String first(@Nullable String one, @Nullable String other) {
    return one == null || (other != null && Keys.compareBytes(other, one) < 0) ? other : one;
  }
}
