package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;

/** An ext4 on a loop device of its own, so that the kernel counts exactly its I/O. */
final class Volume {

  // Fields of /sys/class/block/NAME/stat, in sectors of 512 bytes.
  private static final int SECTORS_READ = 2;
  private static final int SECTORS_WRITTEN = 6;

  final Path root;
  private final Rig rig;
  private final String device;

  Volume(Rig rig, Path root) throws IOException {
    this.rig = rig;
    this.root = root;
    this.device = Files.getFileStore(root).name();
  }

  long bytesRead() throws IOException {
    return counter(SECTORS_READ);
  }

  /** Writes back the dirty pages first. */
  long bytesWritten() throws IOException {
    rig.run("sync --file-system %s", root);
    return counter(SECTORS_WRITTEN);
  }

  private long counter(int field) throws IOException {
    Path stat = Path.of(device.replace("/dev/", "/sys/class/block/"), "stat");
    return 512 * Long.parseLong(Files.readString(stat).strip().split(" +", -1)[field]);
  }

  long usedBytes() throws IOException {
    FileStore store = Files.getFileStore(root);
    return store.getTotalSpace() - store.getUsableSpace();
  }

  /** Drops the data of the files over 64 KiB from the page cache, while servers keep running. */
  void evict() throws IOException {
    rig.run("sync --file-system %s", root);
    rig.run(
        "find %s -ignore_readdir_race -type f -size +64k -exec dd if={} iflag=nocache count=0 ;",
        root);
  }

  /** Drops everything that the kernel caches. No file may be open. */
  void remount() throws IOException, InterruptedException {
    rig.await(() -> rig.run("umount %s", root));
    rig.mountExt4(device, root);
  }

  /** Fails if the device has supplied less than 90% of the bytes that were read. */
  static void requireCold(long fromDevice, long bytes) throws IOException {
    if (fromDevice < 0.9 * bytes) {
      throw new IOException(
          "the reads were not cold: the device supplied %d of %d bytes"
              .formatted(fromDevice, bytes));
    }
  }
}
