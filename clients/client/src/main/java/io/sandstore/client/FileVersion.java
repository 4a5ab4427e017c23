package io.sandstore.client;

import io.sandstore.wire.Attributes;

/**
 * Identifies a file's contents within one cluster.
 *
 * @param overwrites see {@link WholeFiles#overwrites}
 */
public record FileVersion(long inode, long size, long overwrites) {

  static FileVersion of(Attributes file) {
    return new FileVersion(file.getInode(), file.getSize(), file.getOverwrites());
  }
}
