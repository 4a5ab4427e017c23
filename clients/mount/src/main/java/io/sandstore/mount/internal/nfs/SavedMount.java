package io.sandstore.mount.internal.nfs;

import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * The state that a restarted server needs to serve the kernel's existing mount. It is stored in the
 * supervisor's private file, which has no name and does not outlive the mount.
 *
 * @param port 0 for a Unix socket, whose name follows from the secret
 */
record SavedMount(int port, MountSecret secret) {

  /** Returns the saved state, or empty if there is none. */
  static Optional<SavedMount> readFrom(ByteBuffer memory) {
    ByteBuffer in = memory.duplicate();
    return in.getInt() == 0
        ? Optional.empty()
        : Optional.of(new SavedMount(in.getInt(), MountSecret.readFrom(in)));
  }

  /** Marks the state as present last, so that a kill never leaves a part of the key in use. */
  void writeTo(ByteBuffer memory) {
    secret.writeTo(memory.duplicate().position(Integer.BYTES).putInt(port));
    memory.putInt(0, 1);
  }
}
