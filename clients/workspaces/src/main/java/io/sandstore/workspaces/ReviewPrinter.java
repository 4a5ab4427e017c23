package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.MergePlan;
import io.sandstore.text.internal.VisibleText;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Renders a merge plan for the person or program that reviews it. The output is UTF-8 and escaped
 * by {@link VisibleText}, whether or not it goes to a terminal.
 */
public final class ReviewPrinter {
  private static final String INDENT = "    ";

  private final MergePlan plan;
  private final PrintStream out;

  private ReviewPrinter(MergePlan plan, PrintStream out) {
    this.plan = plan;
    this.out = out;
  }

  /**
   * Prints conflicts, changes, ignored directories, branches and notes. The last line is {@code
   * version HEX}.
   *
   * @param patches also print the contents that land
   */
  public static void print(MergePlan plan, PrintStream out, boolean patches) throws IOException {
    new ReviewPrinter(plan, out).print(patches);
  }

  private void print(boolean patches) throws IOException {
    int conflicts = plan.conflicts().size();
    write(
        "%s into %s: %s, %s\n"
            .formatted(
                VisibleText.name(plan.workspace()),
                VisibleText.name(plan.source()),
                count(plan.changes().size() - conflicts, "change"),
                count(conflicts, "conflict")));
    for (Map.Entry<ChangeGroup, List<MergePlan.Change>> group : groups(plan).entrySet()) {
      write("\n" + group.getKey().title() + "\n");
      PlanPatches.read(
          plan,
          group.getValue(),
          patches,
          (change, patch) -> print(new ChangeText(plan, change, patch)));
    }
    section("Ignored files", plan.ignored().stream().map(ReviewPrinter::lines).toList());
    section("Branches", plan.branches().stream().map(ReviewPrinter::lines).toList());
    section("Notes", notes(plan));
    write("\nversion " + plan.version() + "\n");
  }

  private void print(ChangeText change) {
    List<String> details = new ArrayList<>(change.details());
    if (!change.remark().isEmpty()) {
      details.add(change.remark());
    }
    write(change.letter() + " " + change.name() + indented(details) + "\n" + change.hunks());
  }

  /** Every line is indented, so that none can pass for a change or the version. */
  private void section(String title, List<String> items) {
    if (!items.isEmpty()) {
      write("\n" + title + "\n  " + String.join("\n  ", items) + "\n");
    }
  }

  /** Writes bytes, because the locale's charset could turn different characters into "?". */
  private void write(String text) {
    out.writeBytes(text.getBytes(UTF_8));
  }

  private static String indented(List<String> lines) {
    return lines.stream().map(line -> "\n" + INDENT + line).collect(Collectors.joining());
  }

  private static Map<ChangeGroup, List<MergePlan.Change>> groups(MergePlan plan) {
    return plan.changes().stream()
        .collect(Collectors.groupingBy(ChangeGroup::of, TreeMap::new, Collectors.toList()));
  }

  /** Returns the changes in the order of the review. */
  public static List<MergePlan.Change> ordered(MergePlan plan) {
    return groups(plan).values().stream().flatMap(List::stream).toList();
  }

  /** Names every file that is replaced or deleted, because no other part of the review does. */
  private static String lines(MergePlan.Ignored ignored) {
    return line(ignored)
        + indented(ignored.replaced().stream().map(path -> "M " + VisibleText.name(path)).toList())
        + indented(ignored.deleted().stream().map(path -> "D " + VisibleText.name(path)).toList());
  }

  private static String line(MergePlan.Ignored ignored) {
    return "%s: %s, %s (%s)"
        .formatted(
            directory(ignored.path()),
            count(ignored.files(), "changed path"),
            ignored.lands() ? "will land" : "will not land",
            VisibleText.line(ignored.reason()));
  }

  private static String lines(MergePlan.Branch branch) {
    return line(branch) + indented(subjects(branch));
  }

  private static String line(MergePlan.Branch branch) {
    return "%s%s at %s: %s"
        .formatted(
            VisibleText.name(branch.name()),
            branch.repository().isEmpty() ? "" : " in " + directory(branch.repository()),
            VisibleText.line(branch.commit()),
            count(branch.commits(), "new commit"));
  }

  private static List<String> subjects(MergePlan.Branch branch) {
    List<String> lines = new ArrayList<>();
    branch.subjects().forEach(subject -> lines.add(VisibleText.line(subject)));
    if (branch.commits() > lines.size()) {
      lines.add("and " + count(branch.commits() - lines.size(), "older commit"));
    }
    return lines;
  }

  private static List<String> notes(MergePlan plan) {
    List<String> notes = new ArrayList<>(plan.notes());
    if (plan.branches().size() > 1
        || plan.branches().stream().anyMatch(branch -> branch.commits() > 1)) {
      notes.add("the changes are those of the result; a single commit may have other files");
    }
    return notes.stream().map(VisibleText::line).toList();
  }

  private static String directory(String path) {
    return path.isEmpty() ? "./" : VisibleText.name(path) + "/";
  }

  private static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  /** Returns the review without patches, as a value for {@code Output.json}. */
  public static Map<String, Object> json(MergePlan plan) throws IOException {
    Map<String, Object> fields = summary(plan);
    fields.put("changes", json(plan, ordered(plan)));
    return fields;
  }

  /** Returns the fields of some changes of a plan. */
  public static List<Map<String, Object>> json(MergePlan plan, List<MergePlan.Change> changes)
      throws IOException {
    List<Map<String, Object>> entries = new ArrayList<>();
    PlanPatches.read(
        plan,
        changes,
        false,
        (change, patch) -> entries.add(new ChangeText(plan, change, patch).json()));
    return entries;
  }

  /** Returns the fields of {@link #json(MergePlan)} other than the changes. Modifiable. */
  public static Map<String, Object> summary(MergePlan plan) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("workspace", plan.workspace());
    fields.put("source", plan.source());
    fields.put("version", plan.version());
    fields.put("conflicts", plan.conflicts().size());
    fields.put("ignored", plan.ignored().stream().map(ReviewPrinter::json).toList());
    fields.put("branches", plan.branches().stream().map(ReviewPrinter::json).toList());
    fields.put("notes", notes(plan));
    return fields;
  }

  private static Map<String, Object> json(MergePlan.Ignored ignored) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("path", ignored.path());
    fields.put("files", ignored.files());
    fields.put("lands", ignored.lands());
    fields.put("deletes", ignored.deleted().size());
    fields.put("shown", line(ignored));
    return fields;
  }

  /** Returns the fields of a branch. Its subjects are escaped. */
  public static Map<String, Object> json(MergePlan.Branch branch) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("repository", branch.repository());
    fields.put("name", branch.name());
    fields.put("commit", branch.commit());
    fields.put("commits", branch.commits());
    fields.put("subjects", branch.subjects().stream().map(VisibleText::line).toList());
    fields.put("shown", line(branch));
    return fields;
  }
}
