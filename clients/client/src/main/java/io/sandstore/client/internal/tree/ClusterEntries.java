package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Adapts a {@link TreeWalk} to a copy. A followed link to a directory starts a nested walk. */
final class ClusterEntries implements Entries {
  private record Nested(TreeWalk walk, String path, int depth) {}

  private final SandstoreClient client;
  private final Outages outages;
  private final String root;
  private final FileStat top;
  private final CopySource.Scan scan;
  private final int layoutBytes;
  private final ArrayDeque<Nested> walks = new ArrayDeque<>();

  /** The inodes of the directories above the current entry. */
  private final ArrayDeque<Long> ancestors = new ArrayDeque<>();

  ClusterEntries(
      SandstoreClient client,
      Outages outages,
      String root,
      FileStat top,
      CopySource.Scan scan,
      int layoutBytes) {
    this.client = client;
    this.outages = outages;
    this.root = root;
    this.top = top;
    this.scan = scan;
    this.layoutBytes = layoutBytes;
    walks.push(new Nested(walk(root, top), "", 0));
  }

  private TreeWalk walk(String path, FileStat stat) {
    TreeWalk walk = new TreeWalk(client.parts(), path, stat).withLayouts(layoutBytes);
    return scan == CopySource.Scan.READABLE_TARGET ? walk.onUnreadable((_, _) -> {}) : walk;
  }

  @Override
  public @Nullable CopyEntry next() throws IOException {
    while (!walks.isEmpty()) {
      Nested current = walks.getFirst();
      TreeEntry found = advance(current.walk);
      if (found == null) {
        walks.pop();
        continue;
      }
      String path = found.below(current.path);
      int depth = current.depth + found.depth();
      check(found, path);
      while (ancestors.size() > depth) {
        ancestors.pop();
      }
      if (found.stat().isDirectory()) {
        ancestors.push(found.stat().inode());
      }
      if (!found.stat().isSymlink()
          || scan != CopySource.Scan.FOLLOWING_LINKS
          || !follow(path, depth)) {
        return new CopyEntry(
            path, depth, found.parent(), found.stat(), linkTarget(found), layout(found));
      }
    }
    return null;
  }

  private @Nullable TreeEntry advance(TreeWalk walk) throws IOException {
    try {
      return outages.get(() -> Optional.ofNullable(walk.next())).orElse(null);
    } catch (PosixException e) {
      if (e.errno() == Errno.EACCES && scan == CopySource.Scan.READABLE_TARGET) {
        return null;
      }
      throw e;
    }
  }

  private void check(TreeEntry found, String path) throws IOException {
    String name = found.name();
    if (found.depth() == 0 || scan == CopySource.Scan.READABLE_TARGET) {
      return;
    } else if (name.isEmpty() || name.equals(".") || name.equals("..") || name.indexOf('/') >= 0) {
      throw new NotCopiedException(path, "refusing a name that leads out of its directory");
    } else if (found.stat().links() == 0) { // Its attributes are blank, so it would appear empty.
      throw new PosixException(
          Errno.EACCES, CopyEntry.join(root, path) + ": cannot search its directory");
    }
  }

  private boolean follow(String path, int depth) throws IOException {
    String link = CopyEntry.join(root, path);
    Optional<FileStat> target =
        outages
            .get(
                () ->
                    Attempts.get(
                        () -> client.stat(link),
                        Errno.ENOENT,
                        Errno.ENOTDIR,
                        Errno.ELOOP,
                        Errno.EACCES))
            .filter(stat -> !ancestors.contains(stat.inode()));
    target.ifPresent(stat -> walks.push(new Nested(walk(link, stat), path, depth)));
    return target.isPresent();
  }

  private String linkTarget(TreeEntry found) throws IOException {
    String listed = found.listed().getTarget();
    return found.stat().isSymlink() && listed.isEmpty()
        ? outages.get(client.inode(found.stat().inode())::readlink)
        : listed;
  }

  private static @Nullable List<Extent> layout(TreeEntry found) {
    DirectoryEntry listed = found.listed();
    return listed.getMoreExtents() || listed.getExtentsCount() == 0
        ? null
        : listed.getExtentsList();
  }

  @Override
  public void skip() {
    walks.getFirst().walk.skip();
  }

  @Override
  public void seek(String path) {
    walks.clear();
    walks.push(new Nested(walk(root, top).startAt(path), "", 0));
  }
}
