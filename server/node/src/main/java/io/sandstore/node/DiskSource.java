package io.sandstore.node;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskMissingException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The directories of a node's machine, in addition to its data directory. */
public interface DiskSource {

  /** A machine that has only the data directory. */
  DiskSource NONE =
      path -> {
        throw new DiskMissingException("there is no such directory");
      };

  /**
   * Opens a directory without changing anything. May wait for a device that hangs.
   *
   * @throws DiskMissingException if it does not exist
   */
  Disk open(String path) throws IOException;

  /**
   * Checks a directory that is about to become a disk.
   *
   * @throws DiskMissingException if it may be a mount point without its mount
   */
  default void requireMounted(String path) throws IOException {}

  /** Returns the entries of {@code SANDSTORE_DISKS}, with absolute paths. */
  default List<DiskSetting> listed() {
    return List.of();
  }

  /** Returns {@code blocks/} in the data directory, if it is on another file system. */
  default Optional<Disk> blocksMount() throws IOException {
    return Optional.empty();
  }
}
