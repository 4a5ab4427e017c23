package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.text.Escapes;
import io.sandstore.text.Units;
import io.sandstore.trees.ClusterFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Parts of files. */
public final class ReadCommands {

  private static final int PIECE_BYTES = 64 << 10;
  private static final long STANDARD_LINES = 10;
  static final long ALL = Long.MAX_VALUE;

  private ReadCommands() {}

  /**
   * Prints a file from its position until its end, either limit, or an error of standard output.
   */
  static void print(SandFile file, byte[] buffer, long bytesMax, long linesMax) throws IOException {
    long bytes = 0;
    long lines = 0;
    while (bytes < bytesMax && lines < linesMax && !System.out.checkError()) {
      int count =
          file.read(ByteBuffer.wrap(buffer, 0, (int) Math.min(buffer.length, bytesMax - bytes)));
      if (count < 0) {
        return;
      }
      int end = linesMax == ALL ? count : 0;
      while (end < count && lines < linesMax) {
        if (buffer[end++] == '\n') {
          lines++;
        }
      }
      System.out.write(buffer, 0, end);
      bytes += end;
    }
  }

  /** What both have. */
  abstract static class Part extends FileCommand.OnPaths {
    @Option(
        names = {"-n", "--lines"},
        paramLabel = "LINES",
        description = "number of lines (default: 10)")
    @Nullable String linesOption;

    @Option(
        names = {"-c", "--bytes"},
        paramLabel = "BYTES",
        description = "number of bytes, instead of lines")
    @Nullable String bytesOption;

    /** Set by {@link #check}; the one that does not apply is {@link #ALL}. */
    long lines = ALL;

    long bytes = ALL;
    final byte[] piece = new byte[PIECE_BYTES];

    void check() {
      if (linesOption != null && bytesOption != null) {
        throw new IllegalArgumentException("-n and -c cannot be combined");
      }
      if (bytesOption != null) {
        bytes = count(Units.BYTES, "-c", bytesOption);
      } else {
        lines = linesOption == null ? STANDARD_LINES : count(Units.COUNT, "-n", linesOption);
      }
    }

    long count(Units units, String option, String text) {
      return units.parse(option, text, 0, Long.MAX_VALUE);
    }

    abstract void show(SandFile file) throws IOException;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      check();
      showAll(client, toRead(client).expand(paths));
    }

    void showAll(SandstoreClient client, List<String> all)
        throws IOException, InterruptedException {
      forEach(
          all,
          path -> {
            try (SandFile file = ClusterFiles.openToRead(client, path)) {
              if (all.size() > 1 || paths.size() > 1) {
                System.out.printf("==> %s <==%n", Escapes.value(path));
              }
              show(file);
            }
          });
    }
  }

  public static final class Head extends Part {
    @Override
    void show(SandFile file) throws IOException {
      print(file, piece, bytes, lines);
    }
  }

  @Command(
      description =
          "With -f, poll the file and print appended data until interrupted. If the file "
              + "is truncated or replaced, start again from its beginning; if it is removed, "
              + "wait for it to reappear.")
  public static final class Tail extends Part {
    @Option(
        names = {"-f", "--follow"},
        description = "print data as it is appended; one file only")
    boolean follow;

    @Option(
        names = "--interval",
        converter = Quantity.Milliseconds.class,
        paramLabel = "MS",
        description = "with -f, milliseconds between polls (default: ${DEFAULT-VALUE})")
    int intervalMs = 1000;

    private long inode;
    private long shown;

    @Override
    long count(Units units, String option, String text) {
      if (text.strip().startsWith("+")) { // tail(1) would count from the start
        throw new IllegalArgumentException(
            "%s %s is not supported: give a count from the end of the file"
                .formatted(option, text));
      }
      return super.count(units, option, text);
    }

    @Override
    void showAll(SandstoreClient client, List<String> all)
        throws IOException, InterruptedException {
      if (follow) {
        failures.requireNone();
      }
      if (follow && (all.size() != 1 || intervalMs < 1)) {
        throw new IllegalArgumentException(
            "-f needs exactly one file and an --interval of at least 1 ms");
      }
      super.showAll(client, all);
      while (follow && !System.out.checkError()) {
        Thread.sleep(Duration.ofMillis(intervalMs));
        more(client, all.getFirst());
      }
    }

    private void more(SandstoreClient client, String path) throws IOException {
      FileStat stat = ClusterFiles.find(client, path, true).orElse(null);
      if (stat == null) {
        return; // It may reappear.
      }
      if (stat.inode() != inode || stat.size() < shown) {
        inode = stat.inode();
        shown = 0;
      }
      if (stat.size() > shown) {
        try (SandFile file = ClusterFiles.openToRead(client, path)) {
          printFrom(file, shown);
        }
      }
    }

    @Override
    void show(SandFile file) throws IOException {
      FileStat stat = file.stat();
      inode = stat.inode();
      printFrom(file, begin(file, stat.size()));
    }

    private void printFrom(SandFile file, long offset) throws IOException {
      file.seek(offset);
      print(file, piece, ALL, ALL);
      shown = file.position();
    }

    /** Where what is to be shown begins. */
    private long begin(SandFile file, long size) throws IOException {
      if (lines == ALL) {
        return Math.max(0, size - bytes);
      }
      if (lines == 0) {
        return size;
      }
      long ends = 0;
      for (long end = size; end > 0; ) {
        int length = (int) Math.min(piece.length, end);
        long begin = end - length;
        int count = FileBytes.fill(file::read, ByteBuffer.wrap(piece, 0, length), begin);
        for (int i = count - 1; i >= 0; i--) {
          // The end of the last line ends nothing that is shown.
          if (piece[i] == '\n' && begin + i < size - 1 && ++ends == lines) {
            return begin + i + 1;
          }
        }
        end = begin;
      }
      return 0;
    }
  }
}
