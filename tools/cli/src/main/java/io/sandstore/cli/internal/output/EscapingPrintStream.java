package io.sandstore.cli.internal.output;

import io.sandstore.text.Escapes;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.Charset;
import org.jspecify.annotations.Nullable;

/**
 * Standard output and standard error of every command. The text methods ({@code print}, {@code
 * println}, {@code printf}) escape control characters; the {@code write} methods pass bytes
 * unchanged, for file contents.
 *
 * <p>A line feed or tab in a name cannot be told from layout here, so print names through {@link
 * Escapes#value}.
 */
public final class EscapingPrintStream extends PrintStream {

  public EscapingPrintStream(OutputStream out, Charset charset) {
    super(out, true, charset);
  }

  /** Prints text unchanged: NUL-separated names, or the command's own cursor movements. */
  public static void printExactly(PrintStream out, String text) {
    out.writeBytes(text.getBytes(out.charset()));
  }

  @Override
  public void print(@Nullable String text) {
    super.print(Escapes.text(String.valueOf(text)));
  }

  @Override
  public void print(@Nullable Object value) {
    print(String.valueOf(value));
  }

  @Override
  public void print(char character) {
    print(String.valueOf(character));
  }

  @Override
  public void print(char[] characters) {
    print(String.valueOf(characters));
  }

  /** Writes the line and its end in one system call. */
  @Override
  public void println(@Nullable String line) {
    print(line + "\n");
  }
}
