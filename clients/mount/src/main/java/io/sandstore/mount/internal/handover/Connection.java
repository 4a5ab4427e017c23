package io.sandstore.mount.internal.handover;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import io.sandstore.mount.Kept;
import io.sandstore.mount.internal.posix.Libc;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The descriptors that keep a mount alive: its FUSE device and its state. See {@link Kept}. */
record Connection(int device, int state) {
  private static final int MFD_CLOEXEC = 1;
  private static final int POLLERR = 8;

  /** Returns descriptors on which nothing is mounted yet. */
  static Connection create() throws IOException {
    int device = Libc.call("open", "/dev/fuse", Libc.O_RDWR | Libc.O_CLOEXEC, 0);
    Libc.check("open /dev/fuse", device);
    int state = Libc.call("memfd_create", "sandstore-mount", MFD_CLOEXEC);
    Connection created = new Connection(device, Libc.check("create the mount's state", state));
    Kept.initialize(created.statePath());
    return created;
  }

  List<Integer> descriptors() {
    return List.of(device, state);
  }

  /** Returns false before it is mounted, and after it was unmounted or aborted. */
  boolean isAlive() {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment poll = arena.allocate(8, 4); // pollfd: descriptor, events, returned events
      poll.set(JAVA_INT, 0, device);
      Libc.call("poll", poll, 1L, 0);
      return (poll.get(JAVA_SHORT, 6) & POLLERR) == 0;
    }
  }

  boolean isSameAs(Connection other) throws IOException {
    return Files.isSameFile(statePath(), other.statePath());
  }

  Optional<String> whyNotResumable(boolean exited) throws IOException {
    return Kept.whyNotResumable(statePath(), exited);
  }

  void close() {
    descriptors().forEach(Libc::close);
  }

  private Path statePath() {
    return Path.of("/proc/self/fd/" + state);
  }
}
