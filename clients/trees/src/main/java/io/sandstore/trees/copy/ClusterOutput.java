package io.sandstore.trees.copy;

import io.sandstore.client.SandFile;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.host.internal.FileBytes;
import java.io.IOException;
import java.nio.ByteBuffer;

/** An open file of a cluster as the output of a copy. */
record ClusterOutput(ClientParts client, SandFile file) implements SparseCopy.Output {
  @Override
  public boolean isStartOf(FileBytes.Input other) throws IOException {
    file.fsync();
    long size = file.stat().size();
    return PartialFiles.verifiedLength(client, file.inode(), other, size) == size;
  }

  @Override
  public void write(ByteBuffer from, long offset) throws IOException {
    file.write(from, offset);
  }

  @Override
  public void setSize(long size) throws IOException {
    file.truncate(size);
  }
}
