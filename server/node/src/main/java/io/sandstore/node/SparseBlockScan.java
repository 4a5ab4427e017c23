package io.sandstore.node;

import io.sandstore.namespace.Namespace.PartialUse;
import io.sandstore.namespace.Namespace.Piece;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * Groups extents by block during one scan of all files, since the namespace has no such index.
 * Memory is bounded: if there are too many extents, the blocks with the highest ids are left to a
 * later scan. Not thread-safe.
 */
final class SparseBlockScan {

  private static final class Uses {
    final List<Piece> pieces = new ArrayList<>();
    int blockLength;
    int references;
  }

  private final long after;
  private final int piecesMax;
  private final TreeMap<Long, Uses> blocks = new TreeMap<>();
  private int pieces;
  private long upTo = Long.MAX_VALUE;

  /**
   * @param after only blocks with a higher id are collected
   * @param piecesMax the number of extents to keep in memory
   */
  SparseBlockScan(long after, int piecesMax) {
    this.after = after;
    this.piecesMax = piecesMax;
  }

  void add(PartialUse use) {
    long block = use.piece().block();
    if (block <= after || block > upTo) {
      return;
    }
    Uses uses = blocks.computeIfAbsent(block, id -> new Uses());
    uses.blockLength = use.blockLength();
    uses.references = use.references();
    if (uses.pieces.size() == piecesMax) {
      return;
    }
    uses.pieces.add(use.piece());
    pieces++;
    // The files of a pack have adjacent inodes, so full packs take no lasting memory.
    if (uses.pieces.size() == uses.references
        && !new SparseBlock(uses.blockLength, uses.pieces).isWorthRewriting()) {
      blocks.remove(block);
      pieces -= uses.pieces.size();
    } else if (pieces > piecesMax) {
      upTo = blocks.lastKey() - 1;
      pieces -= blocks.pollLastEntry().getValue().pieces.size();
    }
  }

  /** Returns the id after which the next scan must continue; 0 if this one left nothing out. */
  long next() {
    return upTo == Long.MAX_VALUE ? 0 : upTo;
  }

  /**
   * Returns the blocks that are worth rewriting, in order. A block with more references than were
   * seen is used in full by some file, or changed during the scan. One with more extents than fit
   * in memory is rewritten in several rounds.
   */
  List<SparseBlock> result() {
    return blocks.values().stream()
        .filter(uses -> uses.pieces.size() >= Math.min(uses.references, piecesMax))
        .map(uses -> new SparseBlock(uses.blockLength, uses.pieces))
        .filter(SparseBlock::isWorthRewriting)
        .toList();
  }
}
