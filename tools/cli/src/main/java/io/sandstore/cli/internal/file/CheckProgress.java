package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.output.EscapingPrintStream;
import io.sandstore.trees.check.CheckReport;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Locale;
import java.util.function.LongSupplier;

/**
 * Shows the progress of {@code fsck}. Redraws one line on a terminal; elsewhere it prints a line
 * per phase, and every 10 s. Within a phase it shows the highest values so far, because a node can
 * restart its scan and the total can grow.
 */
final class CheckProgress implements CheckReport.Progress {
  private final PrintStream out;
  private final boolean terminal;
  private final LongSupplier nanos;
  private String shown = "";
  private long nextNanos;
  private long highestDone;
  private long highestPercent;

  CheckProgress(PrintStream out, boolean terminal, LongSupplier nanos) {
    this.out = out;
    this.terminal = terminal;
    this.nanos = nanos;
  }

  @Override
  public void reached(String phase, long done, long total) {
    boolean samePhase = phase.equals(shown);
    long percent = total == 0 ? 0 : Math.min(100, 100 * done / total);
    highestDone = samePhase ? Math.max(highestDone, done) : done;
    highestPercent = samePhase ? Math.max(highestPercent, percent) : percent;
    if (samePhase && nanos.getAsLong() - nextNanos < 0) {
      return;
    }
    shown = phase;
    nextNanos = nanos.getAsLong() + Duration.ofMillis(terminal ? 200 : 10_000).toNanos();
    String line =
        String.format(
            Locale.ROOT,
            "checking %s: %d %s%s",
            phase,
            highestDone,
            phase.equals("metadata") ? "rows" : "extents",
            total == 0 ? "" : ", " + highestPercent + " %");
    if (terminal) {
      EscapingPrintStream.printExactly(out, "\r\033[K" + line);
    } else {
      out.println(line);
    }
  }

  void clear() {
    if (terminal && !shown.isEmpty()) {
      EscapingPrintStream.printExactly(out, "\r\033[K");
    }
  }
}
