package io.sandstore.node;

import io.sandstore.host.Disk;
import io.sandstore.node.internal.disk.DiskLabel;
import io.sandstore.node.internal.disk.NodeDisks;
import io.sandstore.node.internal.membership.IdentityFile;
import io.sandstore.replication.Profile;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** Reads and resets the identity in a node's data directory. */
public final class Identities {

  private Identities() {}

  /** Returns the identity on a disk, or empty if the disk is blank. */
  public static Optional<Identity> read(Disk disk) throws IOException {
    return IdentityFile.read(disk);
  }

  /** Returns true if one of the listed disks belongs to a node of this name. */
  public static boolean hasUsedDisks(DiskSource source, String dataPath, String name) {
    return NodeDisks.anyLabel(source, dataPath, name).isPresent();
  }

  /** Returns true if a directory is a disk for blocks. */
  public static boolean isBlockDisk(Disk disk) throws IOException {
    return DiskLabel.find(disk, "").isPresent();
  }

  /** Makes a stopped node join its cluster as a new member, with its blocks but without its log. */
  public static void rejoin(Disk disk, Profile profile, RandomGenerator random) throws IOException {
    IdentityFile.rejoin(disk, profile, Node.VERSION, random);
  }
}
