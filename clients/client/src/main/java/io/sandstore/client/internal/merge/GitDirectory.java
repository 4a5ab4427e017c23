package io.sandstore.client.internal.merge;

import static io.sandstore.tree.internal.ClusterPaths.join;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The listing and the references of a git directory in the cluster. Symbolic links and alternates
 * are not followed.
 *
 * @param entries by relative path; the directory itself is ""
 * @param texts the contents of the references' files, {@code config} and {@code shallow}
 */
record GitDirectory(
    String path,
    NavigableMap<String, FileStat> entries,
    Map<String, String> texts,
    SortedMap<String, String> refs) {
  private static final int TEXT_BYTES_MAX = 32 << 20;
  private static final Set<String> SETTINGS = Set.of("config", "shallow");
  private static final Pattern LISTED =
      Pattern.compile(
          "|objects(/(pack|[0-9a-f]{2}))?|refs(/.*)?|worktrees(/[^/]+)?", Pattern.DOTALL);

  /** Returns empty unless the path is a directory. */
  static Optional<GitDirectory> read(SandstoreClient client, String path, TransferLimits limits)
      throws IOException {
    Optional<FileStat> top =
        Attempts.get(() -> client.lstat(path), Errno.ENOENT, Errno.ENOTDIR)
            .filter(FileStat::isDirectory);
    if (top.isEmpty()) {
      return Optional.empty();
    }
    NavigableMap<String, FileStat> entries = new TreeMap<>();
    TreeWalk walk = new TreeWalk(client.parts(), path, top.get());
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      entries.put(entry.path(), entry.stat());
      TransferLimits.require("files in the git directory", entries.size(), limits.objects());
      if (entry.stat().isDirectory() && !LISTED.matcher(entry.path()).matches()) {
        walk.skip();
      }
    }
    List<String> wanted =
        entries.entrySet().stream()
            .filter(entry -> entry.getValue().isFile())
            .map(Map.Entry::getKey)
            .filter(name -> GitRefs.isRefFile(name) || SETTINGS.contains(name))
            .map(name -> join(path, name))
            .toList();
    Map<String, String> texts = new HashMap<>();
    for (var file : GitFiles.read(client, wanted, TEXT_BYTES_MAX).entrySet()) {
      if (!file.getValue().isRead()) {
        throw new TransferException(
            "cannot read " + file.getKey() + ": " + file.getValue().error());
      }
      texts.put(GitFiles.below(path, file.getKey()), file.getValue().text());
    }
    return Optional.of(new GitDirectory(path, entries, texts, GitRefs.resolve(refFiles(texts))));
  }

  /** Returns a modifiable copy of the texts that hold references. */
  Map<String, String> refFiles() {
    return refFiles(texts);
  }

  private static Map<String, String> refFiles(Map<String, String> texts) {
    Map<String, String> files = new HashMap<>(texts);
    files.keySet().removeAll(SETTINGS);
    return files;
  }

  boolean hasDirectory(String name) {
    FileStat stat = entries.get(name);
    return stat != null && stat.isDirectory();
  }

  /** Returns the value of a key in any section of the configuration, or "". */
  String setting(String key) {
    return Pattern.compile("(?im)^[ \t]*" + key + "[ \t]*=(.*)$")
        .matcher(texts.getOrDefault("config", ""))
        .results()
        .map(match -> match.group(1).strip())
        .findFirst()
        .orElse("");
  }
}
