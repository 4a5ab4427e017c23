package io.sandstore.cli.internal.output;

import io.sandstore.backup.Progress;
import io.sandstore.text.internal.Text;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Shows the progress of a copy, and never a lower value than before. Redraws one line on a
 * terminal; elsewhere it prints a line per tenth, so that logs stay readable. Shows nothing before
 * {@link #begins}. Thread-safe.
 */
public final class ProgressBar implements Progress, AutoCloseable {

  private static final int WIDTH = 30;
  private static final long REDRAW_NANOS = 100_000_000;

  /** The interval between lines in a log, while the totals are provisional. */
  private static final long LOG_NANOS = 10_000_000_000L;

  private final PrintStream out;
  private final boolean terminal;
  private final String title;
  private final AtomicLong totalBytes = new AtomicLong();
  private final AtomicLong totalFiles = new AtomicLong();
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicLong files = new AtomicLong();
  private volatile boolean started;
  private volatile boolean provisional;
  private volatile long begin;

  /** Held from reading the counters until their line is printed. Guards the fields below. */
  private final ReentrantLock drawing = new ReentrantLock();

  private long drawnAfterNanos;
  private int drawnTenths;
  private double highestShare;

  public ProgressBar(PrintStream out, String title) {
    this.out = out;
    this.terminal = Output.isTerminal();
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
  public void provisional(boolean provisional) {
    this.provisional = provisional;
  }

  @Override
  public void begins(long totalBytes, long totalFiles) {
    begin = System.nanoTime();
    this.totalBytes.set(totalBytes);
    this.totalFiles.set(totalFiles);
    started = true;
  }

  @Override
  public void grows(long moreBytes, long moreFiles) {
    totalBytes.addAndGet(moreBytes);
    totalFiles.addAndGet(moreFiles);
  }

  @Override
  public void bytes(long count) {
    bytes.addAndGet(count);
    update();
  }

  @Override
  public void file() {
    files.incrementAndGet();
    update();
  }

  /** Returns the completed fraction, from 0 to 1. */
  public double share() {
    if (totalBytes.get() == 0) {
      return totalFiles.get() == 0 ? 1 : Math.min(1, (double) files.get() / totalFiles.get());
    }
    return Math.min(1, (double) bytes.get() / totalBytes.get());
  }

  public double seconds() {
    return (System.nanoTime() - begin) / 1e9;
  }

  /** Skips the update if another thread is drawing, so that a slow terminal delays only one. */
  private void update() {
    if (!started || !drawing.tryLock()) {
      return;
    }
    try {
      advance();
      long elapsed = System.nanoTime() - begin;
      // The last tenth is reached when all files are done, not when their last byte was sent.
      int tenths = Math.min(9, (int) (highestShare * 10));
      boolean due =
          (terminal || provisional)
              ? elapsed - drawnAfterNanos > (terminal ? REDRAW_NANOS : LOG_NANOS)
              : tenths > drawnTenths;
      if (due) {
        drawnAfterNanos = elapsed;
        drawnTenths = tenths;
        draw("");
      }
    } finally {
      drawing.unlock();
    }
  }

  private void draw(String endOnTerminal) {
    if (terminal) {
      EscapingPrintStream.printExactly(out, "\r" + line() + "\033[K" + endOnTerminal);
      out.flush();
    } else {
      out.println(line());
    }
  }

  private String line() {
    double rate = bytes.get() / 1e6 / Math.max(0.001, seconds());
    return String.format(
        Locale.ROOT,
        "%-10s %s  %d/%d files  %.0f MB/s",
        title,
        amount(),
        files.get(),
        totalFiles.get(),
        rate);
  }

  private String amount() {
    String done = Text.bytes(bytes.get());
    if (provisional && terminal) {
      return done + " of " + Text.bytes(totalBytes.get()) + " found";
    }
    int filled = (int) (highestShare * WIDTH);
    String bar = "#".repeat(filled) + ".".repeat(WIDTH - filled);
    return String.format(Locale.ROOT, "[%s] %3d %%  %s", bar, (int) (highestShare * 100), done);
  }

  /** The share of provisional totals is too high, so the percentage waits for the final ones. */
  private void advance() {
    if (!provisional) {
      highestShare = Math.max(highestShare, share());
    }
  }

  /** Prints the final line. */
  @Override
  public void close() {
    drawing.lock();
    try {
      if (started) {
        started = false;
        advance();
        draw("\n");
      }
    } finally {
      drawing.unlock();
    }
  }
}
