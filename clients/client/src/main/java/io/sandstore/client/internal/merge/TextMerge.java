package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.eclipse.jgit.diff.Edit;
import org.eclipse.jgit.diff.SequenceComparator;
import org.eclipse.jgit.merge.MergeAlgorithm;
import org.eclipse.jgit.merge.MergeChunk;
import org.eclipse.jgit.merge.MergeChunk.ConflictState;

/**
 * Merges three versions of a text by lines. The source's lines come first in a conflict, as they do
 * after {@code git merge} in the source.
 */
final class TextMerge {
  static final int LINES_MAX = 250_000;

  /** Git joins two conflicts that are at most this many lines apart. */
  private static final int JOINED_GAP_MAX = 3;

  private sealed interface Part {}

  private record Clean(Lines text, int begin, int end) implements Part {}

  /** The range A is in the source, and B in the workspace. */
  private record Conflicting(Edit ranges) implements Part {}

  private final Lines source;
  private final Lines workspace;
  private final LineDiff diff;
  private final String lineEnd;
  private final List<Part> parts = new ArrayList<>();

  /** The index of the last conflict if only common lines have followed it, or -1. */
  private int joinable = -1;

  /**
   * @throws WorkLimit.Exceeded if the comparison takes too many steps
   */
  TextMerge(byte[] baseBytes, byte[] sourceBytes, byte[] workspaceBytes, WorkLimit limit) {
    Map<String, Integer> dictionary = new HashMap<>();
    Lines base = new Lines(baseBytes, dictionary);
    this.source = new Lines(sourceBytes, dictionary);
    this.workspace = new Lines(workspaceBytes, dictionary);
    this.diff = new LineDiff(limit);
    List<Lines> texts = List.of(base, source, workspace);
    boolean crlf =
        base.size() > 0
            && base.hasLineFeed(0)
            && texts.stream().noneMatch(Lines::startsWithUnixLine);
    this.lineEnd = crlf ? "\r\n" : "\n";

    int sourceBegin = 0;
    int sourceEnd = 0;
    for (MergeChunk chunk :
        new MergeAlgorithm(diff).merge(new NeverEqual(), base, source, workspace)) {
      if (chunk.getConflictState() == ConflictState.NO_CONFLICT) {
        parts.add(new Clean(texts.get(chunk.getSequenceIndex()), chunk.getBegin(), chunk.getEnd()));
        if (chunk.getSequenceIndex() != 0) {
          joinable = -1;
        }
      } else if (chunk.getConflictState() == ConflictState.FIRST_CONFLICTING_RANGE) {
        sourceBegin = chunk.getBegin();
        sourceEnd = chunk.getEnd();
      } else if (chunk.getConflictState() == ConflictState.NEXT_CONFLICTING_RANGE) {
        addOverlap(new Edit(sourceBegin, sourceEnd, chunk.getBegin(), chunk.getEnd()));
      }
    }
  }

  /** Both sides have changed these lines. They conflict only where the results differ. */
  private void addOverlap(Edit overlap) {
    int a = overlap.getBeginA();
    int b = overlap.getBeginB();
    int done = a;
    for (Edit edit :
        diff.diff(source.ids(a, overlap.getEndA()), workspace.ids(b, overlap.getEndB()))) {
      parts.add(new Clean(source, done, a + edit.getBeginA()));
      done = a + edit.getEndA();
      addConflict(new Edit(a + edit.getBeginA(), done, b + edit.getBeginB(), b + edit.getEndB()));
    }
    parts.add(new Clean(source, done, overlap.getEndA()));
  }

  private void addConflict(Edit ranges) {
    Edit joined = ranges;
    if (joinable >= 0
        && parts.get(joinable) instanceof Conflicting(Edit last)
        && ranges.getBeginA() - last.getEndA() <= JOINED_GAP_MAX) {
      parts.subList(joinable, parts.size()).clear();
      joined = new Edit(last.getBeginA(), ranges.getEndA(), last.getBeginB(), ranges.getEndB());
    }
    joinable = parts.size();
    parts.add(new Conflicting(joined));
  }

  boolean hasConflicts() {
    return parts.stream().anyMatch(Conflicting.class::isInstance);
  }

  /**
   * Returns the merged text.
   *
   * @param markers surround the two versions of each conflict with git's markers
   */
  byte[] result(boolean markers) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (Part part : parts) {
      switch (part) {
        case Clean(Lines text, int begin, int end) -> text.write(begin, end, out);
        case Conflicting(Edit ranges) when markers -> {
          writeLine("<<<<<<< source", out);
          writeTerminated(source, ranges.getBeginA(), ranges.getEndA(), out);
          writeLine("=======", out);
          writeTerminated(workspace, ranges.getBeginB(), ranges.getEndB(), out);
          writeLine(">>>>>>> workspace", out);
        }
        case Conflicting(Edit ranges) -> {
          writeTerminated(source, ranges.getBeginA(), ranges.getEndA(), out);
          workspace.write(ranges.getBeginB(), ranges.getEndB(), out);
        }
      }
    }
    return out.toByteArray();
  }

  private void writeTerminated(Lines text, int begin, int end, ByteArrayOutputStream out) {
    text.write(begin, end, out);
    if (end > begin && !text.hasLineFeed(end - 1)) {
      writeLine("", out);
    }
  }

  private void writeLine(String line, ByteArrayOutputStream out) {
    out.writeBytes((line + lineEnd).getBytes(US_ASCII));
  }

  /** Keeps JGit from trimming an overlap, which {@link #addOverlap} does in git's way. */
  private static final class NeverEqual extends SequenceComparator<Lines> {
    @Override
    public boolean equals(Lines a, int ai, Lines b, int bi) {
      return false;
    }

    @Override
    public int hash(Lines text, int line) {
      return 0;
    }
  }
}
