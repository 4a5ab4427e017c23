package io.sandstore.experiment.internal.runner;

import java.util.List;

/** A table of text. The first cell of a row is its name. */
public record Table(String title, List<String> head, List<List<String>> rows) {

  /** Formats the table below a second-level heading. */
  public String markdown() {
    StringBuilder out = new StringBuilder("\n## " + title + "\n\n");
    out.append(line(head)).append("|---".repeat(head.size())).append("|\n");
    rows.forEach(row -> out.append(line(row)));
    return out.toString();
  }

  private static String line(List<String> cells) {
    return "| " + String.join(" | ", cells) + " |\n";
  }
}
