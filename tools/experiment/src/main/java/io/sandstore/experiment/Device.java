package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;

/**
 * A partition or drive that an experiment erases before each run.
 *
 * @param identity tells it from another device that gets its name after a reboot
 */
record Device(String name, String identity) {

  static Device find(Shell shell, String name) throws IOException {
    String columns = "PARTUUID,WWN,SERIAL,SIZE";
    String row =
        shell.run("lsblk", "--nodeps", "--noheadings", "--bytes", "--output", columns, name);
    return new Device(name, row.replaceAll("\\s+", " "));
  }

  /**
   * Removes its file system's signature.
   *
   * @throws IOException if its name now belongs to another device
   */
  void erase(Shell shell) throws IOException {
    Device now = find(shell, name);
    if (!equals(now)) {
      throw new IOException(
          "%s is now another device (%s instead of %s); it was not erased"
              .formatted(name, now.identity, identity));
    }
    shell.run("wipefs", "--all", "--quiet", name);
  }
}
