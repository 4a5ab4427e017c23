package io.sandstore.mount.internal.nfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Optional;

/**
 * The state that a restarted server needs to serve the kernel's existing mount. It is stored in the
 * supervisor's private file, which has no name and does not outlive the mount.
 */
record SavedMount(int port, MountSecret secret) {

  static final int BYTES = Integer.BYTES + MountSecret.BYTES;

  /** Returns the saved state, or empty if the file has only zeros. */
  static Optional<SavedMount> readFrom(FileChannel file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    if (file.read(bytes, 0) != BYTES) {
      throw new IOException("the saved state of the mount is truncated");
    }
    int port = bytes.flip().getInt();
    return port == 0
        ? Optional.empty()
        : Optional.of(new SavedMount(port, MountSecret.readFrom(bytes)));
  }

  void writeTo(FileChannel file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES).putInt(port);
    secret.writeTo(bytes);
    if (file.write(bytes.flip(), 0) != BYTES) {
      throw new IOException("cannot save the state of the mount: the disk is full");
    }
  }
}
