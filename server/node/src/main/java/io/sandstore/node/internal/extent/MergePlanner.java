package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds runs of small extents, and plans the merges that {@link PiecesToMerge} chooses among them.
 * It visits the files that were just written. A slow sweep over all files finds the rest, such as
 * those written before a restart. Extents that another file may share wait for an {@link
 * OverlapScan}. Not thread-safe.
 */
final class MergePlanner {

  private static final Logger log = LoggerFactory.getLogger(MergePlanner.class);
  private static final int EXTENTS_PER_STEP = 16 * ExtentView.PAGE;
  private static final int FILES_PER_STEP = 1024;
  private static final int SCAN_PAGES_PER_STEP = 16;

  /** The most extents that wait for a scan. The sweep pauses rather than exceed it. */
  private static final int DOUBTFUL_MAX = 16 * ExtentView.PAGE;

  /** The extents from a position up to an inode, which is excluded. */
  private record Cursor(long inode, long offset, long endInode) {
    static final Cursor ALL = new Cursor(0, 0, Long.MAX_VALUE);
  }

  private final ExtentView extents;
  private final Rewrite.Runner rewriter;
  private final BooleanSupplier active;
  private final ArrayDeque<Cursor> written = new ArrayDeque<>();
  private Cursor sweep = Cursor.ALL;

  /** {@link ExtentView#extentChanges} at the start of a pass that has found nothing to merge. */
  private long walkedChanges = -1;

  /** The number of saved rows at that time. Deleting a snapshot can allow more merges. */
  private long walkedSavedRows;

  /** Planned merges that wait for the next scan. */
  private final List<List<Piece>> doubtful = new ArrayList<>();

  private int doubtfulExtents;
  private @Nullable OverlapScan scan;

  MergePlanner(ExtentView extents, Rewrite.Runner rewriter, BooleanSupplier active) {
    this.extents = extents;
    this.rewriter = rewriter;
    this.active = active;
  }

  void step() throws IOException, InterruptedException {
    if (written.isEmpty()) {
      extents
          .takeFragmentedFiles(FILES_PER_STEP)
          .forEach(inode -> written.add(new Cursor(inode, 0, inode + 1)));
    }
    for (int looked = 0;
        active.getAsBoolean() && looked < EXTENTS_PER_STEP && !written.isEmpty(); ) {
      Cursor at = written.remove();
      List<Piece> page = page(at);
      looked += page.size();
      // A busy file must not fill the queue. The sweep finds whatever is left out here.
      mergePage(at, page, scan == null ? DOUBTFUL_MAX / 2 : 0).ifPresent(written::add);
    }
    if (doubtfulExtents + ExtentView.PAGE <= DOUBTFUL_MAX) {
      sweepOnePage();
    }
    advanceScan();
  }

  private void advanceScan() throws IOException, InterruptedException {
    if (scan == null && !doubtful.isEmpty()) {
      scan = new OverlapScan(extents, doubtful);
      doubtful.clear();
      doubtfulExtents = 0;
    }
    OverlapScan current = scan;
    if (current != null && current.advance(SCAN_PAGES_PER_STEP)) {
      scan = null;
      for (List<Piece> part : current.parts()) {
        if (isMovable(part)) {
          mergeExclusive(part, current::isExclusive);
        }
      }
    }
  }

  /** Starts again after the last page if any extent has changed. */
  private void sweepOnePage() throws IOException, InterruptedException {
    if (sweep.equals(Cursor.ALL)) {
      long changes = extents.extentChanges();
      long savedRows = extents.savedRows();
      if (changes == walkedChanges && savedRows == walkedSavedRows) {
        return;
      }
      walkedChanges = changes;
      walkedSavedRows = savedRows;
    }
    sweep = mergePage(sweep, page(sweep), DOUBTFUL_MAX).orElse(Cursor.ALL);
  }

  private List<Piece> page(Cursor at) {
    return extents.page(at.inode, at.offset, at.endInode);
  }

  /** Returns where to continue, or empty after the last page. */
  private Optional<Cursor> mergePage(Cursor at, List<Piece> page, int doubtfulMax)
      throws IOException, InterruptedException {
    boolean last = page.size() < ExtentView.PAGE;
    int from = 0;
    while (from < page.size()) {
      int to = from + 1;
      while (to < page.size() && PiecesToMerge.continues(page.get(to - 1), page.get(to))) {
        to++;
      }
      if (to == page.size() && !last && from > 0) {
        break; // The run may continue, so the next page starts with it.
      }
      for (List<Piece> part : PiecesToMerge.of(page.subList(from, to), extents::generation)) {
        if (!isMovable(part)) {
          continue;
        }
        if (doubtfulExtents < doubtfulMax && part.stream().anyMatch(extents::mayBeCopied)) {
          doubtful.add(part);
          doubtfulExtents += part.size();
        }
        mergeExclusive(part, piece -> !extents.mayBeCopied(piece));
      }
      from = to;
    }
    if (last) {
      return Optional.empty();
    }
    Piece next = page.get(Math.min(from, page.size() - 1));
    return Optional.of(
        new Cursor(next.inode(), from < page.size() ? next.offset() : next.end(), at.endInode));
  }

  private boolean isMovable(List<Piece> part) {
    long inode = part.getFirst().inode();
    return !extents.isInTreeCopy(inode) && !extents.isCloned(inode);
  }

  /** Plans a part again without the extents that may be shared, and merges the result. */
  private void mergeExclusive(List<Piece> part, Predicate<Piece> exclusive)
      throws IOException, InterruptedException {
    for (List<Piece> pieces :
        PiecesToMerge.of(
            part,
            piece -> exclusive.test(piece) ? extents.generation(piece) : PiecesToMerge.FIXED)) {
      walkedChanges = -1;
      merge(pieces);
    }
  }

  private void merge(List<Piece> pieces) throws IOException, InterruptedException {
    List<SparseBlock> sources =
        pieces.stream().map(piece -> new SparseBlock(piece.length(), List.of(piece))).toList();
    try {
      rewriter.run(new Rewrite(Rewrite.Kind.MERGE, sources));
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE && e.errno() != Errno.EAGAIN) {
        throw e;
      }
      // The file was changed or deleted. Continue with the others.
      log.debug("cannot merge {} extents: {}", pieces.size(), e.getMessage());
    }
  }
}
