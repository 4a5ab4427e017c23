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
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A fresh substrate, mounted: an image on the disk behind a loop device with direct I/O, or a whole
 * device. Taking it away again is checked, and told.
 */
final class Disk implements AutoCloseable {

  /** Mount options by type, against background work that would punch holes into an image. */
  private static final Map<String, String> KEEP_RESERVATION =
      Map.of("ext4", "noinit_itable", "btrfs", "nodiscard", "f2fs", "nodiscard");

  private final Shell shell;
  private final Path home;
  private final Path mount;
  private final Substrate substrate;
  private String device = "";
  private String below = "";

  /** The names in /sys/class/block of the image's loop device and of the drive, or empty. */
  private String loopName = "";

  private String driveName = "";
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
    driveName = BlockDevice.drive(shell, below, new Machine(shell).deviceNumber(home));
    if (substrate.isPlain()) {
      return;
    }
    LoopDevice loop = new LoopDevice(shell, home.resolve("image"));
    if (whole.isPresent()) {
      device = whole.get().name();
      below = device;
      driveName = BlockDevice.drive(shell, device, "");
      whole.get().erase(shell);
    } else {
      device = loop.attach(bytes, LoopDevice.Mode.PREALLOCATED);
      loopName = device.substring("/dev/".length());
    }
    mkfs.format(substrate, device);
    if (whole.isEmpty()) {
      loop.reserve(bytes); // Formatting discards the device, which punches holes into its image.
    }
    mount(device, mount, whole.isEmpty());
  }

  /**
   * Gives each node the disks of the substrate's layout, as images that are mounted below {@link
   * #directory}. Call {@link #make} first.
   *
   * @param nodes the directory that has the nodes' own, relative to {@link #directory}
   * @param bytes of each disk, for all nodes together
   */
  synchronized void addLayout(Mkfs mkfs, String nodes, long bytes) throws IOException {
    if (gone) {
      throw new IOException("interrupted");
    }
    for (Layout.Entry entry : substrate.layout().entries()) {
      if (!entry.isData() || entry.speed().isPresent()) {
        for (String node : Pods.NAMES) {
          Path point = mount.resolve(entry.isData() ? nodes : entry.name()).resolve(node);
          addImage(mkfs, entry, point, bytes / Pods.NAMES.size());
        }
      }
    }
  }

  private void addImage(Mkfs mkfs, Layout.Entry entry, Path point, long bytes) throws IOException {
    String name = "%s-%s.image".formatted(entry.name(), point.getFileName());
    Path images = home.resolve("disks");
    LoopDevice loop = new LoopDevice(shell, images.resolve(name));
    shell.run("mkdir", "-p", images.toString(), point.toString());
    String attached;
    if (entry.speed().isPresent()) {
      attached = loop.attachEmulated(bytes, entry.speed().get());
      mkfs.format(substrate, attached);
    } else {
      if (!entry.directory().isEmpty()) {
        String elsewhere = "%s/%s-%s".formatted(entry.directory(), home.getFileName(), name);
        shell.script("ln -s \"$1\" \"$2\"; : >\"$1\"", elsewhere, loop.image().toString());
      }
      attached = loop.attach(bytes, LoopDevice.Mode.PREALLOCATED);
      mkfs.format(substrate, attached);
      loop.reserve(bytes);
    }
    mount(attached, point, true);
    shell.run("chmod", "777", point.toString()); // Nodes in pods are not root.
  }

  Layout layout() {
    return substrate.layout();
  }

  private void mount(String source, Path point, boolean isImage) throws IOException {
    List<String> command = new ArrayList<>(List.of("mount", "-t", substrate.type()));
    // The substrate's own options come last, and so take precedence.
    String first = isImage ? KEEP_RESERVATION.getOrDefault(substrate.type(), "") : "";
    String options =
        Stream.of(first, substrate.options())
            .filter(option -> !option.isEmpty())
            .collect(Collectors.joining(","));
    if (!options.isEmpty()) {
      command.addAll(List.of("-o", options));
    }
    command.addAll(List.of(source, point.toString()));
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

  /** Locates nodes on it. The counters are those of the drive, or else of the loop device. */
  Placement placement(Map<String, Long> processes) {
    String counted = driveName.isEmpty() ? loopName : driveName;
    return new Placement(home.toString(), mount.toString(), counted, processes);
  }

  /** Describes the device whose counters the results have. */
  String counted() {
    if (!driveName.isEmpty()) {
      return "the drive " + driveName + ", including other programs' use of it";
    }
    return loopName.isEmpty() ? "none" : "the loop device, because no drive was found below it";
  }

  /** Syncs, and returns the counters of the image and the drive; none unless it has both. */
  List<Conditions.Writes> writesOfImageAndDrive() throws IOException {
    if (loopName.isEmpty() || driveName.isEmpty()) {
      return List.of();
    }
    shell.run("sync", "-f", mount.toString());
    return List.of(
        new BlockDevice(shell, loopName).writes(), new BlockDevice(shell, driveName).writes());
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
