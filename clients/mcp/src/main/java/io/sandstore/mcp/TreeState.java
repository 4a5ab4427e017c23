package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Identifies the contents of a tree of any size, for a plan.
 *
 * @param text changes with the tree
 * @param version the cluster's version, which a promotion checks atomically; empty if the tree is
 *     too large to have one
 */
record TreeState(String text, Optional<String> version) {

  /** Fails with EACCES unless the caller can list the whole tree. */
  static TreeState of(Cluster cluster, String top) throws IOException {
    Optional<String> version = Attempts.get(() -> cluster.workspaces().version(top), Errno.E2BIG);
    return new TreeState(version.isPresent() ? version.get() : hash(cluster, top), version);
  }

  private static String hash(Cluster cluster, String top) throws IOException {
    MessageDigest digest = Digests.create("SHA-256");
    TreeWalk walk = TreeWalk.of(cluster.client().parts(), top);
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      digest.update((entry.path() + "\0" + attributes(entry.stat())).getBytes(UTF_8));
    }
    return HexFormat.of().formatHex(digest.digest());
  }

  /** Omits a directory's times, so that temporary files and snapshots in it do not count. */
  private static List<Object> attributes(FileStat stat) {
    return stat.isDirectory()
        ? List.of(stat.inode(), stat.mode(), stat.uid(), stat.gid())
        : List.of(stat.inode(), stat.size(), stat.mtime(), stat.ctime());
  }
}
