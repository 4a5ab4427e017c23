package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Binding;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Moves the snapshots of the directories that one command removes into the {@code .snapshots} of
 * the nearest directory that remains (decision 124). Planning changes nothing.
 */
public final class SnapshotRelocation {
  /**
   * @param path of the removed directory that holds the snapshot, relative to the new holder
   * @param sealed a removed directory above it kept its creator or owner out
   * @param guarded such a directory kept anyone out
   */
  private record Move(
      long root,
      long holder,
      String path,
      boolean sealed,
      boolean guarded,
      @Nullable Binding top) {}

  private final NamespaceState state;
  private final Tree tree;
  private final SnapshotDirectories snapshots;
  private final DirectoryPaths paths;
  private final Bindings bindings;
  private final List<Move> moves = new ArrayList<>();

  SnapshotRelocation(NamespaceState state) {
    this.state = state;
    this.tree = state.tree;
    this.snapshots = new SnapshotDirectories(state);
    this.paths = new DirectoryPaths(tree, Access.unchecked());
    this.bindings = new Bindings(state);
  }

  /** Skips directories with an ordinary entry named {@code .snapshots}, but not the root. */
  public static Inode holder(Tree tree, long parent) {
    Inode at = tree.inode(parent);
    while (at.id() != Inode.ROOT && tree.visibleChild(at, Tree.SNAPSHOTS) != null) {
      at = tree.inode(at.parent());
    }
    return at;
  }

  /**
   * Plans to move one snapshot.
   *
   * @param removed the name of the tree that holds it
   */
  void add(Keys.Dentry removed, TreeRecord snapshot) {
    Inode holder = holder(tree, removed.parent());
    if (tree.visibleChild(holder, Tree.SNAPSHOTS) != null) {
      throw SnapshotDirectories.nameTaken();
    }
    Inode directory = tree.inode(snapshot.getSource());
    int owner = tree.inode(snapshot.getRoot()).uid();
    boolean relocated = SnapshotPurposes.isRelocated(snapshot);
    boolean sealed = false;
    boolean guarded = snapshot.getGuarded();
    int depth = 0;
    for (Inode at = directory; at.id() != holder.id(); at = tree.inode(at.parent())) {
      if (depth++ > 0 || relocated) {
        sealed |= keepsOut(at, owner) || keepsOut(at, snapshot.getCreator());
        guarded |= (at.mode() & 011) != 011;
      }
    }
    String path = directory.parent() == holder.id() ? removed.name() : lastNames(snapshot, depth);
    Binding binding = relocated ? null : bindings.of(directory);
    moves.add(new Move(snapshot.getRoot(), holder.id(), path, sealed, guarded, binding));
  }

  /** The caller has passed the directory. The groups of any other user are unknown. */
  private boolean keepsOut(Inode directory, int uid) {
    int needed = uid == directory.uid() ? 0100 : 0011;
    return uid != 0
        && uid != Callers.ids(state.caller).uid()
        && (directory.mode() & needed) != needed;
  }

  /** Returns the end of the path of a snapshot's directory, or a placeholder if it is not found. */
  private String lastNames(TreeRecord snapshot, int count) {
    return paths
        .current(snapshot.getSource(), snapshot.getSourcePath())
        .map(path -> List.of(path.split("/", -1)))
        .map(names -> String.join("/", names.subList(names.size() - count, names.size())))
        .orElse("directory-" + snapshot.getSource());
  }

  /** Returns true if the plan gives a directory snapshots. */
  boolean fills(long directory) {
    return moves.stream().anyMatch(move -> move.holder == directory);
  }

  /** Must precede the removal. It may take inode numbers. */
  void apply() {
    moves.forEach(this::apply);
  }

  private void apply(Move move) {
    TreeRecord old = Objects.requireNonNull(state.copies.get(move.root));
    long nowMs = state.time.dateMs();
    long from = tree.inode(move.root).parent();
    Inode holder = tree.inode(move.holder);
    Inode hidden = tree.snapshotsOf(holder).orElseGet(() -> snapshots.draftHidden(holder));
    snapshots.addHidden(hidden);
    tree.nextInode = Math.max(tree.nextInode, hidden.id() + 1);
    TreeRecord moved = moved(old, move, unusedName(holder, old));

    tree.dentries.remove(new Keys.Dentry(from, old.getName()));
    tree.touch(from, -1, nowMs);
    state.history.relocate(move.root, hidden.id());
    tree.link(new Keys.Dentry(hidden.id(), moved.getName()), move.root);
    tree.touch(hidden.id(), 1, nowMs);
    state.copies.put(move.root, moved);
    snapshots.removeIfEmpty(from, old.getSource());
  }

  private String unusedName(Inode holder, TreeRecord snapshot) {
    String name = snapshot.getName();
    // A code point takes up to 4 bytes, so this leaves space for the number.
    int end = name.offsetByCodePoints(0, Math.min(56, name.codePointCount(0, name.length())));
    String stem = name.substring(0, end);
    for (long number = snapshot.getInodes(); snapshots.find(holder, name).isPresent(); number++) {
      name = stem + "-" + number;
    }
    return name;
  }

  private static TreeRecord moved(TreeRecord old, Move move, String name) {
    String path =
        SnapshotPurposes.isRelocated(old) ? move.path + "/" + old.getRemovedPath() : move.path;
    String former = old.getSourcePath();
    int cut = former.endsWith("/" + move.path) ? former.length() - move.path.length() - 1 : 0;
    boolean sealed = move.sealed || old.getReaders() == TreeRecord.Readers.ROOT;
    // Neither a schedule nor a backup of the holder may take it for one of its own.
    boolean named = SnapshotPurposes.of(old) == SnapshotPurpose.NAMED;
    TreeRecord.Builder moved =
        old.toBuilder()
            .setName(name)
            .setSource(move.holder)
            .setSourcePath(former.substring(0, cut))
            .setRemovedPath(path.length() > Tree.PATH_BYTES_MAX ? "snapshot-" + move.root : path)
            .setReaders(sealed ? TreeRecord.Readers.ROOT : TreeRecord.Readers.CREATOR_AND_OWNER)
            .setPurpose(named ? SnapshotPurpose.NAMED : SnapshotPurpose.BEFORE_DELETE)
            .setGuarded(move.guarded)
            .clearScheduled()
            .clearTriggered();
    if (move.top != null) {
      moved.addBindings(move.top.toBuilder().setCopy(move.root));
    }
    return moved.build();
  }
}
