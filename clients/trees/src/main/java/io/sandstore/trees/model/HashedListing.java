package io.sandstore.trees.model;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Lists a tree with the recorded hashes of its files, which a {@code TreeWalk} returns only to
 * root. The order is that of a walk. Paths are relative to the top.
 */
public record HashedListing(SandstoreClient client, String top) {

  private static final int PAGE_ENTRIES = 1000;

  /**
   * @param hash empty for a directory, and for a file without a recorded hash
   */
  public record Entry(String path, FileStat stat, String hash) {
    public HashedFile file() {
      return new HashedFile(path, stat.size(), hash);
    }
  }

  public Optional<Entry> find(String path) throws IOException {
    return new WholeFiles(client)
        .findNoFollow(ClusterPaths.join(top, path), WholeFiles.SUMS)
        .map(found -> entry(path, found));
  }

  /** Returns everything below the top. */
  public List<Entry> all() throws IOException {
    return page("", true, "", Integer.MAX_VALUE);
  }

  /** Returns everything but directories. */
  public List<HashedFile> files() throws IOException {
    return all().stream().filter(entry -> !entry.stat.isDirectory()).map(Entry::file).toList();
  }

  /**
   * Returns up to {@code limit} entries of a directory.
   *
   * @param after the last entry of the previous page, relative to the directory; or empty
   */
  public List<Entry> page(String directory, boolean recursive, String after, int limit)
      throws IOException {
    List<Entry> entries = new ArrayList<>();
    collect(directory, recursive, after, limit, entries);
    return entries;
  }

  private void collect(String directory, boolean deep, String after, int limit, List<Entry> into)
      throws IOException {
    String[] position = after.split("/", 2);
    String last = position[0];
    if (deep && !last.isEmpty()) {
      String interrupted = ClusterPaths.join(directory, last);
      String rest = position.length > 1 ? position[1] : "";
      Attempts.run(() -> collect(interrupted, true, rest, limit, into), Errno.ENOTDIR);
    }
    for (boolean more = true; more && into.size() < limit; ) {
      WholeFiles.Page page =
          new WholeFiles(client)
              .list(ClusterPaths.join(top, directory), last, PAGE_ENTRIES, WholeFiles.SUMS);
      for (WholeFiles.Described each : page.entries()) {
        if (into.size() == limit) {
          return;
        }
        last = each.name();
        String path = ClusterPaths.join(directory, last);
        into.add(entry(path, each));
        if (deep && each.stat().isDirectory()) {
          collect(path, true, "", limit, into);
        }
      }
      more = page.more();
    }
  }

  private static Entry entry(String path, WholeFiles.Described found) {
    FileStat stat = found.stat();
    return new Entry(path, stat, stat.isFile() ? HashedFile.recordedIn(found.xattrs()) : "");
  }
}
