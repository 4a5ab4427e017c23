package io.sandstore.client.internal.merge;

import java.util.Arrays;
import java.util.stream.IntStream;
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
    boolean[] removed = new boolean[a.length];
    boolean[] added = new boolean[b.length];
    for (Edit edit :
        new HistogramDiff().diffNonCommon(new ById(), new Padded(a, -1), new Padded(b, -2))) {
      mark(removed, edit.getBeginA(), edit.getEndA());
      mark(added, edit.getBeginB(), edit.getEndB());
    }
    int[] gapsA = gaps(removed);
    int[] gapsB = gaps(added);
    placeHunks(a, gapsA, gapsB);
    placeHunks(b, gapsB, gapsA);
    EditList edits = new EditList();
    int lineA = 0;
    int lineB = 0;
    for (int gap = 0; gap < gapsA.length; gap++) {
      if (gapsA[gap] + gapsB[gap] > 0) {
        edits.add(new Edit(lineA, lineA + gapsA[gap], lineB, lineB + gapsB[gap]));
      }
      lineA += gapsA[gap] + 1;
      lineB += gapsB[gap] + 1;
    }
    return edits;
  }

  /** Marks the lines in a range of the {@link Padded} text. */
  private static void mark(boolean[] changed, int begin, int end) {
    Arrays.fill(
        changed,
        Math.clamp(begin - 1L, 0, changed.length),
        Math.clamp(end - 1L, 0, changed.length),
        true);
  }

  /** Returns the number of changed lines before each common line, and after the last. */
  private static int[] gaps(boolean[] changed) {
    int[] gaps = new int[changed.length + 1];
    int gap = 0;
    for (boolean isChanged : changed) {
      if (isChanged) {
        gaps[gap]++;
      } else {
        gap++;
      }
    }
    return Arrays.copyOf(gaps, gap + 1);
  }

  @Override
  public <S extends Sequence> EditList diffNonCommon(SequenceComparator<? super S> cmp, S a, S b) {
    return diff(cmp, a, b);
  }

  /**
   * Among repeated lines a hunk fits several gaps. Each hunk absorbs those that it can reach, and
   * then takes the last gap in which the other text has a hunk too, or else the last.
   */
  private void placeHunks(int[] text, int[] gaps, int[] otherGaps) {
    int line = 0;
    for (int gap = 0; gap < gaps.length; gap++) {
      if (gaps[gap] == 0) {
        line++;
        continue;
      }
      int first = gap;
      int length = 0;
      while (length != gaps[gap]) {
        length = gaps[gap];
        for (; gap > 0 && text[line - 1] == text[line + gaps[gap] - 1]; gap--) {
          line -= gaps[gap - 1] + 1;
          pour(gaps, gap, gap - 1);
        }
        first = gap;
        for (; gap + 1 < gaps.length && text[line] == text[line + gaps[gap]]; gap++) {
          line++;
          pour(gaps, gap, gap + 1);
        }
        limit.spend(gap - first);
      }
      int chosen =
          IntStream.rangeClosed(first, gap).filter(each -> otherGaps[each] > 0).max().orElse(gap);
      pour(gaps, gap, chosen);
      line += chosen - gap + length + 1;
      gap = chosen;
    }
  }

  private static void pour(int[] gaps, int from, int to) {
    int lines = gaps[from];
    gaps[from] = 0;
    gaps[to] += lines;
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

  private final class ById extends SequenceComparator<Padded> {
    @Override
    public boolean equals(Padded a, int ai, Padded b, int bi) {
      limit.spend(1);
      return a.ids[ai] == b.ids[bi];
    }

    @Override
    public int hash(Padded text, int line) {
      return text.ids[line];
    }
  }
}
