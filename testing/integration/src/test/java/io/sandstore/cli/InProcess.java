package io.sandstore.cli;

import io.sandstore.cli.internal.output.ExitCode;
import picocli.CommandLine;

/** Gives tests in other packages the command line, to run inside the test process. */
public final class InProcess {

  /** The exit code for invalid usage. */
  public static final int USAGE = ExitCode.USAGE.number();

  private InProcess() {}

  public static CommandLine commandLine(String[] words) {
    return Main.commandLine(words);
  }
}
