package io.sandstore.workspaces.git;

import io.sandstore.client.FileStat;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Copies the packs and loose objects of a repository to the local disk. Git never changes such a
 * file, so a cache keeps each one for as long as the repository has it.
 */
final class ObjectFiles {

  private static final Pattern NAME =
      Pattern.compile(
          "objects/([0-9a-f]{2}/[0-9a-f]{38,62}|pack/\\w[\\w-]*\\.(pack|idx|promisor))");

  private ObjectFiles() {}

  /**
   * @param present the files that git finds elsewhere
   * @return the files that the repository has
   */
  static Set<String> copy(ClusterTree git, Path local, Set<String> present, Scratch scratch)
      throws IOException {
    FileStat top =
        git.find("objects").orElseThrow(() -> Git.refusal(git.top() + " has no objects"));
    Map<String, FileStat> files = git.files("objects", top);
    files.keySet().removeIf(name -> !NAME.matcher(name).matches());
    Set<String> all = Set.copyOf(files.keySet());
    files.keySet().removeAll(present);

    int reader = git.client().effectiveIdentity().uid();
    Path cache = scratch.cache(git.client().clusterId() + "/" + top.inode() + "/" + reader);
    Set<String> cached;
    try (Stream<Path> entries = Files.list(cache)) {
      cached =
          entries
              .map(entry -> "" + entry.getFileName())
              .collect(Collectors.toCollection(HashSet::new));
    }
    for (String directory : files.keySet().stream().map(ClusterPaths::parent).distinct().toList()) {
      Files.createDirectories(local.resolve(directory));
    }
    Map<String, FileStat> missing = new TreeMap<>();
    for (Map.Entry<String, FileStat> file : files.entrySet()) {
      if (!cached.remove(key(file))
          || !link(cache.resolve(key(file)), local.resolve(file.getKey()))) {
        missing.put(file.getKey(), file.getValue());
      }
    }
    for (String obsolete : cached) {
      Files.deleteIfExists(cache.resolve(obsolete));
    }
    git.download(missing, local);
    for (Map.Entry<String, FileStat> file : missing.entrySet()) {
      var _ = link(local.resolve(file.getKey()), cache.resolve(key(file)));
    }
    return all;
  }

  private static String key(Map.Entry<String, FileStat> file) {
    FileStat stat = file.getValue();
    return file.getKey().replace('/', '-') + "-" + stat.inode() + "-" + stat.size();
  }

  /** Returns false if a concurrent operation has removed the one name or created the other. */
  private static boolean link(Path existing, Path name) throws IOException {
    try {
      Files.createLink(name, existing);
      return true;
    } catch (NoSuchFileException | FileAlreadyExistsException _) {
      return false;
    }
  }
}
