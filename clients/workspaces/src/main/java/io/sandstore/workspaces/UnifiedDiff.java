package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.text.Escapes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import org.eclipse.jgit.diff.DiffFormatter;
import org.eclipse.jgit.diff.Edit;
import org.eclipse.jgit.diff.EditList;
import org.eclipse.jgit.diff.MyersDiff;
import org.eclipse.jgit.diff.RawText;
import org.eclipse.jgit.diff.RawTextComparator;
import org.eclipse.jgit.diff.SequenceComparator;
import org.jspecify.annotations.Nullable;

/** Formats the difference of two texts as {@code patch} and {@code git apply} read it. */
public final class UnifiedDiff {
  /** If the numbers of lines differ by more, all lines are replaced without a search. */
  static final int EDITS_MAX = 4000;

  /** The search is quadratic in the added and removed lines. Beyond this, all are replaced. */
  private static final int COMPARISONS_MAX = 50_000_000;

  private UnifiedDiff() {}

  /**
   * Returns nothing for equal texts, which may have any encoding. An empty name stands for a file
   * that does not exist.
   */
  public static byte[] of(
      Optional<String> oldName, byte[] oldText, Optional<String> newName, byte[] newText) {
    if (Arrays.equals(oldText, newText)) {
      return new byte[0];
    }
    RawText before = new RawText(oldText);
    RawText after = new RawText(newText);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(("--- " + header(oldName) + "\n+++ " + header(newName) + "\n").getBytes(UTF_8));
    try (DiffFormatter hunks = new Hunks(out)) {
      hunks.format(edits(before, after), before, after);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return out.toByteArray();
  }

  private static EditList edits(RawText before, RawText after) {
    EditList whole = EditList.singleton(new Edit(0, before.size(), 0, after.size()));
    try {
      return Math.abs(before.size() - after.size()) > EDITS_MAX
          ? whole
          : MyersDiff.INSTANCE.diff(new BoundedComparator(), before, after);
    } catch (CancellationException tooDifferent) {
      return whole;
    }
  }

  /** Compares lines with their ends, and cancels the search after {@link #COMPARISONS_MAX}. */
  private static final class BoundedComparator extends SequenceComparator<RawText> {
    private int comparisons;

    @Override
    public boolean equals(RawText a, int lineOfA, RawText b, int lineOfB) {
      if (++comparisons > COMPARISONS_MAX) {
        throw new CancellationException();
      }
      return RawTextComparator.DEFAULT.equals(a, lineOfA, b, lineOfB);
    }

    /** Constant, because JGit does not call {@link #equals} for lines whose hashes differ. */
    @Override
    public int hash(RawText text, int line) {
      return 0;
    }
  }

  /** Gives every range its length, which JGit omits if it is 1. */
  private static final class Hunks extends DiffFormatter {
    Hunks(OutputStream out) {
      super(out);
    }

    @Override
    protected void writeHunkHeader(
        int oldStart, int oldEnd, int newStart, int newEnd, @Nullable String function)
        throws IOException {
      String header = "@@ -" + range(oldStart, oldEnd) + " +" + range(newStart, newEnd) + " @@\n";
      getOutputStream().write(header.getBytes(UTF_8));
    }

    private static String range(int start, int end) {
      return (start == end ? start : start + 1) + "," + (end - start);
    }
  }

  /** Quotes an unusual name as C and git do, so that it cannot pass for lines of the patch. */
  private static String header(Optional<String> file) {
    String name = file.orElse("/dev/null");
    if (Escapes.value(name).equals(name) && !name.matches(".*[ \"\\\\].*")) {
      return name;
    }
    StringBuilder quoted = new StringBuilder("\"");
    for (byte each : name.getBytes(UTF_8)) {
      boolean plain = each >= ' ' && each <= '~' && each != '"' && each != '\\';
      quoted.append(plain ? Character.toString(each) : "\\%03o".formatted(each & 0xff));
    }
    return quoted.append('"').toString();
  }
}
