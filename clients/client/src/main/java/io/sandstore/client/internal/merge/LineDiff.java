package io.sandstore.client.internal.merge;

import java.util.Arrays;
import org.eclipse.jgit.diff.DiffAlgorithm;
import org.eclipse.jgit.diff.Edit;
import org.eclipse.jgit.diff.EditList;
import org.eclipse.jgit.diff.HistogramDiff;
import org.eclipse.jgit.diff.Sequence;
import org.eclipse.jgit.diff.SequenceComparator;

/**
 * Compares {@link Lines} as git does for a merge. The search is JGit's histogram diff, but JGit's
 * own entry point strips the common ends first and places ambiguous hunks differently. Either would
 * change which edits of two sides touch, and so the result of the merge.
 */
final class LineDiff extends DiffAlgorithm {
  private final WorkLimit limit;

  /**
   * @param limit counts comparisons of lines
   */
  LineDiff(WorkLimit limit) {
    this.limit = limit;
  }

  @Override
  public <S extends Sequence> EditList diff(SequenceComparator<? super S> unused, S a, S b) {
    return diff(((Lines) a).ids(0, a.size()), ((Lines) b).ids(0, b.size()));
  }

  /** Returns the hunks in order, with at least one common line between any two. */
  EditList diff(int[] a, int[] b) {
    Marked before = new Marked(a);
    Marked after = new Marked(b);
    HistogramDiff histogram = new HistogramDiff();
    histogram.setFallbackAlgorithm(null); // One edit then covers each range that is too repetitive.
    for (Edit edit : histogram.diffNonCommon(new ById(), new Padded(a, -1), new Padded(b, -2))) {
      int beginA = Math.clamp(edit.getBeginA() - 1L, 0, a.length);
      int beginB = Math.clamp(edit.getBeginB() - 1L, 0, b.length);
      int endA = Math.clamp(edit.getEndA() - 1L, 0, a.length);
      int endB = Math.clamp(edit.getEndB() - 1L, 0, b.length);
      RepetitiveDiff.diff(
          Arrays.copyOfRange(a, beginA, endA),
          Arrays.copyOfRange(b, beginB, endB),
          line -> before.changed[beginA + line] = true,
          line -> after.changed[beginB + line] = true,
          limit);
    }
    placeHunks(new Hunk(before), new Hunk(after));
    placeHunks(new Hunk(after), new Hunk(before));
    EditList edits = new EditList();
    Hunk removed = new Hunk(before);
    Hunk added = new Hunk(after);
    do {
      if (removed.length() > 0 || added.length() > 0) {
        edits.add(new Edit(removed.begin, removed.end, added.begin, added.end));
      }
    } while (removed.next() && added.next());
    return edits;
  }

  @Override
  public <S extends Sequence> EditList diffNonCommon(SequenceComparator<? super S> cmp, S a, S b) {
    return diff(cmp, a, b);
  }

  /**
   * Among repeated lines a hunk has several valid positions. Each hunk absorbs those that it can
   * reach, and then takes the last position opposite a hunk of the other text, or else the last.
   */
  private void placeHunks(Hunk hunk, Hunk opposite) {
    do {
      int length = 0;
      int pairedEnd = -1;
      while (length != hunk.length()) {
        length = hunk.length();
        while (hunk.slideUp()) {
          opposite.previous();
        }
        pairedEnd = opposite.length() > 0 ? hunk.end : -1;
        while (hunk.slideDown() && opposite.next()) {
          limit.spend(1);
          if (opposite.length() > 0) {
            pairedEnd = hunk.end;
          }
        }
      }
      while (pairedEnd >= 0 && hunk.end > pairedEnd && hunk.slideUp()) {
        opposite.previous();
      }
    } while (hunk.next() && opposite.next());
  }

  /** A text with a mark on each line that the other text lacks. */
  private static final class Marked {
    final int[] ids;
    final boolean[] changed;

    Marked(int[] ids) {
      this.ids = ids;
      this.changed = new boolean[ids.length];
    }
  }

  /** A text with an extra line at each end, because JGit requires texts whose ends differ. */
  private static final class Padded extends Sequence {
    final int[] ids;

    Padded(int[] text, int padding) {
      this.ids = new int[text.length + 2];
      Arrays.fill(ids, padding);
      System.arraycopy(text, 0, ids, 1, text.length);
    }

    @Override
    public int size() {
      return ids.length;
    }
  }

  /** A cursor over the marked lines between two common lines, which may be none. */
  private static final class Hunk {
    private final int[] ids;
    private final boolean[] changed;
    int begin;
    int end;

    Hunk(Marked text) {
      this.ids = text.ids;
      this.changed = text.changed;
      grow();
    }

    int length() {
      return end - begin;
    }

    boolean next() {
      if (end == ids.length) {
        return false;
      }
      begin = ++end;
      grow();
      return true;
    }

    void previous() {
      end = --begin;
      grow();
    }

    boolean slideUp() {
      if (begin == 0 || ids[begin - 1] != ids[end - 1]) {
        return false;
      }
      changed[--begin] = true;
      changed[--end] = false;
      grow();
      return true;
    }

    boolean slideDown() {
      if (end == ids.length || ids[begin] != ids[end]) {
        return false;
      }
      changed[begin++] = false;
      changed[end++] = true;
      grow();
      return true;
    }

    private void grow() {
      while (begin > 0 && changed[begin - 1]) {
        begin--;
      }
      while (end < ids.length && changed[end]) {
        end++;
      }
    }
  }

  private final class ById extends SequenceComparator<Padded> {
    @Override
    public boolean equals(Padded a, int ai, Padded b, int bi) {
      limit.spend(1);
      return a.ids[ai] == b.ids[bi];
    }

    /** JGit calls {@link #equals} only for equal hashes, so the limit counts only matches. */
    @Override
    public int hash(Padded text, int line) {
      return text.ids[line];
    }
  }
}
