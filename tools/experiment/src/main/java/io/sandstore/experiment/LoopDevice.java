package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A loop device on an image file, which identifies it. Needs root.
 *
 * @param shell runs commands on the machine that has the image
 */
public record LoopDevice(Shell shell, Path image) {

  /** The use of a device, which decides how its image is allocated and cached. */
  public enum Mode {
    /** A sparse image behind the page cache, for tests that measure nothing. */
    BUFFERED,
    /** A sparse image with direct I/O, so that its pages are not a second cache. */
    DIRECT,
    /** Direct I/O, and all space is allocated before the first write. */
    PREALLOCATED
  }

  /**
   * Creates the image and attaches a device. After a failure, {@link #detach} still cleans up.
   *
   * @return the device's name, such as /dev/loop3
   */
  public String attach(long bytes, Mode mode) throws IOException {
    if (mode == Mode.PREALLOCATED) {
      reserve(bytes);
    } else {
      shell.run("truncate", "-s", Long.toString(bytes), image.toString());
    }
    return runScript(shell, "attach", image.toString(), mode == Mode.BUFFERED ? "off" : "on");
  }

  /** Like {@link #attach}, for an image in memory with a limited speed. */
  String attachEmulated(long bytes, Layout.Speed speed) throws IOException {
    runScript(
        shell,
        "emulate",
        image.toString(),
        Long.toString(Math.ceilDiv(bytes, 1L << 30)),
        Long.toString(speed.micros()),
        Integer.toString(speed.megabytesPerSecond()),
        Files.readString(Checkout.resolve("substrates/slow-device.c")));
    return runScript(shell, "attach", image.toString(), "off");
  }

  /** Allocates all of the image's space, and leaves its content as it is. */
  void reserve(long bytes) throws IOException {
    shell.run("fallocate", "-l", Long.toString(bytes), image.toString());
  }

  /**
   * Detaches the image's device if it has one, even on an interrupted thread. A device that is
   * still in use is detached when its last user closes it. The image stays.
   */
  public void detach() throws IOException {
    boolean interrupted = Thread.interrupted();
    try {
      runScript(shell, "detach", image.toString());
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Runs {@code substrates/disk.sh}, which the shell's machine need not have. */
  static String runScript(Shell shell, String... arguments) throws IOException {
    return shell.script(Files.readString(Checkout.resolve("substrates/disk.sh")), arguments);
  }
}
