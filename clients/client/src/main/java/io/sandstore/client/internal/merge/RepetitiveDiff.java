package io.sandstore.client.internal.merge;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/**
 * Compares two texts whose common lines are all too frequent for a histogram diff, with Myers'
 * algorithm in linear space. Such texts have many equally short diffs. This class chooses the one
 * that git does, which JGit's implementation does not, up to 65,000 lines in both together.
 */
final class RepetitiveDiff {
  private static final int FREQUENT_MAX = 1024;
  private static final int NEIGHBORS_MAX = 100;

  /** After this many edits from each end, the search settles for a longer diff. */
  private static final int EDITS_MAX = 256;

  /** How often the other text has a line. */
  private enum Frequency {
    NEVER,
    RARE,
    FREQUENT
  }

  /** The lines of one text that take part in the search, and their positions in that text. */
  private record Side(IntConsumer changed, List<Integer> positions) {
    void mark(int begin, int end) {
      positions.subList(begin, end).forEach(changed::accept);
    }
  }

  private record Point(int x, int y) {}

  private final Side before;
  private final Side after;
  private final int[] a;
  private final int[] b;
  private final WorkLimit limit;

  /** The furthest x that each search has reached, by diagonal x - y plus {@link #origin}. */
  private final int[] forward;

  private final int[] backward;
  private final int origin;

  /** Reports the index of each removed and each added line. */
  static void diff(int[] a, int[] b, IntConsumer removed, IntConsumer added, WorkLimit limit) {
    RepetitiveDiff diff = new RepetitiveDiff(a, b, removed, added, limit);
    diff.compare(0, diff.a.length, 0, diff.b.length);
  }

  private RepetitiveDiff(int[] a, int[] b, IntConsumer removed, IntConsumer added, WorkLimit limit) {
    int shorter = Math.min(a.length, b.length);
    int head = 0;
    while (head < shorter && a[head] == b[head]) {
      head++;
    }
    int tail = 0;
    while (head + tail < shorter && a[a.length - 1 - tail] == b[b.length - 1 - tail]) {
      tail++;
    }
    this.before = select(a, b, head, a.length - tail, removed);
    this.after = select(b, a, head, b.length - tail, added);
    this.a = before.positions.stream().mapToInt(line -> a[line]).toArray();
    this.b = after.positions.stream().mapToInt(line -> b[line]).toArray();
    this.limit = limit;
    this.origin = this.b.length + 1;
    this.forward = new int[this.a.length + this.b.length + 3];
    this.backward = new int[forward.length];
  }

  /** Reports the lines without a match as changed, and frequent ones among many of those. */
  private static Side select(int[] text, int[] other, int begin, int end, IntConsumer changed) {
    Map<Integer, Integer> counts = new HashMap<>();
    Arrays.stream(other).forEach(id -> counts.merge(id, 1, Integer::sum));
    int roughSquareRoot = 1 << ((33 - Integer.numberOfLeadingZeros(text.length)) / 2);
    int frequent = Math.min(roughSquareRoot, FREQUENT_MAX);
    Frequency[] lines =
        IntStream.range(begin, end)
            .map(line -> counts.getOrDefault(text[line], 0))
            .mapToObj(n -> n == 0 ? Frequency.NEVER : n < frequent ? Frequency.RARE : Frequency.FREQUENT)
            .toArray(Frequency[]::new);
    Side side = new Side(changed, new ArrayList<>());
    for (int i = 0; i < lines.length; i++) {
      if (lines[i] == Frequency.NEVER || (lines[i] == Frequency.FREQUENT && isIsolated(lines, i))) {
        changed.accept(begin + i);
      } else {
        side.positions.add(begin + i);
      }
    }
    return side;
  }

  /** Returns true if, up to the next rare lines, over three quarters have no match. */
  private static boolean isIsolated(Frequency[] lines, int line) {
    int unmatched = 0;
    int frequent = 0;
    for (int step = -1; step <= 1; step += 2) {
      int unmatchedBefore = unmatched;
      for (int i = line;
          i >= 0 && i < lines.length && Math.abs(i - line) <= NEIGHBORS_MAX && lines[i] != Frequency.RARE;
          i += step) {
        if (lines[i] == Frequency.NEVER) {
          unmatched++;
        } else {
          frequent++;
        }
      }
      if (unmatched == unmatchedBefore) {
        return false;
      }
    }
    return unmatched > 3 * frequent;
  }

  private void compare(int left, int right, int top, int bottom) {
    while (left < right && top < bottom && a[left] == b[top]) {
      left++;
      top++;
    }
    while (left < right && top < bottom && a[right - 1] == b[bottom - 1]) {
      right--;
      bottom--;
    }
    if (left == right || top == bottom) {
      before.mark(left, right);
      after.mark(top, bottom);
      return;
    }
    Point middle = middle(left, right, top, bottom);
    compare(left, middle.x, top, middle.y);
    compare(middle.x, right, middle.y, bottom);
  }

  /** Searches from both corners, and returns where the searches meet or one has got furthest. */
  private Point middle(int left, int right, int top, int bottom) {
    int lowest = left - bottom;
    int highest = right - top;
    int start = left - top;
    int finish = right - bottom;
    clearAround(forward, start, Integer.MIN_VALUE);
    clearAround(backward, finish, Integer.MAX_VALUE);
    boolean odd = ((finish - start) & 1) != 0;
    forward[origin + start] = left;
    backward[origin + finish] = right;
    for (int edits = 1; edits <= EDITS_MAX; edits++) {
      for (int k = firstDiagonal(start + edits, highest); k >= Math.max(start - edits, lowest); k -= 2) {
        int from = Math.max(forward[origin + k - 1] + 1, forward[origin + k + 1]);
        int x = from;
        while (x < right && x - k < bottom && a[x] == b[x - k]) {
          x++;
        }
        limit.spend(1 + x - from);
        forward[origin + k] = x;
        if (odd && Math.abs(k - finish) < edits && backward[origin + k] <= x) {
          return new Point(x, x - k);
        }
      }
      for (int k = firstDiagonal(finish + edits, highest); k >= Math.max(finish - edits, lowest); k -= 2) {
        int from = Math.min(backward[origin + k - 1], backward[origin + k + 1] - 1);
        int x = from;
        while (x > left && x - k > top && a[x - 1] == b[x - k - 1]) {
          x--;
        }
        limit.spend(1 + from - x);
        backward[origin + k] = x;
        if (!odd && Math.abs(k - start) <= edits && x <= forward[origin + k]) {
          return new Point(x, x - k);
        }
      }
    }
    Point ahead = new Point(left, top);
    for (int k = firstDiagonal(start + EDITS_MAX, highest); k >= Math.max(start - EDITS_MAX, lowest); k -= 2) {
      int x = Math.min(forward[origin + k], Math.min(right, bottom + k));
      ahead = 2 * x - k > ahead.x + ahead.y ? new Point(x, x - k) : ahead;
    }
    Point behind = new Point(right, bottom);
    for (int k = firstDiagonal(finish + EDITS_MAX, highest); k >= Math.max(finish - EDITS_MAX, lowest); k -= 2) {
      int x = Math.max(backward[origin + k], Math.max(left, top + k));
      behind = 2 * x - k < behind.x + behind.y ? new Point(x, x - k) : behind;
    }
    return ahead.x + ahead.y - left - top > right + bottom - behind.x - behind.y ? ahead : behind;
  }

  private void clearAround(int[] reached, int diagonal, int unreached) {
    int center = origin + diagonal;
    Arrays.fill(reached, Math.max(0, center - EDITS_MAX - 1), Math.min(reached.length, center + EDITS_MAX + 2), unreached);
  }

  /** Returns the highest diagonal within both bounds that has the parity of the first. */
  private static int firstDiagonal(int reached, int highest) {
    return reached <= highest ? reached : highest - ((reached - highest) & 1);
  }
}
