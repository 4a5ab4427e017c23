package io.sandstore.cli.internal.output;

import io.sandstore.backup.Progress;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A line that says how far a copy is. On a terminal it is drawn over again; elsewhere one line is
 * printed at every tenth, so that logs stay readable. Nothing is drawn before the totals are known.
 * Thread-safe.
 */
public final class ProgressBar implements Progress, AutoCloseable {

  private static final int WIDTH = 30;
  private static final long REDRAW_NANOS = 100_000_000;

  private final PrintStream out;
  private final boolean terminal;
  private final String title;
  private volatile long totalBytes;
  private volatile long totalFiles = -1; // until begins
  private volatile long begin;
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicLong files = new AtomicLong();
  private final AtomicLong drawnAt = new AtomicLong();
  private final AtomicLong tenth = new AtomicLong();

  public ProgressBar(PrintStream out, String title) {
    this.out = out;
    java.io.Console console = System.console();
    this.terminal = console != null && console.isTerminal();
    this.title = title;
  }

  public static ProgressBar hidden() {
    return new ProgressBar(new PrintStream(OutputStream.nullOutputStream()), "");
  }

  public ProgressBar of(long totalBytes, long totalFiles) {
    begins(totalBytes, totalFiles);
    return this;
  }

  @Override
  public void begins(long totalBytes, long totalFiles) {
    begin = System.nanoTime();
    this.totalBytes = totalBytes;
    this.totalFiles = totalFiles;
  }

  @Override
  public synchronized void grows(long moreBytes, long moreFiles) {
    totalBytes += moreBytes;
    totalFiles += moreFiles;
  }

  @Override
  public void bytes(long count) {
    bytes.addAndGet(count);
    draw(false);
  }

  @Override
  public void file() {
    files.incrementAndGet();
    draw(false);
  }

  public double share() {
    if (totalBytes == 0) {
      return totalFiles == 0 ? 1 : Math.min(1, (double) files.get() / totalFiles);
    }
    return Math.min(1, (double) bytes.get() / totalBytes);
  }

  public double seconds() {
    return (System.nanoTime() - begin) / 1e9;
  }

  private void draw(boolean last) {
    long now = System.nanoTime();
    long before = drawnAt.get();
    if (terminal) {
      if ((last || now - before > REDRAW_NANOS) && drawnAt.compareAndSet(before, now)) {
        EscapingPrintStream.printExactly(out, "\r" + line() + (last ? "\n" : ""));
        out.flush();
      }
    } else {
      // The last tenth is reached when all files are done, not when their last byte was sent.
      long reached = last ? 10 : Math.min(9, (long) (share() * 10));
      long printed = tenth.get();
      if (reached > printed && tenth.compareAndSet(printed, reached)) {
        out.println(line());
      }
    }
  }

  private String line() {
    int filled = (int) (share() * WIDTH);
    double rate = bytes.get() / 1e6 / Math.max(0.001, seconds());
    return String.format(
        Locale.ROOT,
        "%-10s [%s%s] %3.0f %%  %s  %d/%d files  %.0f MB/s",
        title,
        "#".repeat(filled),
        ".".repeat(WIDTH - filled),
        share() * 100,
        Text.bytes(bytes.get()),
        files.get(),
        totalFiles,
        rate);
  }

  @Override
  public void close() {
    if (totalFiles >= 0) {
      draw(true);
    }
  }
}
