package io.sandstore.cli;

import java.util.List;
import java.util.stream.Collectors;

/** Builds a generated Markdown page. */
final class Page {

  private final StringBuilder text = new StringBuilder();

  Page(String title) {
    text.append("<!-- Generated from the code by `make reference`. Do not edit. -->\n");
    markdown("# " + title);
  }

  /** Appends a block that is Markdown already. */
  void markdown(String block) {
    text.append('\n').append(block.strip()).append('\n');
  }

  /** Appends lines of Markdown as one block, unless there are none. */
  void lines(List<String> lines) {
    if (!lines.isEmpty()) {
      markdown(String.join("\n", lines));
    }
  }

  /** Appends a table, unless it has no rows. The cells are Markdown already. */
  void table(List<String> header, List<List<String>> rows) {
    if (!rows.isEmpty()) {
      String rule = "|" + "-|".repeat(header.size()) + "\n";
      markdown(row(header) + rule + rows.stream().map(Page::row).collect(Collectors.joining()));
    }
  }

  private static String row(List<String> cells) {
    return cells.stream()
        .map(cell -> cell.replace("|", "\\|"))
        .collect(Collectors.joining(" | ", "| ", " |\n"));
  }

  /** Returns plain text on one line, with the characters escaped that Markdown would interpret. */
  static String plain(String text) {
    return text.strip().replaceAll("\\s+", " ").replaceAll("[\\\\*<`$~]|](?=\\()", "\\\\$0");
  }

  static String code(String text) {
    return text.isEmpty() ? "" : "`" + text + "`";
  }

  @Override
  public String toString() {
    return text.toString();
  }
}
