package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Patterns;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Escapes;
import io.sandstore.text.Units;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Parts of files. */
public final class ReadCommands {

  private static final int PIECE_BYTES = 64 << 10;
  private static final long STANDARD_LINES = 10;

  private ReadCommands() {}

  /** What both have. */
  abstract static class Part extends FileCommand {
    @Parameters(arity = "1..*", paramLabel = "PATH", description = "paths or patterns")
    List<String> paths = List.of();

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

    /** Set by {@link #check}; the one that does not apply is -1. */
    long lines = -1;

    long bytes = -1;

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

    static void title(List<String> all, String path) {
      if (all.size() > 1) {
        System.out.printf("==> %s <==%n", Escapes.value(path));
      }
    }
  }

  public static final class Head extends Part {
    @Override
    protected void run(SandstoreClient client) throws IOException {
      check();
      List<String> all = Patterns.expand(client, paths);
      for (String path : all) {
        title(all, path);
        try (SandFile file = ClusterFiles.openToRead(client, path)) {
          show(file);
        }
      }
    }

    private void show(SandFile file) throws IOException {
      byte[] piece = new byte[PIECE_BYTES];
      long linesLeft = lines;
      long bytesLeft = bytes;
      while (lines >= 0 ? linesLeft > 0 : bytesLeft > 0) {
        int most = lines >= 0 ? piece.length : (int) Math.min(piece.length, bytesLeft);
        int count = file.read(ByteBuffer.wrap(piece, 0, most));
        if (count < 0) {
          return;
        }
        int end = 0;
        if (lines < 0) {
          end = count;
          bytesLeft -= count;
        }
        while (lines >= 0 && end < count && linesLeft > 0) {
          if (piece[end++] == '\n') {
            linesLeft--;
          }
        }
        System.out.write(piece, 0, end);
        if (System.out.checkError()) {
          return;
        }
      }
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
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      check();
      List<String> all = Patterns.expand(client, paths);
      if (follow && (all.size() != 1 || intervalMs < 1)) {
        throw new IllegalArgumentException(
            "-f needs exactly one file and an --interval of at least 1 ms");
      }
      for (String path : all) {
        title(all, path);
        try (SandFile file = ClusterFiles.openToRead(client, path)) {
          FileStat stat = file.stat();
          inode = stat.inode();
          shown = begin(file, stat.size());
          show(file);
        }
      }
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
          show(file);
        }
      }
    }

    private void show(SandFile file) throws IOException {
      byte[] piece = new byte[PIECE_BYTES];
      int count;
      while ((count = file.read(ByteBuffer.wrap(piece), shown)) >= 0 && !System.out.checkError()) {
        System.out.write(piece, 0, count);
        shown += count;
      }
      System.out.flush();
    }

    /** Where what is to be shown begins. */
    private long begin(SandFile file, long size) throws IOException {
      if (lines < 0) {
        return Math.max(0, size - bytes);
      }
      if (lines == 0) {
        return size;
      }
      byte[] piece = new byte[PIECE_BYTES];
      long ends = 0;
      for (long end = size; end > 0; ) {
        int length = (int) Math.min(piece.length, end);
        long begin = end - length;
        int count = ClusterFiles.fill(file::read, ByteBuffer.wrap(piece, 0, length), begin);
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
