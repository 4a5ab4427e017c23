package io.sandstore.cli.internal.admin;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskMissingException;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.MountPoints;
import io.sandstore.node.DiskSource;
import io.sandstore.node.Identities;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Optional;

/** The directories of this machine, as the disks of a node. */
record LocalDisks(Path data, List<DiskSetting> listed) implements DiskSource {

  @Override
  public Disk open(String path) throws IOException {
    Path directory = Path.of(path);
    try {
      if (!Files.readAttributes(directory, BasicFileAttributes.class).isDirectory()) {
        throw new DiskMissingException("it is not a directory");
      }
    } catch (NoSuchFileException _) {
      throw new DiskMissingException("there is no such directory");
    }
    return new FileDisk(directory);
  }

  @Override
  public void requireMounted(String path) throws IOException {
    MountPoints.requireMounted(Path.of(path), data);
  }

  @Override
  public Optional<Disk> blocksMount() throws IOException {
    Path blocks = data.resolve("blocks");
    return Files.isDirectory(blocks)
            && !Files.getAttribute(blocks, "unix:dev").equals(Files.getAttribute(data, "unix:dev"))
        ? Optional.of(new FileDisk(blocks))
        : Optional.empty();
  }

  /**
   * Rejects a data directory that is not the node's, before anything is written there.
   *
   * @param mayBeNew true if the device of the log may have been replaced
   */
  void requireDataDirectory(String node, boolean mayBeNew) throws IOException {
    if (Files.exists(data.resolve("identity"))) {
      return;
    }
    if (Files.isDirectory(data) && Identities.isBlockDisk(new FileDisk(data))) {
      throw new IOException(
          data
              + " is a disk for blocks, not a data directory: correct the mounts or SANDSTORE_DATA_DIR");
    }
    if (!mayBeNew && Identities.hasUsedDisks(this, DiskSetting.absolute(data.toString()), node)) {
      throw new IOException(
          "the disks of %s have been in use, but its data directory %s has no identity: mount it; if the log is lost, start once with --new-log; for a new cluster, empty the disks"
              .formatted(node, data));
    }
  }
}
