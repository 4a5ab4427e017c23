package io.sandstore.workspaces;

import io.sandstore.client.MergePlan;
import java.util.regex.Pattern;

/** The parts of a review, in order. A group decides where a change is shown, never whether. */
enum ChangeGroup {
  CONFLICT("Conflicts"),
  SOURCE("Changes"),
  GENERATED("Lock files and generated files");

  private static final Pattern DIRECTORY =
      Pattern.compile(
          "(^|/)(node_modules|vendor|third_party|dist|\\.?venv|site-packages|__pycache__"
              + "|__snapshots__|\\.git/objects)/");

  private static final Pattern FILE =
      Pattern.compile(
          "(\\.lockb?|\\.lockfile|[-.]lock\\.(json|yaml|hcl)|(^|/)(go\\.sum|npm-shrinkwrap\\.json)"
              + "|\\.min\\.(js|css)|\\.(js|css)\\.map|\\.pb\\.(go|cc|h)|_pb2(_grpc)?\\.pyi?)\\z");

  private final String title;

  ChangeGroup(String title) {
    this.title = title;
  }

  String title() {
    return title;
  }

  static ChangeGroup of(MergePlan.Change change) {
    if (change.conflict().isPresent()) {
      return CONFLICT;
    }
    boolean generated =
        isGenerated(change.path())
            && change.renamedFrom().map(ChangeGroup::isGenerated).orElse(true);
    return generated ? GENERATED : SOURCE;
  }

  private static boolean isGenerated(String path) {
    return DIRECTORY.matcher(path + "/").find() || FILE.matcher(path).find();
  }
}
