package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.ProgressBar;
import picocli.CommandLine.Option;

/** The options and the progress bar of every command that copies many files. */
abstract class TransferCommand extends FileCommand {

  @Option(
      names = "--parallel",
      paramLabel = "FILES",
      description = "files to copy concurrently, 1 to 256 (default: ${DEFAULT-VALUE})")
  int parallel = 8;

  @Option(
      names = {"-q", "--quiet"},
      description = "do not show a progress bar")
  boolean quiet;

  void checkParallel() {
    Quantity.inRange("--parallel", parallel, 1, 256);
  }

  ProgressBar bar(String title) {
    return quiet ? ProgressBar.hidden() : new ProgressBar(System.err, title);
  }
}
