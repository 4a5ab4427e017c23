package io.sandstore.client;

import io.sandstore.client.FileChange.Kind;
import io.sandstore.wire.FileType;

/**
 * A {@link FileChange} with its extent.
 *
 * @param scope always {@link Scope#ENTRY} from nodes older than release 0.5.0
 */
public record ScopedChange(
    Kind kind, String path, long inode, FileType type, String position, Scope scope) {

  /** The extent of a change. */
  public enum Scope {
    /** A file or an empty directory. */
    ENTRY,
    /** A directory that was moved, cloned or deleted with its entries, which are not reported. */
    TREE,
    /** An empty directory that {@link ImplicitDirectories} created. */
    IMPLICIT,
    /** Of {@link Kind#ATTRIBUTES}: an S3 gateway has stored the directory's folder marker. */
    MARKER_SET,
    /** Of {@link Kind#ATTRIBUTES}: an S3 gateway has deleted the directory's folder marker. */
    MARKER_REMOVED
  }
}
