package io.sandstore.cli;

import static java.util.stream.Collectors.joining;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.Escapes;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.OverwrittenOptionException;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/** Reports the parser's errors in the user's terms: what was wrong, and what was expected. */
final class UsageErrors {

  private UsageErrors() {}

  /** Prints the error, a likely correction and the command's syntax. Returns the exit code. */
  static int report(ParameterException thrown) {
    ParameterException error = firstMistake(thrown);
    CommandSpec command = error.getCommandLine().getCommandSpec();
    PrintWriter err = error.getCommandLine().getErr();
    err.println("sandstore: " + Escapes.value(describe(error, command)));
    if (error instanceof UnmatchedArgumentException unmatched) {
      String prefix = unmatched.isUnknownOption() ? "" : command.qualifiedName() + " ";
      List<String> similar = unmatched.getSuggestions().stream().map(s -> prefix + s).toList();
      if (!similar.isEmpty()) {
        err.println("did you mean " + String.join(" or ", similar) + "?");
      }
    }
    err.println("usage: " + synopsis(command));
    err.println("see: " + command.qualifiedName() + " --help");
    return ExitCode.USAGE.number();
  }

  /** Prefers an unknown option, which is often the reason why something else is missing. */
  private static ParameterException firstMistake(ParameterException error) {
    if (error instanceof MissingParameterException) {
      ParseResult parsed = error.getCommandLine().getParseResult();
      if (parsed != null && !parsed.unmatched().isEmpty()) {
        return new UnmatchedArgumentException(error.getCommandLine(), parsed.unmatched());
      }
    }
    return error;
  }

  private static String describe(ParameterException error, CommandSpec command) {
    String message = String.valueOf(error.getMessage());
    if (error instanceof UnmatchedArgumentException extra && !extra.getUnmatched().isEmpty()) {
      return unmatched(extra, command);
    }
    if (error instanceof MissingParameterException missing) {
      return missing(missing.getMissing(), message, command);
    }
    if (error instanceof OverwrittenOptionException repeated) {
      return name(repeated.getOverwritten()) + " is repeated: expected it at most once";
    }
    if (error.getArgSpec() != null && error.getValue() != null) {
      return invalid(error);
    }
    return message.equals("Missing required subcommand")
        ? "missing command: expected " + subcommands(command)
        : message;
  }

  private static String unmatched(UnmatchedArgumentException error, CommandSpec command) {
    String word = error.getUnmatched().getFirst();
    if (error.isUnknownOption()) {
      String option = word.replaceFirst("(?s)=.*", ""); // The value may be a secret.
      return "unknown option '%s': expected %s".formatted(option, options(command));
    }
    if (!command.subcommands().isEmpty() && command.positionalParameters().isEmpty()) {
      return "unknown command '%s': expected %s".formatted(word, subcommands(command));
    }
    String operands = operands(command);
    return "unexpected argument '%s': expected %s"
        .formatted(word, operands.isEmpty() ? "only options" : operands);
  }

  /** Only picocli's message tells a missing option from a missing value. */
  private static String missing(List<ArgSpec> missing, String message, CommandSpec command) {
    List<ArgSpec> options = missing.stream().filter(ArgSpec::isOption).toList();
    if (options.isEmpty()) {
      boolean interrupted = message.startsWith("Expected parameter");
      return "missing operand: expected "
          + operands(command)
          + (interrupted ? ", with no option between them" : "");
    }
    if (message.startsWith("Missing required option")) {
      return "missing option: expected "
          + options.stream().map(UsageErrors::withLabel).collect(joining(" and "));
    }
    ArgSpec option = options.getFirst();
    return "missing value for %s: expected %s".formatted(name(option), option.paramLabel());
  }

  private static String invalid(ParameterException error) {
    ArgSpec argument = error.getArgSpec();
    String value = error.getValue();
    String expected =
        argument.converters().length == 0 ? values(argument.auxiliaryTypes()[0], value) : "";
    if (expected.isEmpty()) { // The converter has its own message, which omits any password.
      Throwable reason = Objects.requireNonNullElse(error.getCause(), error);
      return "invalid value for %s: %s".formatted(name(argument), ErrorText.of(reason));
    }
    return "invalid value '%s' for %s: expected %s".formatted(value, name(argument), expected);
  }

  /** Describes the values of a type that picocli converts, or returns "" for any other type. */
  private static String values(Class<?> type, String given) {
    if (type.isEnum()) {
      return oneOf(
          Stream.of(type.getEnumConstants())
              .map(constant -> constant.toString().toLowerCase(Locale.ROOT)));
    }
    boolean tooLarge = given.matches("\\d+");
    return switch (type.getSimpleName()) {
      case "int", "Integer" -> "a whole number" + (tooLarge ? " up to " + Integer.MAX_VALUE : "");
      case "long", "Long" -> "a whole number" + (tooLarge ? " up to " + Long.MAX_VALUE : "");
      case "double", "Double" -> "a number, such as 2.5";
      case "boolean", "Boolean" -> "no value, true or false";
      default -> "";
    };
  }

  private static String options(CommandSpec command) {
    if (command.parent() == null) {
      return "a command first; only these can precede it: " + GlobalOptions.names();
    }
    return oneOf(command.options().stream().filter(o -> !o.hidden()).map(UsageErrors::name));
  }

  private static String subcommands(CommandSpec command) {
    if (command.parent() == null) {
      return "one that 'sandstore help' lists";
    }
    return oneOf(
        command.subcommands().values().stream()
            .map(line -> line.getCommandSpec())
            .filter(subcommand -> !subcommand.usageMessage().hidden())
            .map(CommandSpec::name));
  }

  private static String oneOf(Stream<String> choices) {
    return "one of " + choices.distinct().collect(joining(", "));
  }

  private static String synopsis(CommandSpec command) {
    List<String> words = new ArrayList<>(List.of(command.qualifiedName(), "[OPTIONS]"));
    command.options().stream().filter(OptionSpec::required).forEach(o -> words.add(withLabel(o)));
    if (!command.subcommands().isEmpty()) {
      words.add(GlobalOptions.needsSubcommand(command) ? "COMMAND" : "[COMMAND]");
    }
    words.add(operands(command));
    return String.join(" ", words).strip();
  }

  /** Returns the syntax of a command's operands, such as {@code MODE PATH...}, or "" for none. */
  static String operands(CommandSpec command) {
    List<String> words = new ArrayList<>();
    for (PositionalParamSpec operand : command.positionalParameters()) {
      int least = operand.arity().min();
      String label = String.join(" ", Collections.nCopies(Math.max(1, least), name(operand)));
      String all = operand.isMultiValue() && !operand.hideParamSyntax() ? label + "..." : label;
      words.add(least == 0 ? "[" + all + "]" : all);
    }
    return String.join(" ", words);
  }

  private static String name(ArgSpec argument) {
    return argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel();
  }

  private static String withLabel(ArgSpec option) {
    return name(option) + (option.arity().max() == 0 ? "" : " " + option.paramLabel());
  }
}
