package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.namespace.internal.state.ExtentGenerations;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.ToLongFunction;

/**
 * Which pieces of a file to merge. Two aims pull apart: few pieces, and few bytes written again. As
 * in a log-structured merge tree (O'Neil et al. 1996), pieces are merged with their like: what
 * comes out is at least twice as long as the longest that went in, so that a byte is written again
 * no more often than its piece can double. Too many of them are merged whatever it costs.
 *
 * <p>When there is nothing left to do, fewer than {@link #MANY} small pieces lie side by side: a
 * file of n bytes has at most n / 1000 + {@value #MANY} pieces for each stretch between longer
 * holes, changes of generation and extents that other files share.
 */
final class PiecesToMerge {

  /** A piece this long is never merged again. */
  static final int LARGE_BYTES = 256 << 10;

  /** Longest block that is made. */
  static final int BLOCK_BYTES_MAX = 1 << 20;

  /** A hole up to this is filled with zeros: on its disk a piece takes as much. */
  static final int HOLE_BYTES_MAX = 4096;

  private static final int FEW = 4;
  static final int MANY = 256;

  /** Stands for the generation of an extent that must stay in its block. */
  static final long FIXED = -1;

  /** A window of several generations is copied if it is stored in this many separate ranges. */
  private static final int SCATTERED = 96;

  private PiecesToMerge() {}

  /** Whether a piece can be in one block with the one before. */
  static boolean continues(Piece before, Piece piece) {
    return before.inode() == piece.inode()
        && isSmall(before)
        && isSmall(piece)
        && piece.offset() - before.end() <= HOLE_BYTES_MAX;
  }

  private static boolean isSmall(Piece piece) {
    return piece.length() < LARGE_BYTES;
  }

  /**
   * Parts to merge, each into one block.
   *
   * @param run pieces of one file that {@link #continues continue} one another
   */
  static List<List<Piece>> of(List<Piece> run) {
    List<List<Piece>> chosen = new ArrayList<>();
    windows(run).forEach(window -> choose(window, chosen));
    return chosen;
  }

  /**
   * As {@link #of(List)}, for a file that may share bytes. Only extents of one {@linkplain
   * ExtentGenerations generation} become one extent, so a part spans generations only to store a
   * scattered window in order.
   */
  static List<List<Piece>> of(List<Piece> run, ToLongFunction<Piece> lookup) {
    List<List<Piece>> chosen = new ArrayList<>();
    if (run.size() < FEW) {
      return chosen;
    }
    Map<Piece, Long> known = new HashMap<>();
    ToLongFunction<Piece> generation = piece -> known.computeIfAbsent(piece, lookup::applyAsLong);
    for (List<Piece> movable : split(run, (a, b) -> canMoveTogether(a, b, generation))) {
      for (List<Piece> window : windows(movable)) {
        List<List<Piece>> groups =
            split(window, (a, b) -> generation.applyAsLong(a) == generation.applyAsLong(b));
        if (groups.size() > 1
            && split(window, PiecesToMerge::isStoredInOrder).size() >= SCATTERED) {
          chosen.add(List.copyOf(window));
        } else {
          groups.forEach(group -> chosen.addAll(of(group)));
        }
      }
    }
    return chosen;
  }

  /** A merge fills a hole only between extents that no snapshot reads. */
  private static boolean canMoveTogether(
      Piece before, Piece piece, ToLongFunction<Piece> generation) {
    long lower = Math.min(generation.applyAsLong(before), generation.applyAsLong(piece));
    return lower == ExtentGenerations.PRIVATE || (lower != FIXED && before.end() == piece.offset());
  }

  private static boolean isStoredInOrder(Piece before, Piece piece) {
    return before.block() == piece.block()
        && before.blockOffset() + before.length() == piece.blockOffset();
  }

  private static List<List<Piece>> split(List<Piece> pieces, BiPredicate<Piece, Piece> together) {
    List<List<Piece>> groups = new ArrayList<>();
    int from = 0;
    for (int to = 1; to <= pieces.size(); to++) {
      if (to == pieces.size() || !together.test(pieces.get(to - 1), pieces.get(to))) {
        groups.add(pieces.subList(from, to));
        from = to;
      }
    }
    return groups;
  }

  /** Divides a run into parts that fit one block and one command. */
  private static List<List<Piece>> windows(List<Piece> run) {
    List<List<Piece>> windows = new ArrayList<>();
    int from = 0;
    while (from < run.size()) {
      int to = from + 1;
      while (to < run.size()
          && to - from < Namespace.MERGE_PIECES_MAX
          && run.get(to).end() - run.get(from).offset() <= BLOCK_BYTES_MAX) {
        to++;
      }
      windows.add(run.subList(from, to));
      from = to;
    }
    return windows;
  }

  /** All of a window, or what is on both sides of a piece that outweighs the rest. */
  private static void choose(List<Piece> window, List<List<Piece>> chosen) {
    if (window.size() < FEW) {
      return;
    }
    long bytes = 0;
    int longest = 0;
    for (int i = 0; i < window.size(); i++) {
      bytes += window.get(i).length();
      longest = window.get(i).length() > window.get(longest).length() ? i : longest;
    }
    if (window.size() >= MANY || bytes >= 2L * window.get(longest).length()) {
      chosen.add(List.copyOf(window));
      return;
    }
    choose(window.subList(0, longest), chosen);
    choose(window.subList(longest + 1, window.size()), chosen);
  }
}
