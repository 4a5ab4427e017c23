package io.sandstore.mount;

import io.sandstore.mount.internal.files.MountRoot;
import java.util.function.IntSupplier;

/**
 * Maps between inodes and the kernel's node IDs. A cluster that replaces another one reuses its
 * inode numbers, so the upper bits of a node ID count the clusters that this mount has served.
 *
 * @param clusterTag tells this cluster's files from those of others in the kernel's file handles
 */
record NodeIds(int generation, MountRoot directory, IntSupplier clusterTag) {

  static final long ROOT = 1;

  private static final int INODE_BITS = 53;

  NodeIds(int generation) {
    this(generation, MountRoot.CLUSTER, () -> 0);
  }

  /** Returns the inode of the directory that is mounted. */
  long root() {
    return directory.inode();
  }

  /** Returns true if the mounted directory was in an earlier cluster. */
  boolean hasLostRoot() {
    return generation > 0 && !directory.isCluster();
  }

  /** Returns the generation of a node in the kernel, for which that of the root must be 0. */
  int kernelGeneration(long inode) {
    return inode == root() ? 0 : clusterTag.getAsInt();
  }

  long node(long inode) {
    long swapped = swapRoots(inode);
    return swapped == ROOT ? ROOT : swapped | (long) generation << INODE_BITS;
  }

  private long swapRoots(long number) {
    if (number == root()) {
      return ROOT;
    }
    return number == ROOT ? root() : number;
  }

  /**
   * @throws KernelException ESTALE for a node of an earlier cluster
   */
  long inode(long node) throws KernelException {
    long inode = swapRoots(node & ((1L << INODE_BITS) - 1));
    if (node != 0 && (node(inode) != node || hasLostRoot())) {
      throw new KernelException(KernelException.ESTALE, "the file's cluster no longer exists");
    }
    return inode;
  }
}
