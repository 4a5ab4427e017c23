package io.sandstore.cli.internal.output;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.difflib.DiffUtils;
import com.github.difflib.UnifiedDiffUtils;
import com.github.difflib.algorithm.DiffAlgorithmListener;
import com.github.difflib.patch.ChangeDelta;
import com.github.difflib.patch.Chunk;
import com.github.difflib.patch.Patch;
import io.sandstore.text.Escapes;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;

/** Formats the difference of two texts as {@code patch} and {@code git apply} read it. */
public final class UnifiedDiff {
  private static final int CONTEXT_LINES = 3;

  /** The search is quadratic in the added and removed lines. Beyond this, all are replaced. */
  static final int EDITS_MAX = 4000;

  /** Among repeated lines, each edit can also cost a pass over both texts. */
  private static final int COMPARISONS_MAX = 1_000_000_000;

  private UnifiedDiff() {}

  /**
   * Returns nothing for equal texts, which may have any encoding. An empty name stands for a file
   * that does not exist.
   */
  public static byte[] of(
      Optional<String> oldName, byte[] oldText, Optional<String> newName, byte[] newText) {
    List<String> before = lines(oldText);
    List<String> after = lines(newText);
    List<String> output =
        UnifiedDiffUtils.generateUnifiedDiff(
            header(oldName), header(newName), before, patch(before, after), CONTEXT_LINES);
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < output.size(); i++) {
      String line = output.get(i);
      if (i < 2 || line.startsWith("@@")) {
        // The library numbers an empty file from 1, and patch(1) from 0.
        text.append(i < 2 ? line : line.replaceAll("([-+])1,0 ", "$10,0 ")).append('\n');
      } else {
        text.append(line).append(line.endsWith("\n") ? "" : "\n\\ No newline at end of file\n");
      }
    }
    return text.toString().getBytes(ISO_8859_1);
  }

  /** Lines have one character per byte. They keep their ends, so a change of those differs. */
  private static List<String> lines(byte[] text) {
    return text.length == 0 ? List.of() : List.of(new String(text, ISO_8859_1).split("(?<=\n)"));
  }

  private static Patch<String> patch(List<String> before, List<String> after) {
    try {
      int lines = Math.max(1, before.size() + after.size());
      return DiffUtils.diff(
          before, after, new EditLimit(Math.min(EDITS_MAX, COMPARISONS_MAX / lines)));
    } catch (CancellationException tooDifferent) {
      Patch<String> whole = new Patch<>();
      whole.addDelta(new ChangeDelta<>(new Chunk<>(0, before), new Chunk<>(0, after)));
      return whole;
    }
  }

  private record EditLimit(int editsMax) implements DiffAlgorithmListener {
    @Override
    public void diffStart() {}

    @Override
    public void diffStep(int edits, int max) {
      if (edits > editsMax) {
        throw new CancellationException();
      }
    }

    @Override
    public void diffEnd() {}
  }

  /** Quotes an unusual name as C and git do, so that it cannot pass for lines of the patch. */
  private static String header(Optional<String> file) {
    String name = file.orElse("/dev/null");
    if (Escapes.value(name).equals(name) && !name.matches(".*[ \"\\\\].*")) {
      return new String(name.getBytes(UTF_8), ISO_8859_1);
    }
    StringBuilder quoted = new StringBuilder("\"");
    for (byte each : name.getBytes(UTF_8)) {
      boolean plain = each >= ' ' && each <= '~' && each != '"' && each != '\\';
      quoted.append(plain ? Character.toString(each) : "\\%03o".formatted(each & 0xff));
    }
    return quoted.append('"').toString();
  }
}
