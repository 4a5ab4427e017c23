package io.sandstore.cli;

import static io.sandstore.cli.Page.code;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.sandstore.cli.internal.output.ExitCode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Renders the reference of the command line from the model behind {@code --help}. */
final class CliPage {

  /** An option that this many commands share is described once. */
  private static final int COMMON_FROM = 10;

  private static final List<String> HEADER = List.of("Argument", "Meaning");

  private final Page page = new Page("Command line");
  private final List<CommandSpec> commands =
      CommandTree.all().stream().skip(1).filter(c -> !c.usageMessage().hidden()).toList();
  private final List<List<String>> common =
      commands.stream()
          .flatMap(CliPage::options)
          .collect(groupingBy(CliPage::row, LinkedHashMap::new, counting()))
          .entrySet()
          .stream()
          .filter(uses -> uses.getValue() >= COMMON_FROM)
          .map(Map.Entry::getKey)
          .toList();

  private CliPage() {}

  static String render() {
    CliPage cli = new CliPage();
    cli.overview();
    cli.commands.forEach(cli::command);
    return cli.page.toString();
  }

  private void overview() {
    page.markdown(
        "`sandstore COMMAND --help` prints the same text. `sandstore --version` prints the release"
            + " and its commit.");
    page.table(
        List.of("Command", "Purpose"),
        commands.stream()
            .filter(command -> command.parent().parent() == null)
            .map(c -> List.of("[%s](#%1$s)".formatted(c.name()), text(c.usageMessage().header())))
            .toList());
    page.markdown("## Common options");
    page.markdown(
        "Each command's synopsis shows which of these it accepts. Some can also"
            + " [precede the command](../guides/command-line.md#global-options).");
    page.table(HEADER, common);
    page.markdown("## Exit codes");
    page.table(
        List.of("Code", "Meaning"),
        Stream.of(ExitCode.values())
            .map(exit -> List.of(Integer.toString(exit.number()), Page.plain(exit.meaning())))
            .toList());
  }

  private void command(CommandSpec command) {
    boolean top = command.parent().parent() == null;
    page.markdown((top ? "## " : "### ") + command.qualifiedName().replaceFirst("^\\S+ ", ""));
    String description = text(command.usageMessage().description());
    page.markdown(description.isEmpty() ? text(command.usageMessage().header()) : description);
    if (command.subcommands().isEmpty()) {
      page.markdown(code(synopsis(command)));
      List<List<String>> rows = new ArrayList<>();
      command
          .positionalParameters()
          .forEach(p -> rows.add(List.of(code(p.paramLabel()), meaning(p))));
      options(command).map(CliPage::row).filter(row -> !common.contains(row)).forEach(rows::add);
      page.table(HEADER, rows);
    }
    String footer = Ansi.OFF.string(String.join("\n", command.usageMessage().footer()));
    if (!footer.isBlank()) {
      String printed = footer.replace("%n", "\n").replace("%%", "%").strip();
      page.markdown("```text\n" + printed + "\n```");
    }
  }

  private String synopsis(CommandSpec command) {
    List<String> words = new ArrayList<>(List.of(command.qualifiedName()));
    options(command)
        .filter(option -> common.contains(row(option)))
        .forEach(option -> words.add("[" + option.longestName() + "]"));
    options(command)
        .filter(OptionSpec::required)
        .forEach(o -> words.add(o.longestName() + value(o)));
    if (options(command).anyMatch(option -> !option.required() && !common.contains(row(option)))) {
      words.add("[OPTIONS]");
    }
    words.add(UsageErrors.operands(command));
    return String.join(" ", words).strip();
  }

  private static Stream<OptionSpec> options(CommandSpec command) {
    return command.options().stream()
        .filter(option -> !option.hidden() && !option.usageHelp() && !option.versionHelp());
  }

  private static List<String> row(OptionSpec option) {
    return List.of(code(String.join(", ", option.names()) + value(option)), meaning(option));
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
    return Page.plain(Ansi.OFF.string(joined.replace("%n", " ").replace("%%", "%")));
  }
}
