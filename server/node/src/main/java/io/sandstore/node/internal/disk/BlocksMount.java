package io.sandstore.node.internal.disk;

import io.sandstore.host.Disk;
import io.sandstore.host.NoRoomException;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A data directory whose {@code blocks/} is another file system, as the block plane sees it. The
 * two fail together, like one disk. Thread-safe.
 */
final class BlocksMount extends ForwardingDisk {

  private static final String BLOCKS = "blocks";

  private final Disk mount;
  private final long reserveBytes;

  /**
   * @param reserveBytes writes stop when the log's file system has less than this free
   */
  BlocksMount(Disk data, Disk mount, long reserveBytes) {
    super(data);
    this.mount = mount;
    this.reserveBytes = reserveBytes;
  }

  /**
   * Checks or writes the label of a mount at {@code blocks/}, and returns the disk to use.
   *
   * @throws IOException if the mount is missing, or belongs to another node
   */
  static Disk identify(Disk data, boolean mounted, Founding founding, RandomGenerator random)
      throws IOException {
    Identity self = founding.identity();
    if (!mounted && !self.getBlocksLabeled()) {
      return data;
    }
    try {
      Optional<DiskLabel> found = DiskLabel.find(data, BLOCKS);
      if (found.isEmpty() && !mounted) {
        if (data.list("").contains(BLOCKS)) {
          throw new ForeignDiskException(
              "its disk is not mounted: mount it, or remove the directory to go on without it");
        }
        founding.recordDisks(Identity.Builder::clearBlocksLabeled);
        return data;
      }
      DiskLabel label =
          found.isPresent() ? found.get() : DiskLabel.create(data, BLOCKS, self, random);
      label.requireOwner(self);
      founding.recordDisks(identity -> identity.setBlocksLabeled(true));
      return new LabeledDisk(data, label.file(BLOCKS));
    } catch (NoRoomException _) {
      return data; // A node must start on a full disk. The next start tries again.
    } catch (ForeignDiskException e) {
      throw new IOException("cannot use blocks/ in the data directory: " + e.getMessage(), e);
    }
  }

  @Override
  public void forceAll() throws IOException {
    mount.forceAll();
  }

  @Override
  public long freeBytes() throws IOException {
    long forLog = super.freeBytes();
    return forLog < reserveBytes ? Math.min(forLog, mount.freeBytes()) : mount.freeBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    return mount.totalBytes();
  }

  @Override
  public long freeFiles() throws IOException {
    return Math.min(super.freeFiles(), mount.freeFiles());
  }

  @Override
  public long totalFiles() throws IOException {
    return mount.totalFiles();
  }

  @Override
  public String id() {
    return mount.id();
  }

  @Override
  public boolean sharesSpaceWith(String absolutePath) {
    return mount.sharesSpaceWith(absolutePath);
  }
}
