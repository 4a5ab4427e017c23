package io.sandstore.mount.internal.nfs;

/** The object that a file handle refers to. */
sealed interface FileId permits FileId.Ordinary, Sidecar {

  /** Returns the inode that stores the contents, and whose permissions apply. */
  long inode();

  /** A file, directory or link of the cluster. */
  record Ordinary(long inode) implements FileId {}
}
