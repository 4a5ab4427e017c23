package io.sandstore.client;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A file that is open for reading, whose reads fail rather than mix two versions. */
record PinnedFile(SandFile file, Version version) implements Closeable {

  /** Identifies a file's contents from feature level 10 on. */
  record Version(long inode, long size, long overwrites) {
    static Version of(Attributes file) {
      return new Version(file.getInode(), file.getSize(), file.getOverwrites());
    }
  }

  static PinnedFile open(SandstoreClient client, String path) throws IOException {
    WholeFiles.Opened opened = new WholeFiles(client).open(path, WholeFiles.OVERWRITES);
    SandFile file = opened.file();
    long overwrites = WholeFiles.overwrites(opened.xattrs());
    file.failReadsAfterOverwrite(overwrites);
    return new PinnedFile(
        file, new Version(file.inode(), file.statWhenOpened().size(), overwrites));
  }

  /** Reads some bytes from an offset below the version's size. */
  void read(ByteBuffer into, long offset) throws IOException {
    if (file.read(into, offset) < 0) {
      throw new PosixException(Errno.ESTALE, "the file was truncated during the read");
    }
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
