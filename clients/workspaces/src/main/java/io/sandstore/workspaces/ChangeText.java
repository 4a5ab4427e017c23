package io.sandstore.workspaces;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.text.internal.Text;
import io.sandstore.text.internal.VisibleText;
import io.sandstore.tree.internal.ClusterPaths;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes one change for the terminal and the console. All text is escaped. */
public record ChangeText(MergePlan plan, MergePlan.Change change, FilePatch patch) {
  private static final int USUAL_FILE_MODE = 0644;
  private static final int USUAL_DIRECTORY_MODE = 0755;

  /** Returns the path, with a slash after a directory. */
  String name() {
    boolean directory = change.after().or(change::before).filter(FileStat::isDirectory).isPresent();
    return VisibleText.name(change.path()) + (directory ? "/" : "");
  }

  char letter() {
    if (change.conflict().isPresent()) {
      return 'C';
    }
    if (change.renamedFrom().isPresent()) {
      return 'R';
    }
    return switch (change.kind()) {
      case ADDED -> 'A';
      case REMOVED -> 'D';
      case CHANGED -> 'M';
      case ATTRIBUTES -> 'P';
    };
  }

  /** Returns a line for each aspect of the change other than a file's contents. */
  List<String> details() {
    List<String> lines = new ArrayList<>();
    change.conflict().ifPresent(reason -> lines.add("conflict: " + VisibleText.line(reason)));
    change.renamedFrom().ifPresent(path -> lines.add("renamed from " + VisibleText.name(path)));
    typeAndMode().ifPresent(lines::add);
    target(patch.before()).ifPresent(target -> lines.add("old link to " + target));
    target(patch.after()).ifPresent(target -> lines.add("new link to " + target));
    List<String> others = attributes().stream().filter(name -> !name.equals("mode")).toList();
    if (!others.isEmpty()) {
      lines.add("attributes: " + String.join(", ", others));
    }
    if (change.combined()) {
      lines.add("merged with the edits in the source");
    }
    return lines;
  }

  private List<String> attributes() {
    return change.attributes().stream().map(VisibleText::name).toList();
  }

  private Optional<String> typeAndMode() {
    if (change.after().isEmpty()) {
      return change.before().filter(old -> !isUsual(old)).map(old -> "was " + describe(old));
    }
    FileStat now = change.after().get();
    if (change.before().isEmpty()) {
      return isUsual(now) ? Optional.empty() : Optional.of("new " + describe(now));
    }
    FileStat old = change.before().get();
    if (old.type() != now.type() || old.device() != now.device()) {
      return Optional.of(describe(old) + " -> " + describe(now));
    }
    return old.mode() == now.mode()
        ? Optional.empty()
        : Optional.of("mode " + modeInWords(old) + " -> " + modeInWords(now));
  }

  private static boolean isUsual(FileStat stat) {
    return stat.isSymlink()
        || (stat.isFile() && stat.mode() == USUAL_FILE_MODE)
        || (stat.isDirectory() && stat.mode() == USUAL_DIRECTORY_MODE);
  }

  private static String describe(FileStat stat) {
    String type = type(stat).replace('_', ' ') + (stat.device() == 0 ? "" : " " + stat.device());
    return stat.isSymlink() ? type : type + " with mode " + modeInWords(stat);
  }

  private static String type(FileStat stat) {
    return stat.type().name().toLowerCase(Locale.ROOT);
  }

  private static String mode(FileStat stat) {
    return "%03o".formatted(stat.mode());
  }

  private static String modeInWords(FileStat stat) {
    int mode = stat.mode();
    String words =
        Stream.of(
                stat.isFile() && (mode & 0111) != 0 ? "executable" : "",
                (mode & 04000) != 0 ? "setuid" : "",
                (mode & 02000) != 0 ? "setgid" : "",
                (mode & 02) != 0 ? "writable by all" : "")
            .filter(word -> !word.isEmpty())
            .collect(Collectors.joining(", "));
    return words.isEmpty() ? mode(stat) : mode(stat) + " (" + words + ")";
  }

  private static Optional<String> target(Optional<FilePatch.Side> side) {
    return side.filter(link -> link.stat().isSymlink()).map(link -> VisibleText.name(link.bytes()));
  }

  /** Returns a line about the contents, such as why they are not shown, or else "". */
  public String remark() {
    return switch (patch.form()) {
      case TEXT -> patch.hasOnlyCrlf() && !hasEqualContents() ? "all lines end with CRLF" : "";
      case NO_FILE -> "";
      case EMPTY -> "empty file";
      case BINARY -> hasEqualContents() ? "" : "binary file, " + sizes() + "; " + advice();
      case TOO_LARGE -> "not shown: larger than 1 MiB, " + sizes() + "; " + advice();
      case UNREADABLE, NOT_KEPT -> "not shown: cannot be read, " + sizes() + "; " + advice();
    };
  }

  private boolean hasEqualContents() {
    return patch.before().isPresent()
        && patch.after().isPresent()
        && patch.before().get().stat().type() == patch.after().get().stat().type()
        && Arrays.equals(patch.before().get().bytes(), patch.after().get().bytes());
  }

  private String sizes() {
    return Stream.concat(change.before().stream(), change.after().stream())
        .filter(FileStat::isFile)
        .map(stat -> String.format(Locale.ROOT, "%,d", stat.size()))
        .collect(Collectors.joining(" -> ", "", " bytes"));
  }

  private String advice() {
    Optional<String> old =
        cat(change.before(), plan.source(), change.renamedFrom().orElse(change.path()));
    Optional<String> now =
        change.combined()
            ? Optional.of(
                "sandstore workspace review %s --show=%s"
                    .formatted(word(plan.workspace()), word(change.path())))
            : cat(change.after(), plan.workspace(), change.path());
    String command =
        old.isPresent() && now.isPresent()
            ? "diff -au <(%s) <(%s)".formatted(old.get(), now.get())
            : now.or(() -> old).orElseThrow();
    return "to see it: " + command + " | cat -v";
  }

  private static Optional<String> cat(Optional<FileStat> stat, String directory, String path) {
    return stat.filter(FileStat::isFile)
        .map(_ -> "sandstore cat " + word(ClusterPaths.join(directory, path)));
  }

  /** Quotes after escaping, because a shell would take a bare escape for a redirection. */
  private static String word(String path) {
    return Text.shellWord(VisibleText.name(path));
  }

  /** Returns the hunks of a unified diff, without the two lines that name the files, or else "". */
  public String hunks() {
    if (patch.form() != FilePatch.Form.TEXT) {
      return "";
    }
    String diff = VisibleText.text(patch.diff());
    int start = diff.indexOf("\n@@");
    if (start < 0) {
      return "";
    }
    String hunks = diff.substring(start + 1);
    // A CR at the very end of a file is followed by the diff's own line feed, and stays.
    return patch.hasOnlyCrlf() ? hunks.replaceAll("<U\\+000D>\n(?!\\\\)", "\n") : hunks;
  }

  /** Returns the fields of the change. Only {@code path} and {@code renamedFrom} are exact. */
  public Map<String, Object> json() {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("path", change.path());
    fields.put("shown", name());
    fields.put("change", change.kind().name().toLowerCase(Locale.ROOT));
    fields.put("group", ChangeGroup.of(change).name().toLowerCase(Locale.ROOT));
    change.conflict().ifPresent(reason -> fields.put("conflict", VisibleText.line(reason)));
    change.renamedFrom().ifPresent(path -> fields.put("renamedFrom", path));
    change.before().ifPresent(stat -> fields.put("before", json(stat, patch.before())));
    change.after().ifPresent(stat -> fields.put("after", json(stat, patch.after())));
    fields.put("attributes", attributes());
    fields.put("combined", change.combined());
    fields.put("details", details());
    return fields;
  }

  private static Map<String, Object> json(FileStat stat, Optional<FilePatch.Side> side) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("type", type(stat));
    fields.put("mode", mode(stat));
    fields.put("size", stat.size());
    target(side).ifPresent(target -> fields.put("target", target));
    return fields;
  }
}
