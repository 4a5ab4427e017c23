package io.sandstore.cli;

import picocli.CommandLine;

/** Gives the tests of the subpackages the parser that {@link Main} uses. */
public final class CommandLines {

  private CommandLines() {}

  /** Returns a parser for these arguments, or for all commands if there are none. */
  public static CommandLine of(String... args) {
    return args.length == 0 ? Main.commandLine() : Main.commandLine(args);
  }
}
