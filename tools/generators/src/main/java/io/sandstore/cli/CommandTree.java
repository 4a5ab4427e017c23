package io.sandstore.cli;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** Reads the commands from picocli's model of the command line. */
final class CommandTree {

  private CommandTree() {}

  /** Returns {@code sandstore} itself, then each command followed by its subcommands. */
  static List<CommandSpec> all() {
    List<CommandSpec> all = new ArrayList<>();
    add(Main.commandLine(), all);
    return all;
  }

  private static void add(CommandLine line, List<CommandSpec> all) {
    all.add(line.getCommandSpec());
    new LinkedHashSet<>(line.getSubcommands().values()).forEach(command -> add(command, all));
  }
}
