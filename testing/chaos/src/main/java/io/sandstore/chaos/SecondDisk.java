package io.sandstore.chaos;

import io.sandstore.client.SandstoreClient;
import io.sandstore.experiment.LoopDevice;
import io.sandstore.health.internal.DiskChecks;
import io.sandstore.testkit.faults.Shell;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** One machine's further disk for blocks, an ext4 on its own loop device, and its faults. */
final class SecondDisk {

  private static final Duration LIMIT = Duration.ofMinutes(2);

  final Path mount;
  private final String node;
  private final LoopDevice loop;
  private String device = "";

  SecondDisk(String node, Path directory) {
    this.node = node;
    this.mount = directory.resolve("second");
    this.loop =
        new LoopDevice(
            io.sandstore.bench.internal.load.Shell.HERE, directory.resolve("second.img"));
  }

  void create(long bytes) throws IOException {
    Files.createDirectories(mount);
    device = loop.attach(bytes, LoopDevice.Mode.BUFFERED);
    format();
  }

  private void format() throws IOException {
    Shell.run("mkfs.ext4 -q -F -m 0 " + device);
    mount();
  }

  private void mount() throws IOException {
    Shell.run("mount " + device + " " + mount);
  }

  void remount() throws IOException {
    Shell.run("umount " + mount);
    mount();
  }

  void wipe() throws IOException {
    Shell.run("umount " + mount);
    format();
  }

  void remove() throws IOException {
    Shell.attempt("umount -l " + mount);
    loop.detach();
  }

  /**
   * Returns true if the node uses the disk. Takes it back after an fsync error, as an operator
   * would.
   */
  boolean isInUse(SandstoreClient admin, NodeStatus status) {
    State state = state(status);
    if (state == State.FAILED) {
      try {
        admin.members().addDisk(node, mount.toString(), false);
      } catch (IOException _) {
        // The caller tries again.
      }
    }
    return state == State.ACTIVE;
  }

  private State state(NodeStatus status) {
    return status.getDisksList().stream()
        .filter(disk -> disk.getPath().equals(mount.toString()))
        .map(DiskStatus::getState)
        .findFirst()
        .orElse(State.STATE_UNKNOWN);
  }

  /** Waits for a status of the node, which must not exit meanwhile. */
  private void await(
      SandstoreClient admin, BooleanSupplier runs, String what, Predicate<NodeStatus> wanted)
      throws IOException, InterruptedException {
    long end = System.nanoTime() + LIMIT.toNanos();
    while (admin.status().getNodesList().stream()
        .noneMatch(entry -> entry.getName().equals(node) && wanted.test(entry.getStatus()))) {
      if (!runs.getAsBoolean() || System.nanoTime() > end) {
        throw new IOException(
            node + (runs.getAsBoolean() ? " has not " : " exited before it ") + what);
      }
      Thread.sleep(250);
    }
  }

  private void awaitRestored(SandstoreClient admin, BooleanSupplier runs)
      throws IOException, InterruptedException {
    await(
        admin,
        runs,
        "given up its disk and restored the blocks",
        status ->
            status.getDisksList().stream().anyMatch(DiskChecks::isLost)
                && status.getReady()
                && !status.getRestoring());
  }

  /** Unmounts the disk under the running node, which must write nothing below it. */
  void vanish(SandstoreClient admin, BooleanSupplier runs)
      throws IOException, InterruptedException {
    Shell.run("umount -l " + mount);
    awaitRestored(admin, runs);
    try (Stream<Path> below = Files.list(mount)) {
      List<Path> written = below.toList();
      if (!written.isEmpty()) {
        throw new IOException(node + " wrote below a missing mount: " + written);
      }
    }
    mount();
  }

  /** Replaces the disk once its file system has been shut down. The node must let go of it. */
  void replace(SandstoreClient admin, BooleanSupplier runs)
      throws IOException, InterruptedException {
    awaitRestored(admin, runs);
    Thread.sleep(Duration.ofSeconds(2));
    wipe();
    admin.members().addDisk(node, mount.toString(), true);
  }

  /** Waits for a drain to end, and then replaces the disk, whose blocks must all have moved. */
  void replaceWhenDrained(SandstoreClient admin, BooleanSupplier runs)
      throws IOException, InterruptedException {
    await(admin, runs, "drained its disk", status -> state(status) == State.DRAINED);
    Thread.sleep(Duration.ofSeconds(2));
    wipe();
    admin.members().addDisk(node, mount.toString(), false);
  }
}
