package io.sandstore.chaos.mixed;

import io.sandstore.control.MemberView;
import io.sandstore.replication.Profile;
import io.sandstore.testkit.faults.Shell;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Gives a running node another disk, and later drains that disk or takes it away. */
final class DisksFeature implements Feature {

  private int added;

  @Override
  public int period() {
    return 400;
  }

  @Override
  public boolean supports(String profile) {
    return Profile.named(profile).survivesRestart();
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    Deployment deployment = world.deployment;
    CliClient admin = new CliClient(Actor.ADMIN, deployment);
    String node = world.pick(deployment.nodes);
    Path mount =
        deployment.mountPoint(deployment.directory.resolve("disk-" + added++).toAbsolutePath());
    String path = mount.toString();
    Shell.run(List.of("mount", "-t", "tmpfs", "-o", "size=" + Deployment.DISK_BYTES, "none", path));
    admin.run("disk", "add", node, "ssd=" + path);
    if (world.random.nextBoolean()) {
      admin.run("disk", "drain", "--no-wait", node, "data");
    }
    world.work(60);
    if (!deployment.nodes.contains(node)) {
      return; // It was replaced meanwhile.
    }
    admin.run("disk", "add", node, "data");
    if (world.random.nextBoolean()) {
      lose(world, node, mount);
    } else {
      admin.run("disk", "drain", "--no-wait", node, path);
      world.work(30);
    }
    if (deployment.nodes.contains(node)) {
      // A node that restarts forgets a drained disk.
      if (state(world, node, path).isPresent()) {
        admin.run("disk", "drain", node, path);
      }
      Libc.unmount(mount);
    }
  }

  private static void lose(World world, String node, Path mount) throws Exception {
    world.deployment.awaitHealthy();
    world.faulty = true;
    world.journal.log("unmount a disk of " + node);
    Libc.unmount(mount);
    world.work(40);
    world.journal.await(
        node + " has restored the blocks of its disk",
        () ->
            state(world, node, mount.toString()).equals(Optional.of(State.MISSING))
                && status(world, node).filter(status -> !status.getRestoring()).isPresent());
    try (Stream<Path> below = Files.list(mount)) {
      world.journal.check(below.findAny().isEmpty(), node + " wrote below a missing mount");
    }
    world.faulty = false;
  }

  private static Optional<NodeStatus> status(World world, String node) throws IOException {
    return new MemberView(world.admin().status()).node(node);
  }

  private static Optional<State> state(World world, String node, String path) throws IOException {
    return status(world, node).stream()
        .flatMap(status -> status.getDisksList().stream())
        .filter(disk -> disk.getPath().equals(path))
        .map(DiskStatus::getState)
        .findFirst();
  }
}
