package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Some files of a working tree, downloaded and added to an index that starts as {@code HEAD}.
 *
 * @param git has that index, and the regular files in its working tree
 * @param filtered by path, a filter that is not run; such a file keeps its entry of {@code HEAD}
 */
record WorkingFiles(Git git, Map<String, String> filtered) {

  /** A regular file or symbolic link in the cluster. */
  record Version(FileStat stat, String target) {

    /** Returns empty for anything that git does not store as a blob. */
    static Optional<Version> of(CloneChange.File file) {
      return Optional.ofNullable(ChangeListing.stat(file))
          .filter(stat -> stat.isFile() || stat.isSymlink())
          .map(stat -> new Version(stat, file.getTarget()));
    }
  }

  /**
   * @param files empty for a path that has no file
   */
  static WorkingFiles add(Checkout checkout, Map<String, Optional<Version>> files)
      throws IOException {
    Git git = checkout.withAttributes(files.keySet()).withIndexOf(checkout.headOrEmpty());
    Map<String, String> filtered = Checkout.filters(git, files.keySet());
    filtered.values().removeIf(checkout.mirror.settings.filters().negate());
    Map<String, Optional<GitEntry>> entries = new TreeMap<>();
    Map<String, FileStat> regular = new TreeMap<>();
    Map<String, String> links = new TreeMap<>();
    for (Map.Entry<String, Optional<Version>> file : files.entrySet()) {
      String path = file.getKey();
      Version version = file.getValue().orElse(null);
      if (version == null) {
        entries.put(path, Optional.empty());
        filtered.remove(path);
      } else if (version.stat.isSymlink()) {
        links.put(path, "" + git.store(version.target.getBytes(UTF_8)));
        filtered.remove(path);
      } else if (!filtered.containsKey(path)) {
        regular.put(path, version.stat);
        if (ClusterPaths.name(path).equals(".gitattributes")) {
          Files.deleteIfExists(git.directory().resolve(path));
        }
      }
    }
    // No link is created here, so no later path can lead out of the local directory.
    Iterator<String> targets =
        git.feed(
                String.join("\n", links.values()),
                "hash-object",
                "-w",
                "--no-filters",
                "--stdin-paths")
            .text()
            .lines()
            .iterator();
    links.keySet().forEach(path -> entries.put(path, GitEntry.of(GitEntry.LINK, targets.next())));
    GitEntry.setAll(git, entries);
    checkout.files.download(regular, git.directory());
    git.feed(
        Git.terminated(regular.keySet()), "update-index", "--add", "--replace", "-z", "--stdin");
    return new WorkingFiles(git, filtered);
  }

  /** Returns true if a regular file was added at a path, and has the contents of a local one. */
  boolean hasContents(String path, Path contents) throws IOException {
    Path file = git.directory().resolve(path);
    return Files.isRegularFile(file) && Files.mismatch(file, contents) < 0;
  }

  static String explainFilter(String filter) {
    return filter.equals("lfs")
        ? "it needs git-lfs, which is not installed here"
        : "it needs the filter '%s', which only git in a mount runs".formatted(filter);
  }
}
