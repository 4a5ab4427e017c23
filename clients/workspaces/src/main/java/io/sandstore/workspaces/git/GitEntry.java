package io.sandstore.workspaces.git;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** What a tree or an index has at one path. */
record GitEntry(String mode, String id) {

  static final String LINK = "120000";
  static final String SUBMODULE = "160000";
  static final String EXECUTABLE = "100755";
  static final String FILE = "100644";

  boolean isLink() {
    return mode.equals(LINK);
  }

  boolean isSubmodule() {
    return mode.equals(SUBMODULE);
  }

  /** Returns empty for git's notation of an absent file. */
  static Optional<GitEntry> of(String mode, String id) {
    return mode.equals("000000") ? Optional.empty() : Optional.of(new GitEntry(mode, id));
  }

  /** Sets entries of an index, and removes those that are empty. */
  static void setAll(Git git, Map<String, Optional<GitEntry>> entries) throws IOException {
    List<String> removed = new ArrayList<>();
    List<String> added = new ArrayList<>();
    entries.forEach(
        (path, entry) ->
            entry.ifPresentOrElse(
                each -> added.add(each.mode + " " + each.id + "\t" + path),
                () -> removed.add(path)));
    if (!removed.isEmpty()) {
      git.feed(Git.terminated(removed), "update-index", "--force-remove", "-z", "--stdin");
    }
    if (!added.isEmpty()) {
      git.feed(Git.terminated(added), "update-index", "-z", "--index-info");
    }
  }
}
