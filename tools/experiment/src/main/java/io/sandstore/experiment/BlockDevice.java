package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;

/**
 * A block device whose counters the kernel publishes.
 *
 * @param name in /sys/class/block
 */
record BlockDevice(Shell shell, String name) {

  /**
   * The kernel counts no flushes for partitions and mapped devices. A container may lack the device
   * file, and Btrfs has no device number, so either may be missing.
   */
  private static final String FIND_DRIVE =
      """
      at=/sys/dev/block/$2
      [ -f "$at/stat" ] || at=/sys/class/block/$(basename "$(readlink -f "$1" 2>/dev/null || echo "$1")")
      [ -f "$at/stat" ] || exit 0
      while at=$(readlink -f "$at"); do
        set -- "$at"/slaves/*
        if [ -f "$at/partition" ]; then at=${at%/*}
        elif [ $# = 1 ] && [ -e "$1" ]; then at=$1
        else break
        fi
      done
      echo "${at##*/}"
      """;

  /**
   * Returns the name of the drive that a partition or a mapped device is on, or of the array if
   * there are several; empty if it is not a block device.
   *
   * @param number MAJOR:MINOR, or empty
   */
  static String drive(Shell shell, String file, String number) throws IOException {
    return shell.script(FIND_DRIVE, file, number);
  }

  /** The fields are in the kernel's iostats.rst. */
  Conditions.Writes writes() throws IOException {
    String[] fields = shell.run("cat", "/sys/class/block/" + name + "/stat").split("\\s+", -1);
    return new Conditions.Writes(
        512 * Long.parseLong(fields[6]), fields.length > 15 ? Long.parseLong(fields[15]) : 0);
  }
}
