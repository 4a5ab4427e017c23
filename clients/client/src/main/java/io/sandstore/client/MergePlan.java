package io.sandstore.client;

import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Everything that merging a workspace would change in its source, at one point in time. {@link
 * Workspaces#plan} creates it, and {@link Workspaces#merge(MergePlan)} applies exactly this or
 * nothing. Paths are relative to the workspace and come from untrusted input. Thread-safe.
 */
public interface MergePlan {

  /** The versions of a path. */
  enum Side {
    /** When the workspace was created. Absent if the workspace does not keep that data. */
    BASE,
    SOURCE,
    WORKSPACE,
    /** After the merge. For an unresolved conflict in a text file, it has markers. */
    RESULT
  }

  /**
   * A path that changes in the source, or conflicts.
   *
   * @param before the file in the source, which for a rename is at {@code renamedFrom}
   * @param after the type, mode and size of what lands; for a conflict, the workspace's file
   * @param attributes those that change, named as in {@link TreeDiff#attributes}
   * @param combined the result has edits from both sides
   * @param conflict the reason, while the conflict is unresolved
   */
  record Change(
      String path,
      TreeDiff.Kind kind,
      Optional<FileStat> before,
      Optional<FileStat> after,
      Optional<String> renamedFrom,
      List<String> attributes,
      boolean combined,
      Optional<String> conflict) {}

  /**
   * The workspace's changes to files that git ignores.
   *
   * @param path the topmost ignored directory, or the directory of single ignored files; "" for the
   *     top
   * @param files the number of changed paths
   * @param reason why they land or not
   * @param paths the files, with what landing does to each in the source. A new directory with more
   *     than 100,000 entries has none.
   */
  record Ignored(
      String path, long files, boolean lands, String reason, Map<String, TreeDiff.Kind> paths) {
    public Ignored(String path, long files, boolean lands, String reason) {
      this(path, files, lands, reason, Map.of());
    }

    /** Returns the files that the merge deletes in the source. */
    public List<String> deleted() {
      return paths.keySet().stream()
          .filter(file -> lands && paths.get(file) == TreeDiff.Kind.REMOVED)
          .toList();
    }

    /** Returns the files of the source that the merge replaces. */
    public List<String> replaced() {
      return paths.keySet().stream()
          .filter(file -> lands && paths.get(file) == TreeDiff.Kind.CHANGED)
          .toList();
    }
  }

  /**
   * A branch that brings the workspace's commits into a repository of the source.
   *
   * @param repository the directory that holds {@code .git}; "" for the top
   * @param commits the number of commits that the source's current branch lacks
   * @param subjects those of the newest commits; there may be fewer than {@code commits}
   */
  record Branch(
      String repository, String name, String commit, int commits, List<String> subjects) {}

  /** Returns the absolute path of the workspace. */
  String workspace();

  /** Returns the absolute path of its source. */
  String source();

  /**
   * Returns 32 hexadecimal digits that change whenever anything that would land changes. They
   * depend neither on the resolutions nor on changes to unrelated paths of the source.
   */
  String version();

  /**
   * Returns the changes and conflicts by path, without ignored files and without the {@code .git}
   * directories that the source has.
   */
  List<Change> changes();

  /** Returns the changes that have an unresolved conflict. */
  default List<Change> conflicts() {
    return changes().stream().filter(change -> change.conflict().isPresent()).toList();
  }

  List<Ignored> ignored();

  List<Branch> branches();

  /** Returns what else a reviewer should know, such as changed hooks that do not land. */
  List<String> notes();

  /**
   * Returns a file's contents or a link's target, or empty if that side has neither. It reads the
   * cluster, so it may show changes that are newer than the plan; merging then fails.
   *
   * @throws PosixException EFBIG if there are more than {@code bytesMax} bytes
   */
  Optional<byte[]> read(Change change, Side side, int bytesMax) throws IOException;

  /**
   * Like {@link #read} for many changes, by path. Leaves out what is absent, unreadable or above
   * the bound.
   */
  Map<String, byte[]> readAll(List<Change> changes, Side side, int bytesMax) throws IOException;
}
