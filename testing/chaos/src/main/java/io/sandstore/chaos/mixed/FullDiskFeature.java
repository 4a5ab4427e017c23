package io.sandstore.chaos.mixed;

import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Health;
import io.sandstore.replication.Profile;
import io.sandstore.testkit.faults.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Shrinks the disks of one or all nodes until only a part of the reserve is free. */
final class FullDiskFeature implements Shortage {

  @Override
  public int period() {
    return 400;
  }

  @Override
  public boolean supports(String profile) {
    return Profile.named(profile).survivesRestart();
  }

  /** No smaller than the disk, so it stops writes only if the nodes miscount their usage. */
  @Override
  public Map<String, String> nodeEnvironment(Path directory) {
    return Map.of("SANDSTORE_CAPACITY_MB", "" + Math.max(1024, Deployment.DISK_BYTES >> 20));
  }

  @Override
  public void exhaust(World world) throws Exception {
    List<String> nodes = world.deployment.nodes;
    for (String node : world.random.nextInt(4) == 0 ? List.of(world.pick(nodes)) : nodes) {
      world.journal.log("fill the disk of " + node);
      long free = Files.getFileStore(world.deployment.cluster.data(node)).getUsableSpace();
      resize(world, node, Deployment.DISK_BYTES - free + (Deployment.RESERVE_MB << 20) / 2);
    }
    world.journal.await(
        "df shows little space", () -> available(world) < Deployment.RESERVE_MB << 20);
    world.journal.await(
        "status reports the full disk, unless garbage collection has freed space",
        () -> Health.of(world.admin().status()).has(Code.DISK_FILLING) || available(world) > 0);
  }

  @Override
  public void release(World world) throws Exception {
    for (String node : world.deployment.nodes) {
      resize(world, node, Deployment.DISK_BYTES);
    }
    world.journal.await(
        "df shows free space", () -> available(world) > Deployment.RESERVE_MB << 20);
  }

  private static long available(World world) throws IOException {
    return world.admin().statfs().getAvailableBytes();
  }

  private static void resize(World world, String node, long bytes) throws IOException {
    Shell.run(
        List.of(
            "mount",
            "-o",
            "remount,size=" + bytes,
            world.deployment.cluster.data(node).toString()));
  }
}
