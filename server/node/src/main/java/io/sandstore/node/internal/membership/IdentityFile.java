package io.sandstore.node.internal.membership;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.Telemetry;
import io.sandstore.replication.Profile;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.io.SyncFailedException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Who this node is, on its own disk: magic 8, version 4, crc 4, record. A disk without it is blank,
 * and a blank disk gets an identity that nobody has ever voted or promised under.
 */
public final class IdentityFile {

  private static final Logger log = LoggerFactory.getLogger(IdentityFile.class);

  // A node gets the lowest version that keeps out the releases that would not find its blocks.
  static final int VERSION = 3;
  private static final int VERSION_CONVERTED = 2;
  private static final int VERSION_UNCONVERTED = 1;
  private static final long MAGIC = 0x53414E444E4F4431L; // SANDNOD1
  private static final String FILE = "identity";
  private static final String TEMPORARY = FILE + ".tmp";
  private static final int HEADER_BYTES = 16;
  private static final int BYTES_MAX = 1 << 20;

  /** The one profile that there was when identities did not say theirs. */
  private static final String FIRST_PROFILE = "raft";

  private IdentityFile() {}

  /** Who a disk belongs to; empty if it has no identity. */
  public static Optional<Identity> read(Disk disk) throws IOException {
    return disk.exists(FILE) ? Optional.of(load(disk)) : Optional.empty();
  }

  public static Identity loadOrCreate(
      Disk disk, String name, Profile profile, String release, RandomGenerator random)
      throws IOException {
    return loadOrCreate(disk, name, profile, release, "", random);
  }

  /**
   * @param formerCluster whose blocks are on the other disks of a node whose disk is blank; or
   *     empty
   */
  public static Identity loadOrCreate(
      Disk disk,
      String name,
      Profile profile,
      String release,
      String formerCluster,
      RandomGenerator random)
      throws IOException {
    disk.delete(TEMPORARY); // of one that was never taken
    disk.forceDirectory(""); // of one that was taken, and acted by, from now on
    if (disk.exists(FILE)) {
      Identity identity = load(disk);
      if (!identity.getName().equals(name)) {
        throw new IOException(
            "the data directory belongs to node '%s', not '%s'"
                .formatted(identity.getName(), name));
      }
      if (!identity.getConverted() && identity.getTargetProfile().equals(profile.id())) {
        requireSpaceToConvert(disk, identity, profile);
        log.info("{} converts its data from {} to {}", name, identity.getProfile(), profile.id());
        identity = identity.toBuilder().setConverted(true).build();
        save(disk, identity); // Before any data changes.
      }
      String same = ofProfile(identity, profile);
      return profile.survivesRestart()
          ? running(disk, identity, same, release)
          : renew(disk, name, same, "", release, random); // what the member before promised is gone
    }
    if (!disk.list("raft").isEmpty() || !isBlank(disk, "blocks")) {
      throw new IOException(
          "the data directory has a log or blocks but no identity file: restore"
              + " that file, or empty the directory to start as a new node");
    }
    return renew(disk, name, profile.id(), formerCluster, release, random);
  }

  /** Returns true if a directory has no more than what a new file system may have. */
  public static boolean isBlank(Disk disk, String directory) throws IOException {
    return disk.list(directory).stream()
        .allMatch(name -> name.equals("lost+found") || name.startsWith("."));
  }

  /** The disk may have filled since the cluster checked it. Rows grow when they are unpacked. */
  private static void requireSpaceToConvert(Disk disk, Identity identity, Profile profile)
      throws IOException {
    long snapshotBytes = 0;
    for (String name : disk.list("raft")) {
      if (name.startsWith("snapshot-") && !name.endsWith(".tmp")) {
        try (DiskFile file = disk.open("raft/" + name, false)) {
          snapshotBytes = file.size(); // The newest is the last.
        }
      }
    }
    long needed = 2 * snapshotBytes + ProfileRules.COMPACTION_BYTES;
    long free = disk.freeBytes();
    if (free < needed) {
      throw new IOException(
          ("cannot convert to profile %s: the disk has %d MiB free and needs %d; enlarge it, or"
                  + " start this node with profile %s again and delete files")
              .formatted(
                  profile.name(),
                  free >> 20,
                  Math.ceilDiv(needed, 1 << 20),
                  identity.getProfile().replaceFirst("@.*", "")));
    }
  }

  /** Checks that a disk's data is of this profile, and returns the cluster's founding profile. */
  private static String ofProfile(Identity identity, Profile profile) throws IOException {
    if (identity.getConverted()) {
      if (!identity.getTargetProfile().equals(profile.id())) {
        throw new IOException(
            ("the data directory was converted to profile %s, but this node runs profile %s:"
                    + " correct SANDSTORE_PROFILE; a conversion cannot be undone")
                .formatted(identity.getTargetProfile(), profile.id()));
      }
      return identity.getProfile();
    }
    String was = identity.getProfile();
    if (was.startsWith(profile.name() + "@") && !was.equals(profile.id())) {
      throw new IOException(
          ("the data directory belongs to profile %s, but this node runs profile %s, which has"
                  + " another format (%s): restore the profile file, and the jars of the format"
                  + " versions that wrote the data")
              .formatted(was, profile.id(), profile.form()));
    }
    if (!was.equals(profile.id()) && !(was.isEmpty() && profile.name().equals(FIRST_PROFILE))) {
      throw new IOException(
          ("the data directory belongs to profile %s, but this node runs profile %s:"
                  + " restore SANDSTORE_PROFILE, and see 'sandstore profile change --help';"
                  + " or empty the directory to start again")
              .formatted(was.isEmpty() ? FIRST_PROFILE : was, profile.id()));
    }
    return profile.id();
  }

  /** A rollout is an event: the first start of another release says so. */
  private static Identity running(Disk disk, Identity before, String profile, String release)
      throws IOException {
    if (!before.getRelease().equals(release)) {
      log.info(
          "{} now runs release {}, previously {}",
          before.getName(),
          release,
          before.getRelease().isEmpty() ? "an older release" : before.getRelease());
    }
    Identity now = before.toBuilder().setRelease(release).setProfile(profile).build();
    if (!now.equals(before)) {
      try {
        save(disk, now);
      } catch (NoRoomException e) {
        log.info("cannot record the release; the next start will retry: {}", e.getMessage());
      }
    }
    return now;
  }

  /**
   * Makes this node a stranger under its old name.
   *
   * @param formerCluster whose blocks may be on the disk; empty if there are none
   */
  static Identity renew(
      Disk disk,
      String name,
      String profile,
      String formerCluster,
      String release,
      RandomGenerator random)
      throws IOException {
    Identity old = Identity.newBuilder().setName(name).setProfile(profile).build();
    return renew(disk, old, formerCluster, release, random);
  }

  /** The same, for a node that keeps its name and its place in a change of the profile. */
  static Identity renew(
      Disk disk, Identity old, String formerCluster, String release, RandomGenerator random)
      throws IOException {
    long id;
    do {
      id = random.nextLong();
    } while (id == 0);
    Identity.Builder renewed =
        Identity.newBuilder()
            .setName(old.getName())
            .setMemberId(id)
            .setProfile(old.getProfile())
            .setTargetProfile(old.getTargetProfile())
            .setConverted(old.getConverted())
            .setFormerCluster(formerCluster)
            .setRelease(release)
            .setBlocksLabeled(old.getBlocksLabeled());
    Identity identity = (old.hasDisks() ? renewed.setDisks(old.getDisks()) : renewed).build();
    save(disk, identity);
    return identity;
  }

  /**
   * Makes a stopped node join its cluster as a new member. It keeps its blocks, but not its log.
   */
  public static void rejoin(Disk disk, Profile profile, String release, RandomGenerator random)
      throws IOException {
    Identity old = load(disk);
    String same = ofProfile(old, profile);
    if (!old.getClusterId().isEmpty()) {
      profile.dropAside(disk);
      renew(disk, old.toBuilder().setProfile(same).build(), old.getClusterId(), release, random);
    }
    profile.setAside(disk);
  }

  private static Identity load(Disk disk) throws IOException {
    try (DiskFile file = disk.open(FILE, false)) {
      long size = file.size();
      if (size < HEADER_BYTES || size > BYTES_MAX) {
        throw new IOException("the identity file is corrupt");
      }
      ByteBuffer bytes = ByteBuffer.allocate((int) size);
      file.readFully(bytes, 0);
      bytes.flip();
      if (bytes.getLong(0) != MAGIC || bytes.getInt(12) != crc(bytes)) {
        throw new IOException("the identity file is corrupt");
      }
      if (bytes.getInt(8) < VERSION_UNCONVERTED || bytes.getInt(8) > VERSION) {
        throw new IOException(
            "the identity file has format version %d; this release reads versions 1 to %d"
                .formatted(bytes.getInt(8), VERSION));
      }
      return Identity.parseFrom(bytes.position(HEADER_BYTES));
    } catch (InvalidProtocolBufferException e) {
      throw new IOException("the identity file is corrupt", e);
    }
  }

  static void save(Disk disk, Identity identity) throws IOException {
    byte[] record = identity.toByteArray();
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + record.length);
    int version =
        identity.getDisks().getDisksList().stream().anyMatch(each -> !each.getDrained())
            ? VERSION
            : identity.getConverted() ? VERSION_CONVERTED : VERSION_UNCONVERTED;
    bytes.putLong(MAGIC).putInt(version).putInt(0).put(record).flip();
    bytes.putInt(12, crc(bytes));
    disk.delete(TEMPORARY);
    try (DiskFile file = disk.open(TEMPORARY, true)) {
      file.write(bytes, 0);
      file.force();
    } catch (IOException e) {
      disk.delete(TEMPORARY);
      throw e;
    }
    disk.rename(TEMPORARY, FILE);
    try {
      disk.forceDirectory("");
    } catch (IOException e) {
      SyncFailedException failed =
          new SyncFailedException("cannot fsync the data directory: " + e.getMessage());
      failed.initCause(e);
      throw failed;
    }
  }

  private static int crc(ByteBuffer bytes) {
    return Crc32c.of(bytes.slice(HEADER_BYTES, bytes.limit() - HEADER_BYTES), Telemetry.NONE);
  }
}
