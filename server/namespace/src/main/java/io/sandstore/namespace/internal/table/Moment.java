package io.sandstore.namespace.internal.table;

/**
 * A copy-on-write snapshot. It shows each of its inodes under the number {@code base + inode}.
 *
 * @param number an inode number that it has used up, and so higher than all that it contains
 * @param directory the directory that it was taken of
 * @param parent the {@code .snapshots} directory that names it, or 0 if it is hidden
 * @param keepsData false if it saves no extents, and only serves to find changes
 * @param heldBytes the length of the extents that are saved for it
 * @param heldFiles the number of inodes that are saved for it
 * @param trimmedTo 0 until it is deleted; then it has no rows of lower inodes any more
 */
public record Moment(
    long number,
    long base,
    long directory,
    long parent,
    boolean keepsData,
    long heldBytes,
    long heldFiles,
    long trimmedTo) {

  /** Returns the inode number of its top directory. */
  public long root() {
    return base + directory;
  }

  /** See {@link Cover.Span}. */
  public long series() {
    return keepsData ? directory : -directory;
  }

  public boolean isDeleted() {
    return trimmedTo != 0;
  }

  public Moment holding(long moreBytes, long moreFiles) {
    return new Moment(
        number,
        base,
        directory,
        parent,
        keepsData,
        heldBytes + moreBytes,
        heldFiles + moreFiles,
        trimmedTo);
  }

  public Moment namedIn(long newParent) {
    return new Moment(
        number, base, directory, newParent, keepsData, heldBytes, heldFiles, trimmedTo);
  }

  public Moment trimmed(long inode) {
    return new Moment(number, base, directory, parent, keepsData, heldBytes, heldFiles, inode);
  }
}
