package io.sandstore.cli.internal.output;

import io.sandstore.text.Escapes;
import java.io.PrintStream;

/** Collects the lines of a long listing, to write them with few system calls. Not thread-safe. */
public final class LineBuffer implements AutoCloseable {
  private static final int CHARS_MAX = 32 << 10;
  private static final long DELAY_NANOS = 100_000_000;

  private final PrintStream out;
  private final StringBuilder lines = new StringBuilder();
  private long flushedNanos = System.nanoTime();
  private boolean failed;

  public LineBuffer(PrintStream out) {
    this.out = out;
  }

  /** Adds a line, with all its control characters escaped. */
  public void println(String line) {
    lines.append(Escapes.value(line)).append('\n');
  }

  /** Adds unescaped text and a NUL. */
  public void print0(String text) {
    lines.append(text).append('\0');
  }

  /**
   * Writes the lines if they fill the buffer or have waited for 100 ms. Call it for every entry,
   * printed or not.
   *
   * @return false once the output has failed, as a closed pipe does
   */
  public boolean flushIfDue() {
    if (lines.length() >= CHARS_MAX
        || (!lines.isEmpty() && System.nanoTime() - flushedNanos > DELAY_NANOS)) {
      flush();
    }
    return !failed;
  }

  private void flush() {
    EscapingPrintStream.printExactly(out, lines.toString());
    lines.setLength(0);
    failed = out.checkError();
    flushedNanos = System.nanoTime();
  }

  /** Writes the remaining lines, and leaves the stream open. */
  @Override
  public void close() {
    flush();
  }
}
