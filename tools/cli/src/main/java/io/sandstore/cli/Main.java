package io.sandstore.cli;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.StandardOutput;
import io.sandstore.cli.internal.output.Version;
import io.sandstore.host.internal.SystemError;
import io.sandstore.node.Node;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.Escapes;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParseResult;

/**
 * {@code sandstore}: a node, and the commands that talk to a cluster. {@link Commands} lists them,
 * {@link ExitCode} how they end.
 */
@Command(
    name = "sandstore",
    description = "A distributed file store.",
    mixinStandardHelpOptions = true,
    versionProvider = Version.class)
public final class Main {

  /** Those that log what they do. */
  private static final Set<String> LOGGING = Set.of("node", "cluster", "mount", "s3", "csi", "mcp");

  /** Those that have something to tidy up when they end. */
  private static final Set<String> TIDYING =
      Set.of("node", "cluster", "demo", "failover", "mount", "s3", "csi");

  private Main() {}

  public static void main(String[] args) {
    String name = GlobalOptions.command(List.of(args));
    if (!LOGGING.contains(name)) {
      // The mount of a workspace reports lost writes as warnings.
      System.setProperty(LogConfiguration.OWN_LEVEL, name.equals("workspace") ? "WARN" : "ERROR");
    }
    StandardOutput output = setUpProcess();
    int code = run(args);
    int status = output.failure().map(Main::reportOutput).orElse(code);
    if (TIDYING.contains(name)) {
      System.exit(status);
    }
    // Nothing is left to be done at the end, and looking for it takes a command some 20 ms.
    System.err.flush();
    Runtime.getRuntime().halt(status);
  }

  static StandardOutput setUpProcess() {
    System.setProperty("picocli.disable.closures", "true"); // else it searches every jar for Groovy
    LogConfiguration.preselect();
    return StandardOutput.install();
  }

  /** Runs one command and returns its exit code. */
  static int run(String[] typed) {
    String[] args;
    try {
      args = ArgumentFiles.expand(typed);
    } catch (IOException | IllegalArgumentException e) {
      System.err.println("sandstore: " + ErrorText.of(e));
      return ExitCode.of(e).number();
    }
    return asksForOverview(args)
        ? overview()
        : commandLine(args).setExecutionStrategy(Main::execute).execute(args);
  }

  private static int execute(ParseResult parsed) {
    if (GlobalOptions.hasDebug(parsed)) {
      LogConfiguration.enableDebug(); // This starts Logback, before 'mcp' can switch logging off.
      LoggerFactory.getLogger(Main.class)
          .debug("sandstore {} on Java {}", Node.VERSION, Runtime.version());
    }
    return new CommandLine.RunLast().execute(parsed);
  }

  private static boolean asksForOverview(String[] args) {
    return args.length == 1 && (args[0].equals("--help") || args[0].equals("-h"));
  }

  private static int overview() {
    System.out.print(Overview.text());
    return ExitCode.DONE.number();
  }

  /** What was not written was not said: no success, however well the rest went. */
  private static int reportOutput(IOException failure) {
    if (SystemError.EPIPE.caused(failure)) {
      return ExitCode.OUTPUT_CLOSED.number();
    }
    Output.error("cannot write to standard output: " + failure.getMessage());
    return ExitCode.IO.number();
  }

  /** With as much of the commands as these words need. */
  static CommandLine commandLine(String[] args) {
    CommandLine line = root();
    Commands.addCalled(line, args);
    return configured(line);
  }

  /** With all commands. */
  static CommandLine commandLine() {
    CommandLine line = root();
    Commands.addAll(line);
    return configured(line);
  }

  static CommandLine root() {
    CommandLine line = new CommandLine(new Main());
    line.setHelpSectionKeys(List.of("overview"));
    line.getHelpSectionMap().put("overview", help -> Overview.text());
    line.getCommandSpec()
        .preprocessor(
            (stack, root, _, _) -> {
              // The top of the stack is the first word.
              List<String> words = List.copyOf(stack).reversed();
              stack.clear();
              stack.addAll(GlobalOptions.moveAfterCommand(root, words).reversed());
              return false;
            });
    return line;
  }

  private static CommandLine configured(CommandLine line) {
    return line.setCaseInsensitiveEnumValuesAllowed(true)
        .setAllowSubcommandsAsOptionParameters(true) // as in 'node --config settings'
        .registerConverter(Path.class, Main::localPath)
        .setExpandAtFiles(false) // see ArgumentFiles
        .setParameterExceptionHandler((e, args) -> UsageErrors.report(e))
        .setExecutionExceptionHandler((e, command, parsed) -> report(e, command, parsed));
  }

  private static Path localPath(String text) {
    try {
      return Location.local(text);
    } catch (IllegalArgumentException e) {
      throw new CommandLine.TypeConversionException(e.getMessage());
    }
  }

  /** Prints one line, after a stack trace for an internal error or with {@code --debug}. */
  private static int report(Exception e, CommandLine line, ParseResult parsed) {
    ExitCode code = ExitCode.of(e);
    if (code == ExitCode.INTERNAL || GlobalOptions.hasDebug(parsed)) {
      StringWriter trace = new StringWriter();
      e.printStackTrace(new PrintWriter(trace));
      line.getErr().print(Escapes.text(trace.toString()));
    }
    // An error of the local file system names only a path, so add the operation.
    String operation = e instanceof FileSystemException ? line.getCommandName() + ": " : "";
    line.getErr().println("sandstore: " + operation + ErrorText.of(e));
    return code.number();
  }
}
