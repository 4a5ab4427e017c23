package io.sandstore.host.jvm;

import io.sandstore.host.internal.Platform;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;

/** Identifies a mounted file system among all machines, also from inside containers. */
final class FileSystemId {

  /** Linux chooses it at random when it boots. All containers of a machine see the same value. */
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

  /** How much the free space may change between two calls. */
  private static final long DRIFT_BYTES = 64 << 20;

  private FileSystemId() {}

  /**
   * Returns true if two paths draw on the same free space, or if the second does not exist. Device
   * numbers cannot tell: an overlay, a subvolume and a ZFS dataset each have their own.
   */
  static boolean shareSpace(File one, File other) {
    return !other.exists()
        || one.getTotalSpace() == other.getTotalSpace()
        || Math.abs(one.getUsableSpace() - other.getUsableSpace()) < DRIFT_BYTES;
  }

  /** Returns an opaque id that lasts until the machine reboots; empty if it cannot be found. */
  static String of(Path directory) {
    try {
      String machine = machine();
      String both = machine + " " + Files.getAttribute(directory, "unix:dev");
      return machine.isEmpty()
          ? ""
          : UUID.nameUUIDFromBytes(both.getBytes(StandardCharsets.UTF_8)).toString();
    } catch (IOException | UnsupportedOperationException e) {
      return "";
    }
  }

  /** Elsewhere than on Linux, the start time of process 1 tells machines apart. */
  private static String machine() throws IOException {
    return Platform.usesLinuxInterfaces() && Files.exists(BOOT_ID)
        ? Files.readString(BOOT_ID)
        : ProcessHandle.of(1).flatMap(p -> p.info().startInstant()).map(String::valueOf).orElse("");
  }
}
