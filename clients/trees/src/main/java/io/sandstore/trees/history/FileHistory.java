package io.sandstore.trees.history;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeDiff;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Finds out from snapshots how a path has changed, and what was deleted below it. */
public final class FileHistory {
  private static final int TREES_MAX = 100_000;

  /**
   * The differences between two versions of a directory.
   *
   * @param complete false if there may be more
   */
  public record Changes(int added, int deleted, int changed, boolean complete) {
    private static final int PAGES_MAX = 16;
    private static final Changes UNKNOWN = new Changes(0, 0, 0, false);

    public static Changes between(SandstoreClient client, Version before, Version after)
        throws IOException {
      if (!before.stat().isDirectory() || !after.stat().isDirectory()) {
        return UNKNOWN;
      }
      TreeDiff diff = TreeDiff.withoutReading(client, before.path(), after.path());
      return Attempts.get(() -> count(diff), Errno.EACCES, Errno.ENOENT).orElse(UNKNOWN);
    }

    private static Changes count(TreeDiff diff) throws IOException {
      int added = 0;
      int deleted = 0;
      int changed = 0;
      for (int pages = 0; pages < PAGES_MAX && diff.hasMore(); pages++) {
        for (TreeDiff.Entry entry : diff.nextPage()) {
          switch (entry.kind()) {
            case ADDED -> added++;
            case REMOVED -> deleted++;
            case CHANGED, ATTRIBUTES -> changed++;
          }
        }
      }
      return new Changes(added, deleted, changed, !diff.hasMore());
    }

    public boolean isEmpty() {
      return complete && added + deleted + changed == 0;
    }

    public String text() {
      return equals(UNKNOWN)
          ? "directory"
          : "+%d -%d ~%d%s".formatted(added, deleted, changed, complete ? "" : " or more");
    }
  }

  /** A version and, for a directory, its differences from the version before. */
  public record Row(Version version, Changes changes) {}

  /** A path that no longer exists, and the newest version that has it. */
  public record Deleted(String path, Version version) {}

  private FileHistory() {}

  /** Returns the distinct versions of a path, oldest first, each from its newest snapshot. */
  public static List<Row> distinct(SandstoreClient client, String path) throws IOException {
    List<Row> rows = new ArrayList<>();
    for (Version version : Version.all(client, path)) {
      if (rows.isEmpty()) {
        rows.add(new Row(version, Changes.UNKNOWN));
        continue;
      }
      Version before = rows.getLast().version;
      Changes changes = Changes.between(client, before, version);
      boolean same = changes.isEmpty() || isSameFile(before, version.stat());
      rows.add(new Row(version, same ? rows.removeLast().changes : changes));
    }
    return rows;
  }

  private static boolean isSameFile(Version before, FileStat now) {
    return !now.isDirectory()
        && before.hasContentsOf(now)
        && before.stat().ctime().equals(now.ctime());
  }

  /**
   * Returns the topmost entries that a directory lacks, at any depth.
   *
   * @param versions of the directory, in the order in which to search them
   */
  public static List<Deleted> deleted(
      SandstoreClient client, String directory, List<Version> versions, int limit)
      throws IOException {
    Map<String, Deleted> found = new LinkedHashMap<>();
    for (Version version : versions) {
      MissingEntries.Visitor collect =
          (source, target) -> {
            if (!found.containsKey(target)) {
              Version last = new Version(version.time(), source, client.lstat(source));
              found.put(target, new Deleted(target, last));
            }
            return found.size() < limit;
          };
      if (version.stat().isDirectory()
          && !new MissingEntries(client, collect, _ -> {}).search(version.path(), directory)) {
        break;
      }
    }
    addRemovedTrees(client, directory, found, limit);
    return List.copyOf(found.values());
  }

  /**
   * Returns the removed subdirectories that have a snapshot of their own from after a version.
   *
   * @param version of the directory; without one, only the last removal counts
   */
  public static List<Deleted> removedSince(
      SandstoreClient client, String directory, List<Version> version) throws IOException {
    List<Deleted> trees = new ArrayList<>();
    for (Deleted deleted : deleted(client, directory, version, TREES_MAX)) {
      if (deleted.version.stat().isDirectory()) {
        List<Version> all = Version.all(client, deleted.path);
        if (!all.isEmpty()
            && version.stream().allMatch(old -> all.getLast().time().isAfter(old.time()))) {
          trees.add(new Deleted(deleted.path, all.getLast()));
        }
      }
    }
    return version.isEmpty() ? trees.stream().limit(1).toList() : trees;
  }

  /** Adds the directories of which only their own snapshots are left, newest first. */
  private static void addRemovedTrees(
      SandstoreClient client, String directory, Map<String, Deleted> found, int limit)
      throws IOException {
    List<Snapshots.Details> snapshots =
        Attempts.get(
                () -> new Snapshots(client).listWithoutSizes(directory),
                Errno.ENOENT,
                Errno.ENOTDIR,
                Errno.EACCES)
            .orElse(List.of());
    for (Snapshots.Details snapshot : snapshots.reversed()) {
      String path = ClusterPaths.join(directory, snapshot.removedPath());
      Deleted known = found.get(path);
      if (snapshot.removedPath().isEmpty()
          || snapshot.removedPath().contains("/")
          || (known == null
              ? found.size() >= limit
              : known.version.time().isAfter(snapshot.created()))
          || ClusterFiles.find(client, path, false).isPresent()) {
        continue;
      }
      String source = Snapshots.path(directory, snapshot.name());
      if (Attempts.run(
          () -> client.access(source, SandstoreClient.READ), Errno.EACCES, Errno.ENOENT)) {
        found.put(
            path, new Deleted(path, new Version(snapshot.created(), source, client.stat(source))));
      }
    }
  }
}
