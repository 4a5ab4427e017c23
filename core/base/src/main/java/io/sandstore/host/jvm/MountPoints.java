package io.sandstore.host.jvm;

import io.sandstore.host.DiskMissingException;
import io.sandstore.host.internal.MountEntry;
import io.sandstore.host.internal.Platform;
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
   * Rejects a directory on the file system of the root or of {@code data}, unless it has the file
   * {@link #PLAIN} or is a mount itself, as a container's volumes are.
   */
  public static void requireMounted(Path directory, Path data) throws IOException {
    if (Files.exists(directory.resolve(PLAIN))
        || (Platform.usesLinuxInterfaces() && MountEntry.at(directory).isPresent())) {
      return;
    }
    FileStore store = Files.getFileStore(directory);
    if (store.equals(Files.getFileStore(Path.of("/"))) || store.equals(Files.getFileStore(data))) {
      throw new DiskMissingException(
          "no disk is mounted at %s: mount one, or allow a plain directory with 'touch %s'"
              .formatted(directory, directory.resolve(PLAIN)));
    }
  }
}
