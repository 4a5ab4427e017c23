package io.sandstore.host.jvm;

import io.sandstore.host.DiskMissingException;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;

/** Tells a new disk from a mount point without its mount. Both are empty directories. */
public final class MountPoints {

  /** The file that allows a plain directory to be a disk. */
  public static final String PLAIN = ".sandstore-disk";

  private MountPoints() {}

  /**
   * Rejects a directory on the same mount as the root or as {@code data}, unless it has the file
   * {@link #PLAIN}. A container's volumes are separate mounts, even on one device.
   */
  public static void requireMounted(Path directory, Path data) throws IOException {
    FileStore mount = Files.getFileStore(directory);
    if ((mount.equals(Files.getFileStore(Path.of("/"))) || mount.equals(Files.getFileStore(data)))
        && !Files.exists(directory.resolve(PLAIN))) {
      throw new DiskMissingException(
          "no disk is mounted at %s: mount one, or allow a plain directory with 'touch %s'"
              .formatted(directory, directory.resolve(PLAIN)));
    }
  }
}
