package io.sandstore.mount.internal.files;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** Finds where an inode is below a mount's root, since paths cannot lead upwards. Thread-safe. */
public final class MountedTree {

  /** The most pages of listings that one search from the root reads. */
  private static final int SEARCH_PAGES_MAX = 1000;

  private final SandstoreClient client;
  private final InodeCache inodes;
  private final long root;

  public MountedTree(SandstoreClient client, InodeCache inodes, long root) {
    this.client = client;
    this.inodes = inodes;
    this.root = root;
  }

  /**
   * Returns a directory that names an inode. The root is its own parent.
   *
   * @throws PosixException ESTALE if the inode has no name below the root
   */
  public long parent(long inode) throws IOException {
    if (inode == root) {
      return root;
    }
    OptionalLong parent = client.inode(inode).parentBelow(root);
    return parent.isPresent() ? parent.getAsLong() : searchParent(inode);
  }

  /**
   * Verifies that an inode is the root or has a name below it.
   *
   * @throws PosixException ESTALE otherwise
   */
  public void requireInside(long inode) throws IOException {
    if (inode != root
        && client.inode(inode).parentBelow(root).isEmpty()
        && (root != MountRoot.CLUSTER.inode() || inodes.stat(inode).stat().links() == 0)) {
      var _ = searchParent(inode);
    }
  }

  /**
   * Returns the name of a directory's first entry that matches.
   *
   * @param skip maps the last name of a page to the position after which the search continues
   */
  public Optional<String> search(
      long directory, Predicate<DirectoryPage.Entry> wanted, UnaryOperator<String> skip)
      throws IOException {
    String after = "";
    while (true) {
      DirectoryPage page = inodes.list(client, directory, after);
      Optional<DirectoryPage.Entry> found = page.entries().stream().filter(wanted).findFirst();
      if (found.isPresent() || !page.more()) {
        return found.map(DirectoryPage.Entry::name);
      }
      after = skip.apply(page.entries().getLast().name());
    }
  }

  /** Searches breadth first, for nodes of release 0.5.0. */
  private long searchParent(long wanted) throws IOException {
    record Page(long directory, String after) {}
    Deque<Page> pending = new ArrayDeque<>(List.of(new Page(root, "")));
    for (int pages = 0; pages < SEARCH_PAGES_MAX && !pending.isEmpty(); pages++) {
      Page page = pending.removeFirst();
      DirectoryPage listed = list(page.directory(), page.after());
      for (DirectoryPage.Entry entry : listed.entries()) {
        if (entry.stat().inode() == wanted) {
          return page.directory();
        }
        if (entry.stat().isDirectory() && pending.size() < SEARCH_PAGES_MAX) {
          pending.addLast(new Page(entry.stat().inode(), ""));
        }
      }
      if (listed.more()) {
        pending.addLast(new Page(page.directory(), listed.entries().getLast().name()));
      }
    }
    throw new PosixException(Errno.ESTALE, "cannot find inode " + wanted + " in the mount");
  }

  private DirectoryPage list(long directory, String after) throws IOException {
    try {
      return inodes.list(client, directory, after);
    } catch (PosixException e) {
      requireUnreachable(e);
      return new DirectoryPage(List.of(), false);
    }
  }

  /** Rethrows an error unless it means that an inode is removed or off limits. */
  public static void requireUnreachable(PosixException e) throws PosixException {
    if (e.errno() != Errno.ESTALE && e.errno() != Errno.EACCES) {
      throw e;
    }
  }
}
