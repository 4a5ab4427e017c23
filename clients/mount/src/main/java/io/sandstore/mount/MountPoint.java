package io.sandstore.mount;

import io.sandstore.host.internal.MountEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * A directory on which a cluster is mounted, or will be. Does not look at the directory itself:
 * behind one whose process or cluster is dead every look is an error, or waits.
 */
public final class MountPoint {

  /** As /proc/self/mountinfo and mount(8) show it. */
  static final String TYPE = "fuse.sandstore";

  private final Path directory;

  private MountPoint(Path directory) {
    this.directory = directory;
  }

  /**
   * @throws IOException if the directory above it cannot be found
   */
  public static MountPoint of(Path directory) throws IOException {
    Path absolute = directory.toAbsolutePath().normalize();
    Path parent = absolute.getParent();
    Path name = absolute.getFileName();
    if (parent == null || name == null) {
      throw new IllegalArgumentException("cannot use / as a mount point");
    }
    return new MountPoint(parent.toRealPath().resolve(name));
  }

  public Path directory() {
    return directory;
  }

  /** Numbers the mount that is on top; empty if what is there is no cluster. */
  public OptionalLong mounted() throws IOException {
    return mountInfo().stream().mapToLong(MountEntry::id).findFirst();
  }

  /** Lets the kernel read ahead one whole request instead of 128 KiB. Only root may set this. */
  void raiseReadAhead() {
    try {
      Files.getLastModifiedTime(directory); // Waits for INIT, which would reset the value.
      Optional<MountEntry> info = mountInfo();
      if (info.isPresent()) {
        Path setting = Path.of("/sys/class/bdi", info.get().device(), "read_ahead_kb");
        Files.writeString(setting, Integer.toString(FuseSession.IO_BYTES_MAX >> 10));
      }
    } catch (IOException e) {
      // Reads are smaller, but work.
    }
  }

  private Optional<MountEntry> mountInfo() throws IOException {
    return MountEntry.atRealPath(directory.toString()).filter(MountEntry::isSandstore);
  }

  /**
   * Takes the cluster away from the directory. Never waits for the cluster.
   *
   * @param lazily also while programs use it: they can go on, and others see it no more
   * @param force what programs wait for fails
   * @throws IOException with a line that says what to do if programs use it, or nothing is mounted
   */
  public void unmount(boolean lazily, boolean force) throws IOException {
    FuseKernel kernel = FuseKernel.linux();
    if (mounted().isEmpty()) {
      throw new IOException("no cluster is mounted on " + directory);
    }
    int flags = FuseKernel.UMOUNT_NOFOLLOW;
    flags |= lazily ? FuseKernel.MNT_DETACH : 0;
    flags |= force ? FuseKernel.MNT_FORCE : 0;
    int result = kernel.unmount(directory.toString(), flags);
    if (result == -KernelException.EPERM) {
      Fusermount.unmount(directory, lazily || force);
    } else if (result == -KernelException.EBUSY) {
      throw new IOException(
          "cannot unmount "
              + directory
              + ": it is in use; stop the processes that use"
              + " it (fuser -m), or pass --lazy or --force");
    } else if (result < 0) {
      throw new IOException("cannot unmount %s: errno %d".formatted(directory, -result));
    }
  }
}
