package io.sandstore.client;

import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Opens the way to a directory through the private directories above it. Each becomes a passage
 * (mode 711) after its entries, which it has guarded so far, have become private themselves.
 */
final class Passages {

  /** A uid that owns nothing. */
  static final int STRANGER = -2;

  private static final int NOT_OWNER = 077;

  private record Ancestor(String path, long inode) {}

  private final SandstoreClient client;

  /** From the first one that is closed down to the target's parent. */
  private final List<Ancestor> ancestors;

  private Passages(SandstoreClient client, List<Ancestor> ancestors) {
    this.client = client;
    this.ancestors = ancestors;
  }

  /**
   * Finds the directories that keep a user from a path, and changes nothing.
   *
   * @throws PosixException EEXIST if opening one would change what others can read
   */
  static Passages to(SandstoreClient client, String path, Identity user) throws IOException {
    List<Ancestor> ancestors = new ArrayList<>();
    String target = path.replaceAll("/+$", "");
    for (int end = target.indexOf('/', 1); end > 0; end = target.indexOf('/', end + 1)) {
      String above = target.substring(0, end);
      FileStat directory = client.stat(above);
      if (!ancestors.isEmpty() || !maySearch(user, directory)) {
        requireOwnersOnly(client, path, above, directory);
        ancestors.add(new Ancestor(above, directory.inode()));
      }
    }
    return new Passages(client, ancestors);
  }

  static boolean maySearch(Identity user, FileStat directory) {
    boolean member = user.gid() == directory.gid() || user.groups().contains(directory.gid());
    int shift = user.uid() == directory.uid() ? 6 : member ? 3 : 0;
    return (directory.mode() >> shift & 1) != 0;
  }

  private static void requireOwnersOnly(
      SandstoreClient client, String target, String path, FileStat directory) throws IOException {
    int mode = directory.mode();
    if (directory.gid() != directory.uid() && (mode >> 3 & ~mode & 7) != 0) {
      throw inTheWay(target, path, "is shared with a group");
    }
    if (directory.uid() != 0) {
      forOpenEntries(
          client,
          path,
          directory,
          entry -> {
            if (entry.uid() != 0 && entry.uid() != directory.uid()) {
              throw inTheWay(target, path, "has entries of several owners");
            }
          });
    }
  }

  private static PosixException inTheWay(String target, String path, String why) {
    return new PosixException(
        Errno.EEXIST,
        "cannot open the way to %s: %s %s; share %s too, or move the directory out of it"
            .formatted(target, path, why, path));
  }

  boolean isOpen() {
    return ancestors.isEmpty();
  }

  void open() throws IOException {
    for (Ancestor ancestor : ancestors) {
      SandInode inode = client.inode(ancestor.inode);
      FileStat directory = inode.stat();
      closeEntries(ancestor.path, directory);
      inode.setattr(AttributeChange.NONE.withMode((directory.mode() & ~NOT_OWNER) | 011));
      closeEntries(ancestor.path, directory); // Those that were created meanwhile.
    }
  }

  /** The directory's owner keeps an admin's entries, which it could read so far. */
  private void closeEntries(String path, FileStat directory) throws IOException {
    forOpenEntries(
        client,
        path,
        directory,
        entry -> {
          AttributeChange mode = AttributeChange.NONE.withMode(entry.mode() & ~NOT_OWNER);
          AttributeChange change =
              entry.uid() == 0 ? mode.withOwner(directory.uid(), directory.gid()) : mode;
          Attempts.run(() -> client.inode(entry.inode()).setattr(change), Errno.ESTALE);
        });
  }

  private interface Visitor {
    void visit(FileStat entry) throws IOException;
  }

  private static void forOpenEntries(
      SandstoreClient client, String path, FileStat directory, Visitor visitor) throws IOException {
    TreeWalk walk = new TreeWalk(client.parts(), path, directory).maxDepth(1);
    for (TreeEntry entry; (entry = walk.next()) != null; ) {
      FileStat stat = entry.stat();
      if (entry.depth() > 0 && !stat.isSymlink() && (stat.mode() & NOT_OWNER) != 0) {
        visitor.visit(stat);
      }
    }
  }
}
