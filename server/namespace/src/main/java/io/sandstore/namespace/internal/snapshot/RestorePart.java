package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.UnsavedData;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies one part of a restore that is too large for one command (decision 73). It walks the
 * snapshot and the live tree depth first and in name order, and passes each name to a {@link
 * TreeSync}. The client keeps the position, so an interrupted restore leaves nothing to clean up.
 *
 * <p>An undelete visits one path and what is below it, and only adds the names that are missing.
 * The later parts of a restore keep the entries that have {@link UnsavedData}.
 */
final class RestorePart {
  /** A part ends at this number of kept paths, because its outcome lists them. */
  private static final int KEPT_MAX = 100;

  /** The heap for a path in the stored outcome, without its characters. */
  private static final int KEPT_PATH_BYTES = 64;

  /** A directory of the snapshot and its live counterpart. */
  private final class Level {
    final String name;
    final Inode source;
    final Inode target;
    final Listing wanted;
    final Listing present;
    int subdirectories;

    /** The live directories down to this one let in a user whom those of the snapshot keep out. */
    final boolean exposes;

    Level(String name, Inode source, Inode target, String after) {
      this.name = name;
      this.source = source;
      this.target = target;
      BoundedWalk.requireRead(state.caller, source, name);
      if (!sync.isNew(target.id())) {
        BoundedWalk.requireRead(state.caller, target, name);
      }
      this.exposes =
          (target.mode() & 077) != 0
              && ((!levels.isEmpty() && levels.getLast().exposes)
                  || (!sync.isNew(target.id()) && Access.hidesMore(source, target)));
      LongPredicate skipped = sync.skipped(source, target);
      // The depth is the number of levels so far.
      String only = levels.size() < scope.size() ? scope.get(levels.size()) : "";
      Map<Keys.Dentry, Long> entries =
          levels.isEmpty() && !removedName.isEmpty()
              ? removedEntry(source, after)
              : entries(source, after, only);
      this.wanted = new Listing(source, entries, skipped);
      this.present = new Listing(target, entries(target, after, only), skipped);
    }
  }

  /** The remaining entries of a directory that may have changed. */
  private final class Listing {
    private final Inode directory;
    private final LongPredicate skipped;
    private final Iterator<Map.Entry<Keys.Dentry, Long>> rows;
    BoundedWalk.@Nullable Entry head;

    Listing(Inode directory, Map<Keys.Dentry, Long> entries, LongPredicate skipped) {
      this.directory = directory;
      this.skipped = skipped;
      this.rows = entries.entrySet().iterator();
      this.head = read();
    }

    private BoundedWalk.@Nullable Entry read() {
      while (rows.hasNext()) {
        Map.Entry<Keys.Dentry, Long> row = rows.next();
        Inode inode = skipped.test(row.getValue()) ? null : tree.inode(row.getValue());
        if (inode != null && !inode.isHiddenIn(directory)) {
          return new BoundedWalk.Entry(row.getKey(), inode);
        }
      }
      return null;
    }

    /** Removes and returns the first entry if it has this name. */
    BoundedWalk.@Nullable Entry take(String name) {
      BoundedWalk.Entry first = head;
      if (first == null || !first.name().equals(name)) {
        return null;
      }
      head = read();
      return first;
    }
  }

  private final NamespaceState state;
  private final Tree tree;
  private final TreeSync sync;
  private final ArrayDeque<Level> levels = new ArrayDeque<>();
  private final RestoreSnapshot op;

  /** The components of the path to undelete. */
  private final List<String> scope;

  /** The finished directories above that path. */
  private final List<Level> ancestors = new ArrayList<>();

  private final UnsavedData unsaved;
  private final List<String> kept = new ArrayList<>();

  private final String removedName;
  private long root;
  private String position = "";

  /**
   * @param removedName for a relocated snapshot, the name that its top gets; otherwise empty
   */
  RestorePart(NamespaceState state, TreeSync sync, RestoreSnapshot op, String removedName) {
    this.state = state;
    this.tree = state.tree;
    this.sync = sync;
    this.op = op;
    this.removedName = removedName;
    this.unsaved = new UnsavedData(state, op.getSavedIn());
    this.scope = names(removedName + "/" + op.getUndelete());
  }

  static List<String> names(String path) {
    return Stream.of(path.split("/", -1)).filter(name -> !name.isEmpty()).toList();
  }

  /** Lists the directory above a relocated snapshot as if that were its only entry. */
  private Map<Keys.Dentry, Long> removedEntry(Inode hidden, String after) {
    return after.isEmpty() ? Map.of(new Keys.Dentry(hidden.id(), removedName), root) : Map.of();
  }

  /** Returns the entries after a name, limited to one name unless that is empty. */
  private Map<Keys.Dentry, Long> entries(Inode directory, String after, String only) {
    if (only.isEmpty()) {
      return tree.entriesAfter(new Keys.Dentry(directory.id(), after));
    }
    Keys.Dentry key = new Keys.Dentry(directory.id(), only);
    Long inode = after.isEmpty() ? tree.dentries.get(key) : null;
    return inode == null ? Map.of() : Map.of(key, inode);
  }

  /** Restores the names after the position. The outcome has the last one, unless no more follow. */
  Outcome run(TreeRecord snapshot, Inode directory) {
    root = snapshot.getRoot();
    Inode top = tree.inode(root);
    seek(removedName.isEmpty() ? top : tree.inode(top.parent()), directory, op.getAfter());
    if (state.semantics().linksAcrossParts() && !op.getAfter().isEmpty()) {
      Inode live = removedName.isEmpty() ? directory : subdirectory(directory, removedName);
      if (live != null) {
        List<String> passed =
            names(op.getAfter()).stream().skip(removedName.isEmpty() ? 0 : 1).toList();
        sync.linkTo(new EarlierLinks(state, root, live, passed));
      }
    }
    List<Level> resumed = levels.stream().skip(1).toList();
    sync.planChanges(snapshot, this::plan);
    if (sync.awaitsDeletion()) {
      return Outcome.getDefaultInstance();
    }
    Tree.checkPath(position);
    sync.reserve(3L * position.length()); // The outcome is stored.
    sync.demand.require();
    sync.apply();
    resumed.forEach(this::keepTime);
    levels.forEach(this::correctLinks);
    ancestors.forEach(this::correctLinks);
    return Outcome.newBuilder().setResumeAfter(position).addAllKept(kept).build();
  }

  private void seek(Inode top, Inode directory, String after) {
    String own = "";
    Inode source = top;
    Inode target = directory;
    boolean skipsLast = op.hasSavedIn() && after.endsWith("/");
    String path = skipsLast ? after.substring(0, after.length() - 1) : after + "/";
    for (String name : path.split("/", -1)) {
      levels.add(new Level(own, source, target, name));
      if (levels.size() == 1 && !removedName.isEmpty()) {
        source = name.equals(removedName) ? tree.inode(root) : null;
      } else {
        source = subdirectory(source, name);
      }
      target = subdirectory(target, name);
      if (source == null || target == null) {
        return;
      }
      own = name;
    }
  }

  private @Nullable Inode subdirectory(Inode directory, String name) {
    return tree.child(directory.id(), name)
        .filter(inode -> inode.isDirectory() && !inode.isHiddenIn(directory))
        .orElse(null);
  }

  private void plan() {
    int left = tree.walkLimit / 4;
    while (!levels.isEmpty() && !sync.awaitsDeletion()) {
      Level level = levels.getLast();
      String name = firstName(level.wanted.head, level.present.head);
      if (name == null) {
        levels.removeLast();
        if (levels.size() < scope.size()) {
          ancestors.add(level);
        }
        continue;
      }
      int keptBefore = kept.size();
      planName(level, name);
      if (--left <= 0 || sync.isHalfFull() || kept.size() == KEPT_MAX || unsaved.isExhausted()) {
        // The slash keeps the next part out of a kept directory.
        position = path(level, name) + (kept.size() > keptBefore ? "/" : "");
        return;
      }
    }
  }

  private String path(Level directory, String name) {
    StringJoiner path = new StringJoiner("/");
    for (Level level : levels) {
      if (!level.name.isEmpty()) {
        path.add(level.name);
      }
      if (level.equals(directory)) {
        break;
      }
    }
    return path.add(name).toString();
  }

  private static @Nullable String firstName(
      BoundedWalk.@Nullable Entry one, BoundedWalk.@Nullable Entry other) {
    boolean isOther =
        one == null || (other != null && Keys.compareBytes(other.name(), one.name()) < 0);
    BoundedWalk.Entry first = isOther ? other : one;
    return first == null ? null : first.name();
  }

  private void planName(Level level, String name) {
    BoundedWalk.Entry wanted = level.wanted.take(name);
    BoundedWalk.Entry present = level.present.take(name);
    if (op.hasUndelete() && present != null) {
      if (wanted != null && wanted.inode().isDirectory() && present.inode().isDirectory()) {
        levels.add(new Level(name, wanted.inode(), present.inode(), ""));
      }
      return;
    }
    if (op.hasSavedIn() && present != null && wouldLoseData(wanted, present.inode())) {
      kept.add(path(level, name));
      sync.reserve(3L * kept.getLast().length() + KEPT_PATH_BYTES);
      return;
    }
    if (wanted == null) {
      sync.planRemoval(level.target, Objects.requireNonNull(present));
      return;
    }
    if (op.hasUndelete() && level.exposes && state.semantics().narrowsCopies()) {
      sync.close(wanted.inode().id());
    }
    sync.planOrPostpone(wanted, level.target, present);
    if (wanted.inode().isDirectory()) {
      level.subdirectories++;
      levels.add(new Level(name, wanted.inode(), sync.takeDirectory(), ""));
    }
  }

  private boolean wouldLoseData(BoundedWalk.@Nullable Entry wanted, Inode present) {
    boolean stays =
        wanted != null
            && wanted.inode().isDirectory()
            && present.isDirectory()
            && sync.matches(wanted, present);
    return stays ? unsaved.isIn(present) : unsaved.isAtOrBelow(present);
  }

  /** A directory that an earlier part has created keeps the snapshot's time while it is filled. */
  private void keepTime(Level level) {
    Inode old = level.target;
    if (old.mtimeMs() != level.source.mtimeMs() || old.mtimeNs() != level.source.mtimeNs()) {
      return;
    }
    Inode now = tree.inode(old.id());
    Inode dated = now.withTimes(now.atimeMs(), now.atimeNs(), old.mtimeMs(), old.mtimeNs());
    if (!dated.equals(now) && state.caller.owns(now)) {
      tree.inodes.put(now.id(), dated);
    }
  }

  /** A copy has the link count of its original, but this one still lacks some subdirectories. */
  private void correctLinks(Level level) {
    if (sync.isNew(level.target.id())) {
      Inode copy = tree.inode(level.target.id());
      tree.inodes.put(copy.id(), copy.withLinks(2 + level.subdirectories, copy.ctimeMs()));
    }
  }
}
