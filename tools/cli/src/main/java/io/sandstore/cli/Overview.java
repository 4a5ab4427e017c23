package io.sandstore.cli;

import io.sandstore.cli.internal.output.ExitCode;

/**
 * What {@code sandstore --help} says: the table of commands and that of exit codes. Made without
 * picocli, which takes more time to start than all the rest.
 */
final class Overview {

  private Overview() {}

  static String text() {
    StringBuilder text =
        new StringBuilder(
            """
            Usage: sandstore [OPTIONS] COMMAND
            A distributed file store.
              -h, --help      Show this help message and exit.
              -V, --version   Print version information and exit.
                  --debug     Log details, and print the stack trace of an error.
            --context, -t or --target, --certs, --timeout and --as can also precede the command.
            """);
    for (Commands.Group group : Commands.GROUPS) {
      text.append('\n').append(group.title()).append(":\n");
      for (Commands.Entry entry : group.entries()) {
        line(text, entry.name(), 12, entry.summary());
      }
    }
    text.append("\nExit codes:\n");
    for (ExitCode code : ExitCode.values()) {
      line(text, Integer.toString(code.number()), 5, code.meaning());
    }
    return text.append(
            """

            Run 'sandstore help COMMAND' for options and examples. Cluster paths start with /
            and can contain the wildcards *, ? and [a-z]; quote them so that the shell does not
            expand them. A path that exists is taken literally.
            """)
        .toString();
  }

  private static void line(StringBuilder text, String name, int width, String meaning) {
    text.append("  ").append(name).repeat(" ", width - name.length()).append(meaning).append('\n');
  }
}
