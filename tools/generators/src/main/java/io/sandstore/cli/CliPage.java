package io.sandstore.cli;

import static io.sandstore.cli.Page.code;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.sandstore.cli.internal.output.ExitCode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Renders the reference of the command line from the model behind {@code --help}. An option that
 * several commands share is described once, and the others link to it.
 */
final class CliPage {

  /** An option that this many commands share is described at the top of the page. */
  private static final int COMMON_FROM = 30;

  /** Repeating an option with a shorter meaning costs the reader less than following a link. */
  private static final int LINKED_FROM_LENGTH = 24;

  private static final Pattern MANUAL_PAGE = Pattern.compile("\\bdocs/(\\w+/([\\w-]+\\.md))");

  /** An option or an operand. Commands share an option only if its text is the same too. */
  private record Argument(String name, String syntax, String meaning) {
    String item() {
      return "- " + code(syntax) + ": " + meaning;
    }
  }

  private final Page page = new Page("Command line");
  private final List<CommandSpec> commands =
      CommandTree.all().stream().skip(1).filter(c -> !c.usageMessage().hidden()).toList();
  private final Map<Argument, Long> uses =
      commands.stream()
          .flatMap(CliPage::options)
          .collect(groupingBy(CliPage::argument, LinkedHashMap::new, counting()));
  private final List<Argument> universal = usedBy(count -> count == commands.size());
  private final List<Argument> common =
      usedBy(count -> count >= COMMON_FROM && count < commands.size());
  private final Map<Argument, String> describedUnder = new HashMap<>();

  private CliPage() {}

  static String render() {
    CliPage cli = new CliPage();
    cli.overview();
    cli.commands.forEach(cli::command);
    return cli.page.toString();
  }

  private List<Argument> usedBy(LongPredicate count) {
    return uses.entrySet().stream()
        .filter(use -> count.test(use.getValue()))
        .map(Map.Entry::getKey)
        .toList();
  }

  private void overview() {
    page.markdown(
        "`sandstore COMMAND --help` prints the same text. `sandstore --version` prints the release"
            + " and its commit.");
    page.table(
        List.of("Command", "Purpose"),
        commands.stream()
            .filter(command -> command.parent().parent() == null)
            .map(c -> List.of(link(c.name()), text(c.usageMessage().header())))
            .toList());
    page.markdown("## Common options");
    page.markdown("Every command accepts:");
    page.lines(universal.stream().map(Argument::item).toList());
    page.markdown(
        "`[COMMON]` in a synopsis stands for the following. Some options can also"
            + " [precede the command](../guides/command-line.md#global-options).");
    page.lines(common.stream().map(Argument::item).toList());
    page.markdown("## Exit codes");
    page.table(
        List.of("Code", "Meaning"),
        Stream.of(ExitCode.values())
            .map(exit -> List.of(Integer.toString(exit.number()), Page.plain(exit.meaning())))
            .toList());
  }

  private void command(CommandSpec command) {
    page.markdown((command.parent().parent() == null ? "## " : "### ") + name(command));
    boolean runs = command.subcommands().isEmpty();
    if (runs && !synopsis(command).equals(name(command))) {
      page.markdown(code(synopsis(command)));
    }
    String description = text(command.usageMessage().description());
    page.markdown(description.isEmpty() ? text(command.usageMessage().header()) : description);
    if (runs) {
      page.lines(arguments(command));
    }
    String footer = Ansi.OFF.string(String.join("\n", command.usageMessage().footer()));
    if (!footer.isBlank()) {
      String printed = footer.replace("%n", "\n").replace("%%", "%").strip();
      String examples = printed.replaceFirst("^Examples?:\n", "");
      page.markdown("```text\n" + examples.replaceAll("(?m)^  (?=\\S)", "") + "\n```");
    }
  }

  /** Returns the list items of a command's operands and options, and records what they describe. */
  private List<String> arguments(CommandSpec command) {
    List<String> items = new ArrayList<>();
    for (ArgSpec operand : command.positionalParameters()) {
      items.add(new Argument(operand.paramLabel(), operand.paramLabel(), meaning(operand)).item());
    }
    Map<String, List<String>> shared = new LinkedHashMap<>();
    for (Argument option : options(command).map(CliPage::argument).toList()) {
      if (universal.contains(option) || common.contains(option)) {
        continue;
      }
      String first = describedUnder.putIfAbsent(option, name(command));
      if (first == null || option.meaning().length() < LINKED_FROM_LENGTH) {
        items.add(option.item());
      } else {
        shared.computeIfAbsent(first, _ -> new ArrayList<>()).add(code(option.name()));
      }
    }
    shared.forEach(
        (first, names) -> items.add("- " + String.join(", ", names) + ": as for " + link(first)));
    return items;
  }

  private String synopsis(CommandSpec command) {
    List<String> words = new ArrayList<>(List.of(name(command)));
    List<Argument> accepted =
        options(command).map(CliPage::argument).filter(common::contains).toList();
    if (accepted.size() == common.size()) {
      words.add("[COMMON]");
    } else {
      accepted.forEach(option -> words.add("[" + option.name() + "]"));
    }
    options(command)
        .filter(OptionSpec::required)
        .forEach(o -> words.add(o.longestName() + value(o)));
    words.add(UsageErrors.operands(command));
    return String.join(" ", words).strip();
  }

  private static String name(CommandSpec command) {
    return command.qualifiedName().replaceFirst("^\\S+ ", "");
  }

  private static String link(String command) {
    return "[%s](#%s)".formatted(command, command.replace(' ', '-'));
  }

  private static Stream<OptionSpec> options(CommandSpec command) {
    return command.options().stream()
        .filter(option -> !option.hidden() && !option.usageHelp() && !option.versionHelp());
  }

  private static Argument argument(OptionSpec option) {
    return new Argument(
        option.longestName(), String.join(", ", option.names()) + value(option), meaning(option));
  }

  private static String value(OptionSpec option) {
    return option.arity().max() == 0 ? "" : " " + option.paramLabel();
  }

  /** The page must not depend on the machine, as a default of the temporary directory does. */
  private static String meaning(ArgSpec argument) {
    String temporary = Path.of(System.getProperty("java.io.tmpdir")).toString();
    String meaning = text(argument.description());
    return temporary.equals(argument.defaultValueString())
        ? meaning.replace(Page.plain(temporary), "the temporary directory")
        : meaning;
  }

  private static String text(String[] lines) {
    String joined = String.join(" ", lines);
    String plain = Page.plain(Ansi.OFF.string(joined.replace("%n", " ").replace("%%", "%")));
    return MANUAL_PAGE.matcher(plain).replaceAll("[$2](../$1)");
  }
}
