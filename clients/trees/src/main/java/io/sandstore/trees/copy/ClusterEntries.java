package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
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

  /** Marks of directories that could not be listed. They precede {@link #held}. */
  private final ArrayDeque<CopyEntry> marks = new ArrayDeque<>();

  private @Nullable TreeEntry held;
  private boolean returnedMark;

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
    startWalk(top, "", 0);
  }

  private TreeWalk startWalk(FileStat stat, String path, int depth) {
    TreeWalk walk =
        new TreeWalk(client.parts(), ClusterPaths.join(root, path), stat)
            .withLayouts(layoutBytes)
            .onUnreadable(
                (directory, cause) ->
                    marks.add(
                        CopyEntry.unreadable(
                            directory.below(path), depth + directory.depth(), cause)));
    walks.push(new Nested(walk, path, depth));
    return walk;
  }

  @Override
  public @Nullable CopyEntry next() throws IOException {
    CopyEntry entry = nextOrMark();
    returnedMark = entry != null && entry.error() != null;
    return entry;
  }

  private @Nullable CopyEntry nextOrMark() throws IOException {
    while (!walks.isEmpty()) {
      Nested current = walks.getFirst();
      if (held == null && marks.isEmpty()) {
        held = advance(current);
      }
      if (!marks.isEmpty()) {
        return marks.remove();
      }
      TreeEntry found = held;
      held = null;
      if (found == null) {
        walks.pop();
        continue;
      }
      String path = found.below(current.path);
      int depth = current.depth + found.depth();
      requirePlainName(found, path);
      if (found.depth() > 0
          && found.stat().links() == 0) { // Blank attributes: it would look empty.
        current.walk.skip();
        return CopyEntry.unreadable(
            path, depth, new PosixException(Errno.EACCES, "cannot search its directory"));
      }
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

  private @Nullable TreeEntry advance(Nested current) throws IOException {
    try {
      return outages.get(() -> Optional.ofNullable(current.walk.next())).orElse(null);
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      marks.add(CopyEntry.unreadable(current.path, current.depth, e));
      return null;
    }
  }

  private static void requirePlainName(TreeEntry found, String path) throws IOException {
    String name = found.name();
    if (found.depth() > 0
        && (name.isEmpty() || name.equals(".") || name.equals("..") || name.indexOf('/') >= 0)) {
      throw new NotCopiedException(path, "refusing a name that leads out of its directory");
    }
  }

  private boolean follow(String path, int depth) throws IOException {
    String link = ClusterPaths.join(root, path);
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
    target.ifPresent(stat -> startWalk(stat, path, depth));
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
    if (!returnedMark) {
      walks.getFirst().walk.skip();
    }
  }

  @Override
  public void seek(String path) {
    walks.clear();
    startWalk(top, "", 0).startAt(path);
  }
}
