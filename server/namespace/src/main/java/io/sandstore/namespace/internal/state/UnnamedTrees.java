package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CopiedFile;
import io.sandstore.wire.UnnamedTree;
import java.util.Optional;

/**
 * The directory trees that have no name because they are being deleted or cloned in steps. No
 * request may use their directories, so only those steps change their entries.
 */
public final class UnnamedTrees {
  /** The heap that an entry of {@link #copiedFiles} takes. */
  public static final long COPIED_FILE_BYTES = 72;

  /** A file with hard links in the source of the clone that has this root. */
  public record Original(long root, long inode) implements Comparable<Original> {
    @Override
    public int compareTo(Original other) {
      return root != other.root ? Long.compare(root, other.root) : Long.compare(inode, other.inode);
    }
  }

  /** By their top directory. */
  public final FrozenMap<Long, UnnamedTree> records = new FrozenMap<>(Weights::message);

  /** The inode numbers of the copies, so that further names become hard links to them. */
  public final FrozenMap<Original, Long> copiedFiles = new FrozenMap<>((_, _) -> COPIED_FILE_BYTES);

  private final Table<Long, Inode> inodes;

  UnnamedTrees(Table<Long, Inode> inodes) {
    this.inodes = inodes;
  }

  /** Returns true if the inode is a directory of such a tree. */
  public boolean includes(Inode inode) {
    return inode.isDirectory() && around(inode.id()).isPresent();
  }

  /** Returns true for a file of a clone that has no name yet. */
  boolean isBeingCloned(Inode file) {
    return around(file.parent()).filter(UnnamedTree::hasClone).isPresent();
  }

  /** Returns the tree that is being deleted and includes a directory. */
  public Optional<UnnamedTree> deletedAround(long directory) {
    return around(directory).filter(found -> !found.hasClone());
  }

  /** Takes constant time while there is no such tree, and otherwise one lookup per ancestor. */
  private Optional<UnnamedTree> around(long directory) {
    Inode at = records.live.isEmpty() ? null : inodes.get(directory);
    while (at != null && !at.isGoing() && at.parent() != at.id()) {
      at = inodes.get(at.parent());
    }
    return Optional.ofNullable(at).map(top -> records.get(top.id()));
  }

  public boolean hasCopiedFiles(long root) {
    return copiedFiles.first(new Original(root, 0), new Original(root + 1, 0)) != null;
  }

  /** Removes up to this many of a clone's {@link #copiedFiles}, and returns their number. */
  public int forgetCopiedFiles(long root, int atMost) {
    var some =
        Table.head(copiedFiles.range(new Original(root, 0), new Original(root + 1, 0)), atMost);
    some.forEach(row -> copiedFiles.remove(row.getKey()));
    return some.size();
  }

  public static CopiedFile toRecord(Original original, long copy) {
    return CopiedFile.newBuilder()
        .setRoot(original.root)
        .setOriginal(original.inode)
        .setCopy(copy)
        .build();
  }

  public void load(CopiedFile file) {
    copiedFiles.put(new Original(file.getRoot(), file.getOriginal()), file.getCopy());
  }

  public void clear() {
    records.clear();
    copiedFiles.clear();
  }
}
