package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Extent;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The map from a file's bytes to blocks. Holes have no entry and read as zeros. */
public final class Extents {

  private static final int COPY_PAGE = 1024;

  public final Table<Keys.Offset, Keys.Run> runs;
  public final FragmentedFiles fragmented = new FragmentedFiles();
  public final ExtentGenerations generations;
  private final Blocks blocks;
  private final HoleCounts holes = new HoleCounts(this::touching);

  /** Local to this process: it only tells the merger when to scan again. */
  public long changes;

  public Extents(Tables tables, Blocks blocks, ExtentGenerations generations) {
    this.runs = tables.extents();
    this.blocks = blocks;
    this.generations = generations;
    runs.observe((_, _) -> changes++);
    runs.watchers().add(holes::changed);
  }

  /** Empties the table before a log snapshot is loaded. */
  public void clear() {
    runs.clear();
    holes.clear();
  }

  /** Lays a new block over a range; what it covers of older ones is cut away. */
  public void insert(long inode, long offset, Keys.Run run) {
    cut(inode, offset, offset + run.length());
    runs.put(new Keys.Offset(inode, offset), run);
    if (offset > 0) {
      fragmented.add(inode);
    }
  }

  /** Makes a hole from {@code start} to {@code end}, not included. */
  public void cut(long inode, long start, long end) {
    Keys.Offset first = new Keys.Offset(inode, start);
    if (generations.isInSnapshot(inode)) {
      splitShared(first);
      splitShared(new Keys.Offset(inode, end));
    }
    Map.Entry<Keys.Offset, Keys.Run> before = before(first);
    if (before != null) {
      long beforeStart = before.getKey().offset();
      Keys.Run run = before.getValue();
      long beforeEnd = beforeStart + run.length();
      if (beforeEnd > start) {
        runs.put(before.getKey(), run.cut((int) (start - beforeStart)));
        blocks.notePartlyFreed();
        if (beforeEnd > end) {
          // The hole lies inside one extent, which becomes two.
          runs.put(new Keys.Offset(inode, end), run.from((int) (end - beforeStart)));
          blocks.reference(run.block());
          return;
        }
      }
    }
    Keys.Offset last = new Keys.Offset(inode, end);
    Map.Entry<Keys.Offset, Keys.Run> covered = runs.first(first, last);
    while (covered != null) {
      long coveredStart = covered.getKey().offset();
      Keys.Run run = covered.getValue();
      runs.remove(covered.getKey());
      if (coveredStart + run.length() > end) {
        runs.put(new Keys.Offset(inode, end), run.from((int) (end - coveredStart)));
        blocks.notePartlyFreed();
        return;
      }
      blocks.release(run.block());
      covered = runs.first(covered.getKey(), last);
    }
  }

  /**
   * Splits the extent around a position, also for the snapshots that read it, so that a change on
   * one side saves only that side.
   */
  private void splitShared(Keys.Offset at) {
    Map.Entry<Keys.Offset, Keys.Run> extent = before(at);
    if (extent == null || endOf(extent) <= at.offset()) {
      return;
    }
    Keys.Offset key = extent.getKey();
    Keys.Run run = extent.getValue();
    long generation = generations.of(key);
    if (generation == ExtentGenerations.PRIVATE) {
      return;
    }
    if (generations.isEnabled() && generations.assign(at, generation)) {
      int head = (int) (at.offset() - key.offset());
      runs.stored().put(key, run.cut(head));
      runs.stored().put(at, run.from(head));
      blocks.reference(run.block());
    } else {
      blocks.copied.add(run.block()); // The saved extent will overlap what remains live.
    }
  }

  /**
   * Points a range that {@link #unchanged} returned at a copy of its bytes, with one extent for
   * each series of extents of one generation. Snapshots that read them move to the copy too.
   */
  public void merge(long inode, long start, Keys.Run copy) {
    long end = start + copy.length();
    if (!generations.isEnabled() || !generations.isInSnapshot(inode)) {
      blocks.reference(copy.block());
      insert(inode, start, copy);
      return;
    }
    var rows =
        Table.head(
            runs.range(new Keys.Offset(inode, start), new Keys.Offset(inode, end)), copy.length());
    rows.removeIf(row -> endOf(row) > end);
    int from = 0;
    while (from < rows.size()) {
      Keys.Offset first = rows.get(from).getKey();
      long generation = generations.of(first);
      boolean shared = generation != ExtentGenerations.PRIVATE;
      int to = from + 1;
      // A snapshot may have data where the live file has a hole.
      while (to < rows.size()
          && generations.of(rows.get(to).getKey()) == generation
          && (!shared || endOf(rows.get(to - 1)) == rows.get(to).getKey().offset())) {
        to++;
      }
      int length = (int) (endOf(rows.get(to - 1)) - first.offset());
      Keys.Run joined = copy.from((int) (first.offset() - start)).cut(length);
      blocks.reference(copy.block());
      if (shared) {
        for (Map.Entry<Keys.Offset, Keys.Run> row : rows.subList(from, to)) {
          runs.stored().remove(row.getKey());
          blocks.release(row.getValue().block());
        }
        runs.stored().put(first, joined);
        rows.subList(from + 1, to).forEach(row -> generations.forget(row.getKey()));
      } else {
        insert(inode, first.offset(), joined);
      }
      from = to;
    }
  }

  private static long endOf(Map.Entry<Keys.Offset, Keys.Run> extent) {
    return extent.getKey().offset() + extent.getValue().length();
  }

  /** Returns the last extent of the same file that starts before a position. */
  private Map.@Nullable Entry<Keys.Offset, Keys.Run> before(Keys.Offset position) {
    return position.offset() == 0
        ? null
        : runs.last(new Keys.Offset(position.inode(), 0), position);
  }

  /**
   * Shows a range of one file in another, or elsewhere in the same: its blocks and its holes.
   *
   * @param end of the range, not included, behind its start; it must not overlap where it goes
   * @return how many bytes: fewer where there are more than {@link Limits#COPIED_EXTENTS_MAX}
   *     extents
   */
  public long copy(long source, long start, long end, long target, long to) {
    long copied = end - start;
    List<Map.Entry<Long, Keys.Run>> moved = new ArrayList<>();
    for (Map.Entry<Keys.Offset, Keys.Run> entry : touching(source, start, end).entrySet()) {
      long at = Math.max(start, entry.getKey().offset());
      if (moved.size() == Limits.COPIED_EXTENTS_MAX) {
        copied = at - start;
        break;
      }
      Keys.Run run = entry.getValue().from((int) (at - entry.getKey().offset()));
      int length = (int) Math.min(run.length(), end - at);
      moved.add(Map.entry(to + at - start, run.cut(length)));
      blocks.copied.add(run.block());
    }
    moved.forEach(run -> blocks.reference(run.getValue().block())); // before the cut lets them go
    cut(target, to, to + copied);
    moved.forEach(run -> runs.put(new Keys.Offset(target, run.getKey()), run.getValue()));
    fragmented.add(target);
    return copied;
  }

  /** Returns the extents of a file. One that has a single extent and no holes takes one lookup. */
  public Map<Keys.Offset, Keys.Run> extentsOf(Inode file) {
    Keys.Offset start = new Keys.Offset(file.id(), 0);
    Keys.Run first = runs.get(start);
    return first != null && first.length() == file.size() ? Map.of(start, first) : of(file.id());
  }

  /** Shares all extents of a file with an empty one, and returns their number. */
  public int copyAll(Inode source, long target) {
    int copied = 0;
    Map<Keys.Offset, Keys.Run> rest = extentsOf(source);
    while (true) {
      List<Map.Entry<Keys.Offset, Keys.Run>> page = Table.head(rest, COPY_PAGE);
      for (Map.Entry<Keys.Offset, Keys.Run> entry : page) {
        blocks.reference(entry.getValue().block());
        blocks.copied.add(entry.getValue().block());
        runs.put(new Keys.Offset(target, entry.getKey().offset()), entry.getValue());
      }
      copied += page.size();
      if (page.size() < COPY_PAGE) {
        return copied;
      }
      rest =
          runs.range(
              new Keys.Offset(source.id(), page.getLast().getKey().offset() + 1),
              new Keys.Offset(source.id() + 1, 0));
    }
  }

  /** Removes up to this many extents of a file; the number removed. */
  public int removeSome(long inode, int atMost) {
    List<Keys.Offset> some = Table.head(of(inode), atMost).stream().map(Map.Entry::getKey).toList();
    some.forEach(key -> blocks.release(Objects.requireNonNull(runs.remove(key)).block()));
    return some.size();
  }

  /**
   * Points the extents that a move describes at another block. Extents that were written since the
   * move was planned stay as they are.
   *
   * @return the number of extents that moved
   */
  public int move(Compact.Move move, long block) {
    long end = move.getOffset() + move.getLength();
    Keys.Offset first = new Keys.Offset(move.getInode(), move.getOffset());
    Keys.Offset last = new Keys.Offset(move.getInode(), end);
    int moved = 0;
    for (var entry = runs.first(first, last);
        entry != null;
        entry = runs.first(new Keys.Offset(move.getInode(), entry.getKey().offset() + 1), last)) {
      Keys.Run run = entry.getValue();
      int within = (int) (entry.getKey().offset() - move.getOffset());
      if (run.block() == move.getOldBlock()
          && run.blockOffset() == move.getOldOffset() + within
          && within + run.length() <= move.getLength()) {
        // The bytes stay the same, so snapshots that share the row need no copy of it.
        runs.stored()
            .put(entry.getKey(), new Keys.Run(run.length(), block, move.getNewOffset() + within));
        blocks.reference(block);
        blocks.release(run.block());
        moved++;
      }
    }
    return moved;
  }

  /** As {@link #move}, for the one extent of a snapshot that a move describes. */
  public int moveSaved(SavedExtents saved, Compact.Move move, long block) {
    Keys.Offset at = new Keys.Offset(move.getInode(), move.getOffset());
    if (!new Keys.Run(move.getLength(), move.getOldBlock(), move.getOldOffset())
        .equals(saved.get(at))) {
      return 0;
    }
    saved.replace(at, new Keys.Run(move.getLength(), block, move.getNewOffset()));
    blocks.reference(block);
    blocks.release(move.getOldBlock());
    return 1;
  }

  /** A part of a file. */
  public record Range(long start, long end) {}

  /**
   * Where a file still shows what some of its pieces showed: what was written over them since is
   * left out, holes between two of them are in if they still are holes. In order, as long as can
   * be.
   */
  public List<Range> unchanged(long inode, List<Extent> pieces) {
    List<Range> ranges = new ArrayList<>();
    long before = pieces.getFirst().getOffset();
    for (Extent piece : pieces) {
      long offset = piece.getOffset();
      long end = offset + piece.getLength();
      for (Map.Entry<Keys.Offset, Keys.Run> entry : touching(inode, offset, end).entrySet()) {
        long at = entry.getKey().offset();
        Keys.Run run = entry.getValue();
        if (run.block() != piece.getBlock()
            || run.blockOffset() - piece.getBlockOffset() != at - offset) {
          continue;
        }
        boolean hole =
            at <= offset && !ranges.isEmpty() && ranges.getLast().end == before && before < offset;
        if (hole && touching(inode, before, offset).isEmpty()) {
          join(ranges, before, offset);
        }
        join(ranges, Math.max(at, offset), Math.min(at + run.length(), end));
      }
      before = end;
    }
    return ranges;
  }

  private static void join(List<Range> ranges, long start, long end) {
    boolean follows = !ranges.isEmpty() && ranges.getLast().end == start;
    ranges.add(new Range(follows ? ranges.removeLast().start : start, end));
  }

  /** Extents that touch a range, in order, the first maybe beginning before it. */
  public Map<Keys.Offset, Keys.Run> touching(long inode, long start, long end) {
    Keys.Offset from = new Keys.Offset(inode, start);
    Keys.Run exact = runs.get(from);
    if (exact != null && end > start && exact.length() >= end - start) {
      return Map.of(from, exact);
    }
    Map.Entry<Keys.Offset, Keys.Run> before = exact == null ? before(from) : null;
    if (before != null && before.getKey().offset() + before.getValue().length() > start) {
      from = before.getKey();
    }
    return runs.range(from, new Keys.Offset(inode, Math.max(start, end)));
  }

  /**
   * Returns true if two files refer to the same bytes of the same blocks. Below level 12, their
   * extents must also have the same boundaries.
   */
  public boolean areEqual(long one, long other) {
    if (generations.readsOnlyLiveRows(one, other)) {
      return true;
    }
    var ones = of(one).entrySet().iterator();
    var others = of(other).entrySet().iterator();
    Map.Entry<Keys.Offset, Keys.Run> left = ones.hasNext() ? ones.next() : null;
    Map.Entry<Keys.Offset, Keys.Run> right = others.hasNext() ? others.next() : null;
    while (left != null && right != null) {
      int common = Math.min(left.getValue().length(), right.getValue().length());
      if (left.getKey().offset() != right.getKey().offset()
          || !left.getValue().cut(common).equals(right.getValue().cut(common))
          || (!generations.isEnabled() && endOf(left) != endOf(right))) {
        return false;
      }
      left = skip(left, common, ones);
      right = skip(right, common, others);
    }
    return left == null && right == null;
  }

  /** Returns an extent without its first bytes, or the next extent if nothing remains. */
  private static Map.@Nullable Entry<Keys.Offset, Keys.Run> skip(
      Map.Entry<Keys.Offset, Keys.Run> extent,
      int bytes,
      Iterator<Map.Entry<Keys.Offset, Keys.Run>> following) {
    if (bytes == extent.getValue().length()) {
      return following.hasNext() ? following.next() : null;
    }
    Keys.Offset rest = new Keys.Offset(extent.getKey().inode(), extent.getKey().offset() + bytes);
    return Map.entry(rest, extent.getValue().from(bytes));
  }

  public Map<Keys.Offset, Keys.Run> of(long inode) {
    return runs.range(new Keys.Offset(inode, 0), new Keys.Offset(inode + 1, 0));
  }

  /** See {@link HoleCounts#holeBytes}. Only for queries. */
  public long holeBytes(Inode inode, int files) {
    return inode.isRegular() ? holes.holeBytes(inode.id(), inode.size(), files) : 0;
  }
}
