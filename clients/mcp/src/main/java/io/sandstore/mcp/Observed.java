package io.sandstore.mcp;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.util.List;

/** A directory entry as a plan saw it. */
record Observed(String path, FileStat stat, long overwrites) {
  /** Reads an entry, and fails early if the user may not change its directory. */
  static Observed toChange(Cluster cluster, String path) throws IOException {
    WholeFiles.Described found = cluster.require(path);
    cluster.client().access(ClusterPaths.absoluteParent(path), SandstoreClient.WRITE);
    return new Observed(path, found.stat(), WholeFiles.overwrites(found.xattrs()));
  }

  /** Returns a string that changes with the contents, which for a directory are its whole tree. */
  String state(Cluster cluster) throws IOException {
    return path
        + "\0"
        + (stat.isDirectory()
            ? TreeState.of(cluster, path).text()
            : List.of(stat.inode(), stat.size(), overwrites, stat.mtime()).toString());
  }

  WholeFiles.Condition unchanged() {
    return new WholeFiles.Condition.Unchanged(stat);
  }

  String describe() {
    return Json.word(stat.type())
        + " "
        + path
        + (stat.isFile() ? " (" + stat.size() + " bytes)" : "");
  }
}
