package io.sandstore.cli;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Handles the options that may precede the command, as in {@code sandstore -t HOST ls}. They are
 * moved after the command's name, so each has one definition, and a command that lacks one rejects
 * it. {@code bin/sandstore} skips the same options to find the command.
 */
final class GlobalOptions {

  static final String DEBUG = "--debug";

  private static final List<String> WITH_VALUE =
      List.of("--context", "-t", "--target", "--certs", "--timeout", "--as");

  private static final List<String> HELP_OR_VERSION =
      List.of("-h", "--help", "-V", "--version", "-hV", "-Vh");

  private GlobalOptions() {}

  static String names() {
    return String.join(", ", WITH_VALUE) + ", " + DEBUG;
  }

  /** Returns the first word after the global options, or "" if there is none. */
  static String command(List<String> words) {
    int index = count(words);
    return index < words.size() ? words.get(index) : "";
  }

  /** Returns true if a command or one of its subcommands was given {@code --debug}. */
  static boolean hasDebug(ParseResult parsed) {
    return parsed.matchedOptionValue(DEBUG, false)
        || (parsed.hasSubcommand() && hasDebug(parsed.subcommand()));
  }

  /** Counts the leading words that are global options or values, including a missing last value. */
  private static int count(List<String> words) {
    int count = 0;
    while (count < words.size()) {
      String word = words.get(count);
      int equals = word.indexOf('=');
      if (WITH_VALUE.contains(word)) {
        count += 2;
      } else if (word.equals(DEBUG)
          || word.startsWith("-t")
          || (equals > 0 && WITH_VALUE.contains(word.substring(0, equals)))) {
        count++;
      } else {
        break;
      }
    }
    return count;
  }

  /**
   * Returns the words with the global options after the name of the innermost command.
   *
   * @throws ParameterException if a value is missing, or the next word is not a command
   */
  static List<String> moveAfterCommand(CommandSpec root, List<String> words) {
    int count = count(words);
    if (count > words.size()) {
      throw new ParameterException(
          root.commandLine(),
          "missing value for %s: expected a value and then a command".formatted(words.getLast()));
    }
    List<String> rest = new ArrayList<>(words.subList(count, words.size()));
    if (rest.isEmpty() || !root.subcommands().containsKey(rest.getFirst())) {
      if (rest.isEmpty() || !Collections.disjoint(rest, HELP_OR_VERSION)) {
        return rest;
      }
      throw new UnmatchedArgumentException(root.commandLine(), List.of(rest.getFirst()));
    }
    CommandSpec command = root;
    int afterName = 0;
    for (int i = 0; i < rest.size() && !rest.get(i).equals("--"); i++) {
      CommandLine subcommand = command.subcommands().get(rest.get(i));
      if (subcommand != null) {
        command = subcommand.getCommandSpec();
        afterName = i + 1;
      }
    }
    // In these two cases only help or a usage error follows, which the options would obscure.
    if (!needsSubcommand(command) && !rest.getFirst().equals("help")) {
      rest.addAll(afterName, words.subList(0, count));
    }
    return rest;
  }

  /** Returns true for a command such as {@code snapshot}, which cannot run by itself. */
  static boolean needsSubcommand(CommandSpec command) {
    Object code = command.userObject();
    return !(code instanceof Callable<?> || code instanceof Runnable || code instanceof Method);
  }
}
