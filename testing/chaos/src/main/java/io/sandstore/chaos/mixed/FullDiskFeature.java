package io.sandstore.chaos.mixed;

import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Health;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.testkit.faults.Shell;
import io.sandstore.trees.check.SpaceReport;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * Uses up the capacity of one or all nodes, or shrinks their disks until only a part of the reserve
 * is free.
 */
final class FullDiskFeature implements Shortage {

  private static final long CAPACITY_MB = Math.max(1024, Deployment.DISK_BYTES >> 20);
  private static final String PROBE = "/space-probe";

  @Override
  public int period() {
    return 400;
  }

  @Override
  public boolean supports(String profile) {
    return Profile.named(profile).survivesRestart();
  }

  /** No smaller than the disk, so only the ballast or a miscounted usage reaches it. */
  @Override
  public Map<String, String> nodeEnvironment(Path directory) {
    return Map.of("SANDSTORE_CAPACITY_MB", "" + CAPACITY_MB);
  }

  @Override
  public void exhaust(World world) throws Exception {
    List<String> nodes = world.deployment.nodes;
    boolean capacity = world.random.nextBoolean() && noneDefersItsCapacity(world);
    // With two replicas, the other two nodes still have space for every block.
    boolean one = world.random.nextInt(4) == 0 && !world.deployment.profile().equals("raft-r2");
    for (String node : one ? List.of(world.pick(nodes)) : nodes) {
      if (capacity) {
        fillCapacity(world, node);
      } else {
        fillDisk(world, node);
      }
    }
    if (capacity) {
      world.journal.await("the capacity stops writes", () -> !acceptsWrites(world));
    }
    world.journal.await(
        "df shows little space", () -> available(world) < Deployment.RESERVE_MB << 20);
    world.journal.await(
        "status reports the full disk, unless garbage collection has freed space",
        () -> Health.of(world.admin().status()).has(Code.DISK_FILLING) || available(world) > 0);
    for (SpaceReport.Holder holder : SpaceReport.holders(world.admin())) {
      world.journal.check(
          holder.heldBytes() > 0 || holder.freedBytes() == 0,
          "df promises space from a holder without data: " + holder);
    }
  }

  @Override
  public void release(World world) throws Exception {
    for (String node : world.deployment.nodes) {
      Files.deleteIfExists(ballast(world, node));
      resize(world, node, Deployment.DISK_BYTES);
    }
    world.journal.await(
        "df shows free space", () -> available(world) > Deployment.RESERVE_MB << 20);
    // The primary polls the members' limits, so it can lag behind df.
    world.journal.await("writes resume", () -> acceptsWrites(world));
  }

  private static void fillDisk(World world, String node) throws IOException {
    world.journal.log("fill the disk of " + node);
    long free = Files.getFileStore(world.deployment.cluster.data(node)).getUsableSpace();
    resize(world, node, Deployment.DISK_BYTES - free + (Deployment.RESERVE_MB << 20) / 2);
  }

  /** A sparse file counts with its length, so no garbage collection can end the shortage. */
  private static void fillCapacity(World world, String node) throws IOException {
    world.journal.log("fill the capacity of " + node);
    try (RandomAccessFile file = new RandomAccessFile(ballast(world, node).toFile(), "rw")) {
      file.setLength(CAPACITY_MB << 20);
    }
  }

  private static Path ballast(World world, String node) {
    return world.deployment.cluster.data(node).resolve("ballast");
  }

  private static boolean noneDefersItsCapacity(World world) throws IOException {
    return world.admin().status().getNodesList().stream()
        .allMatch(node -> node.getStatus().getDiskLimitsDeferred().isEmpty());
  }

  private static boolean acceptsWrites(World world) throws IOException {
    try {
      world.admin().mkdir(PROBE, 0755);
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOSPC) {
        return false;
      }
      throw e;
    }
    world.admin().rmdir(PROBE);
    return true;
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
