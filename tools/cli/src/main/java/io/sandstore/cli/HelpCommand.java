package io.sandstore.cli;

import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** Prints the same text as {@code --help}. */
@Command(description = "Without a COMMAND, list all commands and the exit codes.")
final class HelpCommand implements Callable<Integer> {

  @Parameters(
      arity = "0..*",
      paramLabel = "COMMAND",
      description = "a command, and optionally one of its subcommands")
  List<String> names = List.of();

  @Spec CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() {
    CommandLine line =
        Main.commandLine(names.toArray(String[]::new)).setErr(spec.commandLine().getErr());
    for (String name : names) {
      CommandLine subcommand = line.getSubcommands().get(name);
      if (subcommand == null) {
        throw new UnmatchedArgumentException(line, List.of(name));
      }
      line = subcommand;
    }
    line.usage(spec.commandLine().getOut());
    return 0;
  }
}
