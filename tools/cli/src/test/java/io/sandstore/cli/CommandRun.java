package io.sandstore.cli;

import java.io.PrintWriter;
import java.io.StringWriter;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** The exit code of a command that ran in this process, and its help and error texts. */
record CommandRun(int code, String out, String err) {

  static CommandRun of(String... args) {
    StringWriter out = new StringWriter();
    StringWriter err = new StringWriter();
    int code =
        Main.commandLine(args)
            .setOut(new PrintWriter(out, true))
            .setErr(new PrintWriter(err, true))
            .execute(args);
    return new CommandRun(code, out.toString(), err.toString());
  }

  /** Returns the text that a usage error prints. */
  static String report(CommandLine root, ParameterException error, String[] args) throws Exception {
    StringWriter err = new StringWriter();
    error.getCommandLine().setErr(new PrintWriter(err, true));
    root.getParameterExceptionHandler().handleParseException(error, args);
    return err.toString();
  }
}
