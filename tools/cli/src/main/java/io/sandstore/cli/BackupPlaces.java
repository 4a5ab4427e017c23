package io.sandstore.cli;

import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Progress;
import io.sandstore.s3.BackupBucket;
import io.sandstore.text.Escapes;
import java.io.OutputStream;
import java.io.PrintStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Options and output that the backup, restore and import commands share. */
abstract class BackupPlaces extends FileCommand {

  private static final int PARALLEL_MAX = 256;
  private static final String S3 = "s3://";

  @Option(
      names = "--parallel",
      paramLabel = "FILES",
      description = "files to copy concurrently, 1 to 256 (default: ${DEFAULT-VALUE})")
  int parallel = 16;

  @Option(
      names = {"-q", "--quiet"},
      description = "do not show a progress bar")
  boolean quiet;

  @Option(names = "--json", description = "print the summary as JSON")
  boolean json;

  void checkParallel() {
    if (parallel < 1 || parallel > PARALLEL_MAX) {
      throw new IllegalArgumentException(
          "--parallel must be from 1 to " + PARALLEL_MAX + ", not " + parallel);
    }
  }

  BackupPlace place(String text) {
    checkParallel();
    if (text.isEmpty()) {
      throw new IllegalArgumentException(
          "PLACE is empty: give a local directory or s3://BUCKET/PREFIX");
    }
    return text.startsWith(S3)
        ? BackupBucket.of(System.getenv(), text.substring(S3.length()))
        : new BackupDirectory(Location.local(text));
  }

  static void warn(String message) {
    fail("warning: " + message);
  }

  /** Reports a problem of one file on standard error. */
  static void fail(String message) {
    System.err.println("sandstore: " + Escapes.value(message));
  }

  static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  /** A progress bar, drawn once it is known how much there is to do. */
  final class Bar implements Progress, AutoCloseable {
    private final String title;
    private volatile @Nullable ProgressBar bar;

    Bar(String title) {
      this.title = title;
    }

    @Override
    public void begins(long bytes, long files) {
      PrintStream out = quiet ? new PrintStream(OutputStream.nullOutputStream()) : System.err;
      bar = new ProgressBar(out, title, bytes, files);
    }

    @Override
    public void bytes(long more) {
      if (bar != null) {
        bar.addBytes(more);
      }
    }

    @Override
    public void file() {
      if (bar != null) {
        bar.addFile();
      }
    }

    @Override
    public void close() {
      if (bar != null) {
        bar.close();
      }
    }
  }
}
