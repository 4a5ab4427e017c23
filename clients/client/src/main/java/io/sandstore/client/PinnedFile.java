package io.sandstore.client;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A file that is open for reading, whose reads fail rather than mix two versions. */
record PinnedFile(SandFile file, FileVersion version) implements Closeable {

  static PinnedFile open(SandstoreClient client, String path) throws IOException {
    WholeFiles.Opened opened = new WholeFiles(client).open(path, WholeFiles.OVERWRITES);
    return of(opened.file(), WholeFiles.overwrites(opened.xattrs()));
  }

  static PinnedFile of(SandFile file, long overwrites) {
    file.failReadsAfterOverwrite(overwrites);
    return new PinnedFile(
        file, new FileVersion(file.inode(), file.statWhenOpened().size(), overwrites));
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
