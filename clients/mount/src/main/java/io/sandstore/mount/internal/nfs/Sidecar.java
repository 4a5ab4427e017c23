package io.sandstore.mount.internal.nfs;

/**
 * A file in which macOS describes another file or a directory. It is stored as an extended
 * attribute of that inode, and has no directory entry.
 *
 * @param inode the described file or directory
 * @param directory where the client sees the sidecar
 * @param generation distinguishes it from earlier ones that have become ordinary files
 */
record Sidecar(Kind kind, long inode, long directory, int generation) implements FileId {

  static final String PREFIX = "._";
  static final String DS_STORE = ".DS_Store";

  /** File handles contain the ordinal. */
  enum Kind {
    /** {@code ._NAME} */
    ATTRIBUTES("user.macos.appledouble"),

    /** {@code .DS_Store} */
    VIEW("user.macos.dsstore"),

    /** {@code ._.DS_Store} */
    VIEW_ATTRIBUTES("user.macos.dsstore.appledouble");

    final String xattr;

    Kind(String xattr) {
      this.xattr = xattr;
    }
  }

  Sidecar(Kind kind, long inode, long directory) {
    this(kind, inode, directory, 0);
  }

  Sidecar withGeneration(int other) {
    return new Sidecar(kind, inode, directory, other);
  }

  /** Returns the inode number that the client sees. Those of the cluster are positive. */
  long number() {
    return Long.MIN_VALUE | (inode ^ ((long) kind.ordinal() << 50));
  }
}
