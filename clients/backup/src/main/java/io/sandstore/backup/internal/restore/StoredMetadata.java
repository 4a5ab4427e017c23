package io.sandstore.backup.internal.restore;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;

/** Converts the metadata of a backup's entries for the tree writer. */
final class StoredMetadata {
  private StoredMetadata() {}

  /**
   * Returns the attributes of an entry.
   *
   * @throws PosixException EOPNOTSUPP if a later release has added its type
   */
  static FileStat stat(DirectoryEntry entry) throws PosixException {
    FileType type = entry.getAttributes().getType();
    if (type == FileType.FILE_TYPE_UNKNOWN || type == FileType.UNRECOGNIZED) {
      throw new PosixException(Errno.EOPNOTSUPP, "this release does not support its file type");
    }
    return FromWire.stat(entry.getAttributes());
  }

  /** Returns everything to set. An entry that cannot get its owner gets no set-ID bits. */
  static NewAttributes attributes(DirectoryEntry entry) {
    FileStat stat = FromWire.stat(entry.getAttributes());
    AttributeChange change =
        AttributeChange.NONE
            .withOwner(stat.uid(), stat.gid())
            .withAtime(stat.atime())
            .withMtime(stat.mtime());
    return NewAttributes.of(stat.isSymlink() ? change : change.withMode(stat.mode()))
        .withXattrs(
            entry.getXattrsList().stream()
                .filter(xattr -> !xattr.getName().equals(RestoreMarker.XATTR))
                .toList())
        .withOptionalOwner(NewAttributes.SET_ID_BITS);
  }
}
