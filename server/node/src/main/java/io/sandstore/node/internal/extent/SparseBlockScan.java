package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace.BlockUse;
import io.sandstore.namespace.Namespace.Piece;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Groups extents by block during one scan of all files, since the namespace has no such index. A
 * block is complete once all its references were seen, and can be taken before the scan ends. If
 * incomplete blocks have too many extents, those with the highest ids are left to a later scan. Not
 * thread-safe.
 */
final class SparseBlockScan {

  private static final class Uses {
    final List<Piece> pieces = new ArrayList<>();
    int blockLength;
    int references;
  }

  private final long after;
  private final int piecesMax;
  private final Predicate<SparseBlock> wanted;
  private final TreeMap<Long, Uses> blocks = new TreeMap<>();
  private final TreeMap<Long, SparseBlock> complete = new TreeMap<>();
  private int pieces;
  private int completePieces;
  private long upTo = Long.MAX_VALUE;

  /**
   * @param after only blocks with a higher id are collected
   * @param piecesMax the number of extents of incomplete blocks to keep in memory
   * @param wanted selects the blocks that are worth rewriting
   */
  SparseBlockScan(long after, int piecesMax, Predicate<SparseBlock> wanted) {
    this.wanted = wanted;
    this.after = after;
    this.piecesMax = piecesMax;
  }

  void add(BlockUse use) {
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
    // The files of a pack have adjacent inodes, so it is soon complete.
    if (uses.pieces.size() == uses.references) {
      blocks.remove(block);
      pieces -= uses.pieces.size();
      SparseBlock sparse = new SparseBlock(uses.blockLength, uses.pieces);
      if (wanted.test(sparse)) {
        complete.put(block, sparse);
        completePieces += uses.pieces.size();
      }
    } else if (pieces > piecesMax) {
      upTo = blocks.lastKey() - 1;
      pieces -= blocks.pollLastEntry().getValue().pieces.size();
    }
  }

  /** Returns true if the caller must {@link #takeComplete} to keep memory bounded. */
  boolean hasBatch() {
    return completePieces >= piecesMax / 2;
  }

  /** Removes and returns the complete blocks that are worth rewriting, in order. */
  List<SparseBlock> takeComplete() {
    List<SparseBlock> batch = List.copyOf(complete.values());
    complete.clear();
    completePieces = 0;
    return batch;
  }

  /** Returns the id after which the next scan must continue; 0 if this one left nothing out. */
  long next() {
    return upTo == Long.MAX_VALUE ? 0 : upTo;
  }

  /**
   * Returns the remaining blocks that are worth rewriting. A block with more references than were
   * seen is used in full by some file, or changed during the scan. One with more extents than fit
   * in memory is rewritten in several rounds.
   */
  List<SparseBlock> result() {
    Stream<SparseBlock> oversized =
        blocks.values().stream()
            .filter(uses -> uses.pieces.size() >= Math.min(uses.references, piecesMax))
            .map(uses -> new SparseBlock(uses.blockLength, uses.pieces))
            .filter(wanted);
    return Stream.concat(complete.values().stream(), oversized).toList();
  }
}
