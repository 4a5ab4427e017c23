package io.sandstore.cli.internal.output;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Standard output that remembers why it failed, which a {@link PrintStream} does not tell. */
public final class StandardOutput extends FilterOutputStream {

  private static final int TYPE_MASK = 0170000;
  private static final int CHARACTER_DEVICE = 0020000;

  private volatile @Nullable IOException failure;

  private StandardOutput(OutputStream out) {
    super(out);
  }

  /** Replaces {@link System#out}, and makes both standard streams escape control characters. */
  public static StandardOutput install() {
    StandardOutput output = new StandardOutput(new FileOutputStream(FileDescriptor.out));
    System.setOut(new EscapingPrintStream(output, System.out.charset()));
    System.setErr(new EscapingPrintStream(System.err, System.err.charset()));
    return output;
  }

  /**
   * Returns false only if the output is known to go to a file, pipe or socket. {@link
   * System#console} cannot tell this, because it also depends on standard input.
   */
  public static boolean mayBeTerminal() {
    try {
      int mode = (Integer) Files.getAttribute(Path.of("/dev/stdout"), "unix:mode");
      return (mode & TYPE_MASK) == CHARACTER_DEVICE;
    } catch (IOException | UnsupportedOperationException unknown) {
      return true;
    }
  }

  /** The first failure so far, with all that was printed sent on its way. */
  public Optional<IOException> failure() {
    System.out.flush();
    return Optional.ofNullable(failure);
  }

  @Override
  public void write(int one) throws IOException {
    write(new byte[] {(byte) one}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    try {
      out.write(bytes, offset, length);
    } catch (IOException e) {
      if (failure == null) {
        failure = e;
      }
      throw e;
    }
  }
}
