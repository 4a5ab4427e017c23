package io.sandstore.workspaces.git;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.text.internal.Text;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A local copy of a git directory of the cluster: its references, its index and, on request, its
 * objects. It has neither the hooks nor the configuration. Git alone reads and changes the files,
 * so their formats do not matter here. Not thread-safe.
 */
final class Mirror {

  private static final Pattern COPIED =
      Pattern.compile(
          "HEAD|ORIG_HEAD|index|sharedindex\\.\\w+|packed-refs|refs|reftable|logs|info");
  private static final Pattern NOT_COPIED =
      Pattern.compile("info/(?!exclude$|attributes$).*|.*\\.lock");

  /** By a file in the git directory, the unfinished operation that it stands for. */
  private static final Map<String, String> OPERATIONS =
      Map.of(
          "MERGE_HEAD", "a merge",
          "rebase-merge", "a rebase",
          "rebase-apply", "a rebase",
          "CHERRY_PICK_HEAD", "a cherry-pick",
          "REVERT_HEAD", "a revert");

  final ClusterTree remote;
  final GitSettings settings;
  final Git git;
  final Path local;

  private final Set<String> topNames = new HashSet<>();
  private final Map<String, FileStat> files;
  private final Map<String, byte[]> originals;
  private Set<String> objectFiles = Set.of();

  static GitSettings settingsOf(ClusterTree remote, Scratch scratch) throws IOException {
    return GitSettings.read(scratch, remote.read("config"));
  }

  Mirror(ClusterTree remote, GitSettings settings, Scratch scratch) throws IOException {
    this.remote = remote;
    this.settings = settings;
    this.local = scratch.newDirectory();
    this.files = list(topNames);
    if (files.values().stream().mapToLong(FileStat::size).sum() > Git.MEMORY_BYTES_MAX) {
      throw Git.refusal(
          "the references, reflogs and index of %s exceed %s"
              .formatted(remote.top(), Text.bytes(Git.MEMORY_BYTES_MAX)));
    }
    remote.download(files, local);
    originals = readLocal();
    Files.createDirectories(local.resolve("objects/info"));
    Files.createDirectories(local.resolve("refs"));
    Files.writeString(local.resolve("config"), settings.format());
    this.git = Git.of(scratch, local, settings.values());
  }

  private Map<String, FileStat> list(Set<String> names) throws IOException {
    Map<String, FileStat> found = new TreeMap<>();
    OrderedTasks<Map<String, FileStat>> walks =
        OrderedTasks.ofQueries(remote.client().parts().host(), found::putAll);
    for (DirectoryPage.Entry entry : remote.client().readdir(remote.top())) {
      names.add(entry.name());
      if (COPIED.matcher(entry.name()).matches()) {
        walks.add(() -> remote.files(entry.name(), entry.stat()));
      }
    }
    walks.finish();
    found.keySet().removeIf(name -> NOT_COPIED.matcher(name).matches());
    return found;
  }

  /** Copies the objects of a source, and the boundary of its history if it is shallow. */
  void copyObjects() throws IOException {
    objectFiles = ObjectFiles.copy(remote, local, Set.of(), git.scratch());
    if (topNames.contains("shallow")) {
      Files.write(local.resolve("shallow"), remote.read("shallow"));
    }
  }

  /**
   * Copies the objects of a workspace that the mirror of its source lacks, and borrows the rest.
   */
  void copyObjectsBeyond(Mirror source) throws IOException {
    objectFiles = ObjectFiles.copy(remote, local, source.objectFiles, git.scratch());
    Files.writeString(
        local.resolve("objects/info/alternates"), source.local.resolve("objects") + "\n");
    if (source.topNames.contains("shallow")) {
      Files.copy(source.local.resolve("shallow"), local.resolve("shallow"));
    }
  }

  /** Returns the operation that someone has begun in the repository and not finished. */
  Optional<String> unfinishedOperation() {
    return topNames.stream()
        .sorted()
        .filter(OPERATIONS::containsKey)
        .map(OPERATIONS::get)
        .findFirst();
  }

  /** Returns the attributes that a file had in the cluster when it was copied. */
  Optional<FileStat> original(String name) {
    return Optional.ofNullable(files.get(name));
  }

  /** Changes whenever one of the copied files does. */
  String state() {
    return state(files);
  }

  private static String state(Map<String, FileStat> files) {
    ChangeDigest digest = new ChangeDigest();
    files.forEach((name, file) -> digest.add(name).add(version(file)));
    return HexFormat.of().formatHex(digest.finish().toByteArray());
  }

  /** Git replaces a file, or appends to it. */
  static String version(FileStat file) {
    return file.inode() + "/" + file.size();
  }

  /** Fails with ESTALE unless the copied files belong to one moment, which is the present. */
  void requireCurrent() throws IOException {
    if (!state(list(new HashSet<>())).equals(state())) {
      throw changed();
    }
  }

  PosixException changed() {
    return new PosixException(Errno.ESTALE, remote.top() + " keeps changing: try again");
  }

  /**
   * Returns the files that git has written here, and without contents those that it has removed.
   */
  SortedMap<String, Optional<byte[]>> changes() throws IOException {
    SortedMap<String, Optional<byte[]>> changes = new TreeMap<>();
    originals.keySet().forEach(name -> changes.put(name, Optional.empty()));
    readLocal()
        .forEach(
            (name, bytes) -> {
              changes.put(name, Optional.of(bytes));
              if (Arrays.equals(bytes, originals.get(name))) {
                changes.remove(name);
              }
            });
    return changes;
  }

  /** A disk that ignores case may spell a directory differently from the cluster. */
  private Map<String, byte[]> readLocal() throws IOException {
    Map<String, byte[]> contents = new HashMap<>();
    try (Stream<Path> paths =
        Files.find(local, 1, (top, _) -> COPIED.matcher("" + top.getFileName()).matches())) {
      for (Path top : paths.toList()) {
        try (Stream<Path> found =
            Files.find(top, Integer.MAX_VALUE, (_, file) -> file.isRegularFile())) {
          for (Path file : found.toList()) {
            contents.put(local.relativize(file).toString(), Files.readAllBytes(file));
          }
        }
      }
    }
    return contents;
  }
}
