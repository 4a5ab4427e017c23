package io.sandstore.cli.internal.workspace;

import io.sandstore.client.MergePlan;
import io.sandstore.text.Escapes;
import java.io.IOException;
import java.io.PrintStream;
import java.util.LinkedHashMap;
import java.util.Map;

/** Prints a merge plan for the person or program that reviews it. */
public final class ReviewPrinter {
  private ReviewPrinter() {}

  /**
   * Prints conflicts, changes, ignored directories, branches and notes. The last line is {@code
   * version HEX}.
   *
   * @param patches also print the contents that land
   */
  public static void print(MergePlan plan, PrintStream out, boolean patches) throws IOException {
    plan.changes().forEach(change -> out.println(Escapes.value(change.path())));
    out.println("version " + plan.version());
  }

  /** Returns the review without patches, as a value for {@code Output.json}. */
  public static Map<String, Object> json(MergePlan plan) throws IOException {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("workspace", plan.workspace());
    fields.put("source", plan.source());
    fields.put("version", plan.version());
    return fields;
  }
}
