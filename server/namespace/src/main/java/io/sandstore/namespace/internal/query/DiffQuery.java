package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.snapshot.CloneChanges;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DiffTrees;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Computes one page of the differences between two trees. The last path visited is the cursor. */
final class DiffQuery {
  static final int VISITS_MAX = 1024;
  static final int BYTES_MAX = 256 << 10;

  /** The path of the top directories, which come first. */
  private static final String TOP = ".";

  /** So many hard links count as one visit. A page must outlast a file with the most links. */
  static final int LINKS_PER_VISIT = 64;

  /** A directory that one or both trees have. */
  private static final class Level {
    final String prefix;
    final @Nullable Inode before;
    final @Nullable Inode now;
    String lastName = "";

    /** Null unless the trees are a source and its clone, and both had this directory at first. */
    @Nullable Cloned cloned;

    /** Is true only for names that cannot differ, and reads no inodes. */
    Predicate<String> unchanged = _ -> false;

    Level(String prefix, @Nullable Inode before, @Nullable Inode now) {
      this.prefix = prefix;
      this.before = before;
      this.now = now;
    }
  }

  /** The inodes that a source and its clone had at one path when the clone was made. */
  private record Cloned(Inode original, Inode copy) {}

  private final NamespaceState state;
  private final Access caller;
  private final ArrayDeque<Level> levels = new ArrayDeque<>();

  private final AttributeDiff attributes;

  private DiffQuery(NamespaceState state, Access caller, AttributeDiff attributes) {
    this.attributes = attributes;
    this.state = state;
    this.caller = caller;
  }

  static Answer answer(NamespaceState state, DiffTrees op, Access caller) {
    String after = op.getAfter().equals(TOP) ? "" : op.getAfter();
    Tree.checkPath(after);
    Inode before = BoundedWalk.directory(state, op.getBefore(), caller);
    Inode now = BoundedWalk.directory(state, op.getNow(), caller);
    DiffQuery diff = new DiffQuery(state, caller, new AttributeDiff(state, caller, before, now));
    BoundedWalk.requireRead(caller, before, "");
    BoundedWalk.requireRead(caller, now, "");
    if (diff.descend("", before, now, cloned(state, now))) {
      diff.seek(after);
    }
    Answer.Builder answer = Answer.newBuilder();
    Set<String> ofTops = op.getAfter().isEmpty() ? diff.attributes.ofTops() : Set.of();
    if (!ofTops.isEmpty()) {
      answer
          .addDifferencesBuilder()
          .setPath(TOP)
          .setKind(PathDifference.Kind.ATTRIBUTES)
          .setBefore(before.attributes())
          .setNow(now.attributes())
          .addAllAttributes(ofTops);
    }
    return diff.page(answer);
  }

  private static @Nullable Cloned cloned(NamespaceState state, Inode top) {
    TreeRecord clone = state.copies.get(state.history.original(top.id()));
    Inode original = clone == null ? null : state.tree.inodes.get(clone.getBase());
    Inode copy = clone == null ? null : state.tree.inodes.get(clone.getStart());
    return original == null || copy == null ? null : new Cloned(original, copy);
  }

  private @Nullable Cloned cloned(Level level, String name) {
    Inode original = level.cloned == null ? null : child(level.cloned.original, name);
    Inode copy = level.cloned == null ? null : child(level.cloned.copy, name);
    return original == null || copy == null ? null : new Cloned(original, copy);
  }

  private void seek(String path) {
    for (String name : path.split("/", -1)) {
      Level level = levels.getLast();
      level.lastName = name;
      Inode before = child(level.before, name);
      if (!descend(
          level.prefix + name + "/", before, child(level.now, name), cloned(level, name))) {
        return;
      }
    }
  }

  /** Returns true if nothing at or below a path can differ. */
  private boolean areSame(@Nullable Inode before, @Nullable Inode now, @Nullable Cloned cloned) {
    return areSame(before, now)
        || (cloned != null && areSame(cloned.copy, now) && areSame(cloned.original, before));
  }

  private boolean areSame(@Nullable Inode before, @Nullable Inode now) {
    return before != null && now != null && state.history.areSame(before.id(), now.id());
  }

  private boolean descend(
      String prefix, @Nullable Inode before, @Nullable Inode now, @Nullable Cloned cloned) {
    if (areSame(before, now, cloned)) {
      return false;
    }
    Level level = new Level(prefix, listable(before, prefix), listable(now, prefix));
    level.cloned = cloned;
    level.unchanged =
        cloned == null
            ? unchangedNames(level.before, level.now)
            : unchangedNames(cloned.copy, level.now)
                .and(unchangedNames(cloned.original, level.before));
    return (level.before != null || level.now != null) && levels.add(level);
  }

  private Predicate<String> unchangedNames(@Nullable Inode saved, @Nullable Inode live) {
    return state.history.unchangedNames(state.tree, saved, live);
  }

  private @Nullable Inode listable(@Nullable Inode inode, String path) {
    if (inode == null || !inode.isDirectory()) {
      return null;
    }
    BoundedWalk.requireRead(caller, inode, path);
    return inode;
  }

  private Answer page(Answer.Builder answer) {
    int visits = 0;
    int bytes = 0;
    while (!levels.isEmpty()) {
      Level level = levels.getLast();
      String name =
          CloneChanges.first(
              nextName(level.before, level.lastName), nextName(level.now, level.lastName));
      if (name == null) {
        levels.removeLast();
        continue;
      }
      level.lastName = name;
      String path = level.prefix + name;
      if (path.length() > Tree.PATH_BYTES_MAX / 3) {
        Tree.checkPath(path);
      }
      if (visits + 1 < VISITS_MAX && level.unchanged.test(name)) {
        visits++;
        continue;
      }
      Inode before = child(level.before, name);
      Inode now = child(level.now, name);
      Cloned cloned = cloned(level, name);
      boolean same = areSame(before, now, cloned);
      PathDifference difference = same ? null : compare(path, level, before, now);
      if (difference != null) {
        answer.addDifferences(difference);
        bytes += difference.getSerializedSize();
      }
      visits += 1 + repeatedWork(state, before) + repeatedWork(state, now);
      if (visits + attributes.work() / LINKS_PER_VISIT >= VISITS_MAX || bytes > BYTES_MAX) {
        return answer.setMore(true).setTarget(path).build();
      }
      if (!same) {
        descend(path + "/", before, now, cloned);
      }
    }
    return answer.build();
  }

  /** The extents and attributes of a file with hard links are compared for each of its names. */
  static int repeatedWork(NamespaceState state, @Nullable Inode inode) {
    return inode == null || inode.links() == 1 ? 0 : (int) (state.copyWeight(inode) >> 10);
  }

  private @Nullable String nextName(@Nullable Inode directory, String after) {
    if (directory == null) {
      return null;
    }
    return state.history.nameAfter(state.tree, directory.id(), after);
  }

  private @Nullable Inode child(@Nullable Inode directory, String name) {
    return state.tree.visibleChild(directory, name);
  }

  private @Nullable PathDifference compare(
      String path, Level level, @Nullable Inode before, @Nullable Inode now) {
    Inode directory = level.before;
    PathDifference.Builder difference = PathDifference.newBuilder().setPath(path);
    if (directory == null || before == null) {
      return now == null
          ? null
          : difference
              .setKind(PathDifference.Kind.ADDED)
              .setNow(now.attributes())
              .addAllAttributes(attributes.ofAdded(now))
              .build();
    }
    if (now == null) {
      return difference.setKind(PathDifference.Kind.REMOVED).setBefore(before.attributes()).build();
    }
    BoundedWalk.Entry entry =
        new BoundedWalk.Entry(
            new Keys.Dentry(Objects.requireNonNull(level.now).id(), level.lastName), now);
    if (!before.hasShapeOf(now)) {
      difference
          .setKind(PathDifference.Kind.CHANGED)
          .addAllAttributes(attributes.of(directory, before, entry, false));
    } else {
      BoundedWalk.requireRead(caller, before, path);
      BoundedWalk.requireRead(caller, now, path);
      difference.setCompareBytes(!state.extents.areEqual(before.id(), now.id()));
      difference.addAllAttributes(
          attributes.of(directory, before, entry, !difference.getCompareBytes()));
      if (difference.getAttributesCount() > 0) {
        difference.setKind(PathDifference.Kind.ATTRIBUTES);
      } else if (!difference.getCompareBytes()) {
        return null;
      }
    }
    return difference.setBefore(before.attributes()).setNow(now.attributes()).build();
  }
}
