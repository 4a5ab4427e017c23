package io.sandstore.mount;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.mount.internal.files.MountedTree;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.function.BooleanSupplier;

/**
 * Serves the requests with which the kernel turns a file handle into a file (decision 133).
 * Thread-safe.
 *
 * <p>It looks up "." in a node that it has forgotten. For a directory it then repeats up to a known
 * one: look up "..", list that to learn the name, and look the name up. As on a local file system,
 * these steps need no permission. What the caller then does with the file is checked as always.
 */
final class HandleLookups {

  private static final int ASCENTS_MAX = 1024;
  private static final int REACHED_MAX = 4096;
  private static final String SNAPSHOTS = ".snapshots";

  /** A thread has gone from a directory to its parent, and has yet to look up its name. */
  private record Ascent(int thread, long parent, DirectoryPage.Entry child) {}

  private record Reached(long nanos, long invalidations) {}

  private final SandstoreClient client;
  private final NodeIds ids;
  private final KernelCache kernel;
  private final InodeCache inodes;
  private final MountedTree tree;

  /** By the directory that was left. Guarded by this. */
  private final SequencedMap<Long, Ascent> ascents = new LinkedHashMap<>();

  private final LruMap<Long, Reached> reached = new LruMap<>(REACHED_MAX);

  HandleLookups(SandstoreClient client, NodeIds ids, KernelCache kernel) {
    this.client = client;
    this.ids = ids;
    this.kernel = kernel;
    this.inodes = kernel.inodes();
    this.tree = new MountedTree(client, inodes, ids.root());
  }

  static boolean isDots(String name) {
    return name.equals(".") || name.equals("..");
  }

  /**
   * Looks up "." or "..". The node can be any number, because handles can be forged.
   *
   * @throws PosixException ESTALE unless the node has a name below the mount's root
   */
  InodeCache.Inode lookUpDots(FuseRequest request, String dots) throws IOException {
    long inode = request.node();
    try {
      if (dots.equals(".")) {
        tree.requireInside(inode);
        return inodes.stat(inode);
      }
      long parent = tree.parent(inode);
      if (inode != ids.root()) {
        var child = new DirectoryPage.Entry(nameOf(inode, parent), inodes.stat(inode).stat());
        ascended(new Ascent(request.pid(), parent, child));
      }
      return inodes.stat(parent);
    } catch (PosixException e) {
      throw e.errno() == Errno.EACCES || e.errno() == Errno.ENOENT ? stale(inode) : e;
    }
  }

  private String nameOf(long directory, long parent) throws IOException {
    Optional<String> listed =
        tree.search(parent, entry -> entry.stat().inode() == directory, last -> last);
    if (listed.isEmpty() && inodes.lookup(client, parent, SNAPSHOTS).stat().inode() != directory) {
      throw stale(directory);
    }
    return listed.orElse(SNAPSHOTS);
  }

  private static PosixException stale(long inode) {
    return new PosixException(Errno.ESTALE, "inode " + inode + " is not in the mount");
  }

  private synchronized void ascended(Ascent ascent) {
    ascents.putLast(ascent.child.stat().inode(), ascent);
    if (ascents.size() > ASCENTS_MAX) {
      ascents.pollFirstEntry();
    }
  }

  /**
   * Returns the listing for an OPENDIR in which the kernel searches for a name. It has only the
   * directories that the thread came from, even if they are hidden.
   *
   * @param flags the kernel has none, unlike a program, which has O_DIRECTORY or O_LARGEFILE
   */
  Optional<OpenDirectory.Pages> listingForKernel(FuseRequest request, int flags) {
    List<DirectoryPage.Entry> children = flags == 0 ? childrenLeft(request) : List.of();
    return children.isEmpty()
        ? Optional.empty()
        : Optional.of(
            after ->
                new DirectoryPage(
                    children.stream().filter(child -> child.name().compareTo(after) > 0).toList(),
                    false));
  }

  private synchronized List<DirectoryPage.Entry> childrenLeft(FuseRequest request) {
    return ascents.values().stream()
        .filter(ascent -> ascent.thread == request.pid() && ascent.parent == request.node())
        .map(Ascent::child)
        .sorted(Comparator.comparing(DirectoryPage.Entry::name))
        .toList();
  }

  /** Returns the result of the lookup that completes an ascent, and otherwise empty. */
  Optional<InodeCache.Inode> descend(FuseRequest request, String name) throws IOException {
    Optional<FileStat> left = takeAscent(request, name);
    return left.isEmpty()
        ? Optional.empty()
        : Optional.of(inodes.lookup(client, request.node(), name))
            .filter(found -> found.stat().inode() == left.get().inode());
  }

  private synchronized Optional<FileStat> takeAscent(FuseRequest request, String name) {
    if (ascents.isEmpty()) {
      return Optional.empty();
    }
    Optional<FileStat> left =
        childrenLeft(request).stream()
            .filter(child -> child.name().equals(name))
            .map(DirectoryPage.Entry::stat)
            .findFirst();
    left.ifPresent(child -> ascents.remove(child.inode()));
    return left;
  }

  // --- Nodes that the kernel still has, and resolves without a lookup ---

  /** Records that the kernel is given a node by its name, or that it was found below the root. */
  void reached(long inode) {
    reached.put(inode, new Reached(inodes.clock().nanos(), kernel.invalidations()));
  }

  /**
   * Rejects an OPEN of a deleted file, which the cluster keeps for a while. One that a path has
   * just led to is left alone, because that open may have raced with its replacement.
   *
   * @param isHeld whether a descriptor keeps the file alive
   * @throws PosixException ESTALE
   */
  void requireNotDeleted(long inode, BooleanSupplier isHeld) throws IOException {
    if (reached.get(inode).filter(this::isRecent).isEmpty()
        && inodes.stat(inode).stat().links() == 0
        && !isHeld.getAsBoolean()) {
      throw stale(inode);
    }
  }

  /**
   * Rejects a node that another client has moved out of the mounted directory. Sends no request if
   * a path has just led to it.
   *
   * @throws PosixException ESTALE
   */
  void requireNotMovedOut(long inode) throws IOException {
    if (ids.directory().isCluster() || reached.get(inode).filter(this::isCurrent).isPresent()) {
      return;
    }
    try {
      if (inode != ids.root()) {
        var _ = client.inode(inode).parentBelow(ids.root());
      }
      reached(inode);
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE || hasName(inode)) {
        throw e;
      }
    }
  }

  private boolean isCurrent(Reached last) {
    return last.invalidations == kernel.invalidations() && isRecent(last);
  }

  private boolean isRecent(Reached last) {
    return inodes.clock().nanos() - last.nanos < KernelCache.TIMEOUT_WITH_DELAY.toNanos();
  }

  private boolean hasName(long inode) throws IOException {
    try {
      return inodes.stat(inode).stat().links() > 0;
    } catch (PosixException e) {
      MountedTree.requireUnreachable(e);
      return false;
    }
  }
}
