package io.sandstore.client.internal.merge;

/**
 * Bounds the memory and time that the commits of one repository can take.
 *
 * @param branches the branches that arrive
 * @param objects the new objects; also the files of a git directory
 * @param objectBytes an object that must be in memory: a commit, a tree, or part of a delta chain
 * @param historyBytes all commits that are read to find the new ones
 * @param totalBytes everything that is decompressed
 */
record TransferLimits(
    int branches, int objects, int objectBytes, long historyBytes, long totalBytes) {
  static final TransferLimits DEFAULT =
      new TransferLimits(100, 250_000, 32 << 20, 64 << 20, 16L << 30);

  static void require(String what, long actual, long limit) throws TransferException {
    if (actual < 0 || actual > limit) {
      throw new TransferException("%s: %d exceeds the limit of %d".formatted(what, actual, limit));
    }
  }
}
