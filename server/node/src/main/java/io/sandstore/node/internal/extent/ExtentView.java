package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.BlockUse;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.namespace.internal.check.SharingView;
import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Catalog;
import java.util.List;
import java.util.Optional;

/** The part of the {@link Namespace} that the rewriter and its planners read. Thread-safe. */
public final class ExtentView {

  /** Extents read under the namespace's lock at a time. A shorter page is the last one. */
  static final int PAGE = 2048;

  private final Namespace namespace;
  private final SharingView sharing;

  public ExtentView(Namespace namespace) {
    this.namespace = namespace;
    this.sharing = namespace.scans().sharing();
  }

  /** Returns true if a block with these holders has all its replicas. */
  boolean isComplete(BlockPlane blocks, long where) {
    return blocks.whereabouts().isComplete(where, namespace.configuration());
  }

  List<Piece> page(long inode, long offset, long endInode) {
    return namespace.piecesFrom(inode, offset, endInode, PAGE);
  }

  /**
   * Adds the extents after a position to a page: first the live ones, then those of snapshots.
   * Returns the next position, or empty at the end.
   */
  Optional<Piece> scan(Piece after, List<Piece> page) {
    if (after.inode() < Moments.FIRST_INODE) {
      page.addAll(page(after.inode(), after.end(), Long.MAX_VALUE));
      if (page.size() == PAGE) {
        return Optional.of(page.getLast());
      }
    }
    return namespace.savedPiecesFrom(after.inode(), after.end(), PAGE, page);
  }

  List<BlockUse> uses(List<Piece> page) {
    return namespace.blockUses(page);
  }

  /** Returns those of the extents that use only a part of their block. */
  List<BlockUse> partialUses(List<Piece> page) {
    return uses(page).stream().filter(use -> use.piece().length() < use.blockLength()).toList();
  }

  long blockFloor() {
    return namespace.blockFloor();
  }

  /** Returns false if one page of rows shows that no id in a range is that of a small block. */
  boolean mayHaveSmallBlock(long from, long end) {
    List<Catalog.Row> rows =
        namespace.rowsAfter(Math.max(0, from - 1), PAGE).stream()
            .filter(row -> row.block() < end)
            .toList();
    return rows.size() == PAGE || rows.stream().anyMatch(row -> BlockUsage.isSmall(row.length()));
  }

  /** Returns true if a block has as many references as the scan has seen. */
  boolean hasNoOtherUse(SparseBlock block) {
    return uses(List.of(block.firstPiece())).stream()
        .anyMatch(use -> use.references() == block.extents());
  }

  /** Returns true if moving the extents that the scan has seen might leave a new copy behind. */
  boolean mayHaveUnseenCopy(SparseBlock block) {
    return mayBeCopied(block.firstPiece())
        && uses(List.of(block.firstPiece())).stream()
            .anyMatch(use -> use.references() > block.extents());
  }

  /** Returns an extent's generation, which limits the extents that it may be merged with. */
  long generation(Piece piece) {
    return sharing.generation(new Keys.Offset(piece.inode(), piece.offset()));
  }

  boolean mayBeCopied(Piece piece) {
    return sharing.mayBeCopied(piece.block());
  }

  long copyVersion() {
    return sharing.copyVersion();
  }

  boolean isUntouchedSince(Piece piece, long copyVersion) {
    return sharing.isUntouchedSince(
        new Keys.Offset(piece.inode(), piece.offset()),
        new Keys.Run(piece.length(), piece.block(), piece.blockOffset()),
        copyVersion);
  }

  long savedRows() {
    return sharing.savedRows();
  }

  boolean isCacheFile(long inode) {
    return namespace.cacheSpace().isCacheFile(inode);
  }

  List<Long> takeFragmentedFiles(int atMost) {
    return namespace.takeFragmentedFiles(atMost);
  }

  long extentChanges() {
    return namespace.extentChanges();
  }

  long blockUseChanges() {
    return namespace.blockUseChanges();
  }

  long partialFrees() {
    return namespace.partialFrees();
  }

  boolean isInTreeCopy(long inode) {
    return namespace.isKeptAsItWas(inode);
  }

  boolean isCloned(long inode) {
    return namespace.isCloned(inode);
  }

  boolean isReferenced(long block) {
    return namespace.blockLength(block) > 0;
  }
}
