package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Placement;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Machine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A fresh substrate, mounted: an image on the disk behind a loop device with direct I/O, or a whole
 * device. Taking it away again is checked, and told.
 */
final class Disk implements AutoCloseable {

  private final Shell shell;
  private final Path home;
  private final Path mount;
  private final Substrate substrate;
  private String device = "";
  private String below = "";
  private boolean gone;

  /**
   * Nothing is there yet.
   *
   * @param home a directory of its own, on the disk that is asked about
   */
  Disk(Shell shell, Path home, Substrate substrate) {
    this.shell = shell;
    this.home = home;
    this.mount = home.resolve("mount");
    this.substrate = substrate;
  }

  /**
   * Makes it, in the place of what an earlier run left that was killed in the middle.
   *
   * @param whole a device that is taken as it is, and whose content is lost; empty: an image
   * @param bytes of the image
   */
  synchronized void make(Mkfs mkfs, Optional<Device> whole, long bytes) throws IOException {
    if (gone) {
      throw new IOException("interrupted");
    }
    remove();
    shell.run("mkdir", "-p", mount.toString());
    below = new Machine(shell).device(home);
    if (substrate.isPlain()) {
      return;
    }
    if (whole.isPresent()) {
      device = whole.get().name();
      below = device;
      whole.get().erase(shell);
    } else {
      LoopDevice loop = new LoopDevice(shell, home.resolve("image"));
      device = loop.attach(bytes, LoopDevice.Mode.PREALLOCATED);
    }
    mkfs.format(substrate, device);
    List<String> command = new ArrayList<>(List.of("mount", "-t", substrate.type()));
    if (!substrate.options().isEmpty()) {
      command.addAll(List.of("-o", substrate.options()));
    }
    command.addAll(List.of(device, mount.toString()));
    shell.run(command);
  }

  /** Where files go. */
  Path directory() {
    return mount;
  }

  /** Of the machine that has it. */
  Shell shell() {
    return shell;
  }

  /** Locates nodes on it. A plain substrate has the counters of the device that it shares. */
  Placement placement(Map<String, Long> processes) throws IOException {
    String counted = device.isEmpty() ? below : device;
    String name =
        counted.startsWith("/dev/")
            ? shell.ask("readlink", "-f", counted).replaceFirst(".*/", "")
            : "";
    return new Placement(home.toString(), mount.toString(), name, processes);
  }

  /** Temperature and wear of the drive that it lies on; empty: not known. */
  String health() throws IOException {
    return Smart.of(shell, below);
  }

  /**
   * Fails unless a node has written to its directory here: figures of another disk must not get
   * this one's name.
   *
   * @param volume the directory that the node's process really has
   */
  void requireHolds(String node, Path volume) throws IOException {
    String files =
        shell.script(
            "[ ! \"$1\" -ef \"$2\" ] || find \"$1\" -type f | head -1",
            mount.resolve(node).toString(),
            volume.toString());
    if (files.isEmpty()) {
      throw new IOException("the data of " + node + " is not on the substrate in " + mount);
    }
  }

  /** Options as the kernel took them: its defaults are part of what is measured. */
  String mounted() throws IOException {
    if (substrate.isPlain()) {
      return new Machine(shell).fileSystem(mount) + ", as it is";
    }
    return shell.run(
        "findmnt", "--noheadings", "--raw", "--output", "FSTYPE,OPTIONS", mount.toString());
  }

  private void remove() throws IOException {
    System.out.print(LoopDevice.runScript(shell, "remove", home.toString()).indent(2));
  }

  @Override
  public synchronized void close() throws IOException {
    if (!gone) {
      remove();
      gone = true;
    }
  }
}
