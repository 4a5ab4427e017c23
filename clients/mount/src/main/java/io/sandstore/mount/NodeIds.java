package io.sandstore.mount;

/**
 * Maps between inodes and the kernel's node IDs. A cluster that replaces another one reuses its
 * inode numbers, so the upper bits of a node ID count the clusters that this mount has served.
 *
 * @param root the inode of the directory that is mounted
 */
record NodeIds(int generation, long root) {

  static final long ROOT = 1;

  private static final int INODE_BITS = 53;

  NodeIds(int generation) {
    this(generation, ROOT);
  }

  long node(long inode) {
    long swapped = swapRoots(inode);
    return swapped == ROOT ? ROOT : swapped | (long) generation << INODE_BITS;
  }

  private long swapRoots(long number) {
    if (number == root) {
      return ROOT;
    }
    return number == ROOT ? root : number;
  }

  /**
   * @throws KernelException ESTALE for a node of an earlier cluster
   */
  long inode(long node) throws KernelException {
    long inode = swapRoots(node & ((1L << INODE_BITS) - 1));
    if (node != 0 && node(inode) != node) {
      throw new KernelException(KernelException.ESTALE, "the file's cluster no longer exists");
    }
    return inode;
  }
}
