package io.sandstore.node;

import io.sandstore.host.Disk;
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

  /** Makes a stopped node join its cluster as a new member, with its blocks but without its log. */
  public static void rejoin(Disk disk, Profile profile, RandomGenerator random) throws IOException {
    IdentityFile.rejoin(disk, profile, Node.VERSION, random);
  }
}
