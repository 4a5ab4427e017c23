package io.sandstore.mount;

/**
 * Maps between inodes and the kernel's node IDs. A cluster that replaces another one reuses its
 * inode numbers, so the upper bits of a node ID count the clusters that this mount has served.
 */
record NodeIds(int generation) {

  static final long ROOT = 1;

  private static final int INODE_BITS = 53;

  long node(long inode) {
    return inode == ROOT ? ROOT : inode | (long) generation << INODE_BITS;
  }

  /**
   * @throws KernelException ESTALE for a node of an earlier cluster
   */
  long inode(long node) throws KernelException {
    long inode = node & ((1L << INODE_BITS) - 1);
    if (node != 0 && node(inode) != node) {
      throw new KernelException(KernelException.ESTALE, "the file's cluster no longer exists");
    }
    return inode;
  }
}
