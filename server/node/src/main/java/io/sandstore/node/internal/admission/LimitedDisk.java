package io.sandstore.node.internal.admission;

import io.sandstore.config.SpaceLimits;
import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Failures;
import io.sandstore.host.internal.IoTask;
import io.sandstore.replication.BlockPlane;
import io.sandstore.wire.DiskShare;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disk as the block plane sees it: without the kubelet's headroom, and no larger than the
 * node's capacity. It rejects nothing itself; the block store's reserve does, from these figures.
 * The log and the metadata use the real disk, so deletes work beyond the limits.
 *
 * <p>On a directory that has data, a stricter limit is deferred until {@link #tighten} finds that
 * it leaves space for writes. Thread-safe, if one thread at a time changes the limits.
 */
public final class LimitedDisk implements Disk {

  private static final Logger log = LoggerFactory.getLogger(LimitedDisk.class);

  /** What a stricter limit must leave, in addition to the reserve. */
  private static final long WRITABLE_BYTES = 2L << 30;

  private static final long WRITABLE_FILES = 4096;

  private final Disk disk;
  private final long reserveBytes;
  private final DiskLimits wanted;
  private final Optional<DirectoryUsage> usage;
  private volatile DiskLimits inEffect;

  /**
   * Applies the limits to a data directory.
   *
   * @param reserveBytes what the block store keeps free within the limits
   * @param lastRelease that used the directory; if empty, all limits apply immediately
   */
  public LimitedDisk(
      Clock clock, Disk disk, SpaceLimits settings, long reserveBytes, Optional<String> lastRelease)
      throws IOException {
    this.disk = disk;
    this.reserveBytes = reserveBytes;
    this.wanted = DiskLimits.of(settings, disk);
    this.usage =
        wanted.hasCapacity() ? Optional.of(new DirectoryUsage(clock, disk)) : Optional.empty();
    this.inEffect = DiskLimits.load(disk);
    if (lastRelease.filter(release -> release.matches("0\\.[0-4]\\..*")).isPresent()) {
      adopt(DiskLimits.NONE); // After a rollback: that release did not enforce what is recorded.
    }
    adopt(lastRelease.isEmpty() ? wanted : inEffect.loosenedTo(wanted));
    if (!adoptable().equals(wanted)) {
      log.warn(
          "not enforcing {} yet: writes would stop; delete files or change the setting",
          deferred());
    } else if (!wanted.equals(DiskLimits.NONE) && freeBytes() <= reserveBytes) {
      log.warn(
          "writes fail with ENOSPC: the disk has {} free, and this node enforces {}",
          gibibytes(disk.freeBytes()),
          difference(wanted, DiskLimits.NONE));
    }
  }

  /** Returns true if a configured limit is not in effect. */
  public boolean defers() {
    return !inEffect.equals(wanted);
  }

  /** Returns true if limits are configured and all are in effect. */
  public boolean enforcesAll() {
    return !defers() && !wanted.equals(DiskLimits.NONE);
  }

  /** Defers all limits, also across a restart. */
  public void deferAll() {
    adopt(DiskLimits.NONE);
  }

  /** Returns true if a deferred limit would leave space for writes. */
  public boolean canTighten() throws IOException {
    return !adoptable().equals(inEffect);
  }

  /** Puts the deferred limits that leave space for writes into effect. */
  public void tighten() throws IOException {
    adopt(adoptable());
  }

  /** Returns each wanted limit that is looser than the current one or leaves space for writes. */
  private DiskLimits adoptable() throws IOException {
    DiskLimits current = inEffect;
    long bytes = wanted.headroomBytes();
    if (bytes > current.headroomBytes()
        && disk.freeBytes() - bytes
            < reserveBytes + Math.max(WRITABLE_BYTES, disk.totalBytes() / 50)) {
      bytes = current.headroomBytes();
    }
    long files = wanted.headroomFiles();
    if (files > current.headroomFiles() && disk.freeFiles() - files < WRITABLE_FILES) {
      files = current.headroomFiles();
    }
    long capacity = wanted.capacityBytes();
    if (capacity < current.capacityBytes()
        && capacity - directoryBytes() < reserveBytes + Math.min(WRITABLE_BYTES, capacity / 4)) {
      capacity = current.capacityBytes();
    }
    return new DiskLimits(bytes, files, capacity);
  }

  private void adopt(DiskLimits limits) {
    if (limits.equals(inEffect)) {
      return;
    }
    inEffect = limits;
    log.info(
        "disk limits: {}",
        limits.equals(DiskLimits.NONE) ? "none" : difference(limits, DiskLimits.NONE));
    try {
      limits.save(disk);
    } catch (IOException e) {
      // A node must start on a full disk. The next start decides again.
      log.warn("cannot record the disk limits: {}", Failures.describe(e));
    }
  }

  private String deferred() {
    return difference(wanted, inEffect);
  }

  /** Describes those of the limits that differ from the others. */
  private static String difference(DiskLimits limits, DiskLimits others) {
    List<String> parts = new ArrayList<>();
    if (limits.headroomBytes() != others.headroomBytes()) {
      parts.add(gibibytes(limits.headroomBytes()));
    }
    if (limits.headroomFiles() != others.headroomFiles()) {
      parts.add(limits.headroomFiles() + " inodes");
    }
    String headroom =
        parts.isEmpty()
            ? ""
            : "a headroom of %s against eviction by the kubelet (SANDSTORE_EVICTION)"
                .formatted(String.join(" and ", parts));
    if (limits.capacityBytes() == others.capacityBytes()) {
      return headroom;
    }
    String capacity =
        "a capacity of %s (SANDSTORE_CAPACITY_MB)".formatted(gibibytes(limits.capacityBytes()));
    return headroom.isEmpty() ? capacity : headroom + " and " + capacity;
  }

  private static String gibibytes(long bytes) {
    return String.format(Locale.ROOT, "%.1f GiB", (double) bytes / (1 << 30));
  }

  /** Adds the limits, and this node's part of the disk, to its status. */
  public void describe(NodeStatus.Builder status, BlockPlane.Capacity blocks) throws IOException {
    status
        .setDiskLimits(difference(inEffect, DiskLimits.NONE))
        .setDiskLimitsDeferred(deferred())
        .setDiskShare(share(blocks.freeBytes()));
  }

  @Override
  public DiskShare share(long storeFreeBytes) throws IOException {
    long shared = sharedFreeBytes();
    long free = withinCapacity(shared);
    return DiskShare.newBuilder()
        .setTotalBytes(sharedTotalBytes())
        .setBeyondCapacityBytes(shared - free)
        .setAllocatedFreeBytes(Math.max(0, storeFreeBytes - free))
        .build();
  }

  /** Measures the data directory without its blocks. */
  public long logAndMetadataBytes() throws IOException {
    return DirectoryUsage.measureOthers(disk);
  }

  private long directoryBytes() throws IOException {
    return usage.isPresent() ? usage.get().bytes() : 0;
  }

  private long sharedFreeBytes() throws IOException {
    return Math.max(0, disk.freeBytes() - inEffect.headroomBytes());
  }

  /** At least 1, because a total of 0 marks a node that has not joined. */
  private long sharedTotalBytes() throws IOException {
    return Math.max(1, disk.totalBytes() - inEffect.headroomBytes());
  }

  private long withinCapacity(long freeBytes) throws IOException {
    return Math.clamp(inEffect.capacityBytes() - directoryBytes(), 0, freeBytes);
  }

  @Override
  public long freeBytes() throws IOException {
    return withinCapacity(sharedFreeBytes());
  }

  @Override
  public long totalBytes() throws IOException {
    return Math.min(sharedTotalBytes(), inEffect.capacityBytes());
  }

  @Override
  public long withheldBytes() throws IOException {
    long free = disk.freeBytes();
    return free - withinCapacity(Math.max(0, free - inEffect.headroomBytes()));
  }

  @Override
  public long freeFiles() throws IOException {
    return Math.max(0, disk.freeFiles() - inEffect.headroomFiles());
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    return tracked(path, create, disk.open(path, create));
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    return tracked(path, create, disk.openDirect(path, create));
  }

  @Override
  public void willRead(String path, long position, int length) {
    disk.willRead(path, position, length);
  }

  @Override
  public DiskFile openUncached(String path) throws IOException {
    return disk.openUncached(path);
  }

  /** Block files and segments get their size when they are created. */
  private DiskFile tracked(String path, boolean create, DiskFile file) {
    return create && usage.isPresent() ? usage.get().tracked(path, file) : file;
  }

  private void track(String path, IoTask change) throws IOException {
    if (usage.isPresent()) {
      usage.get().track(path, change);
    } else {
      change.run();
    }
  }

  @Override
  public void allocate(String path, int bytes) throws IOException {
    track(path, () -> disk.allocate(path, bytes));
  }

  @Override
  public void delete(String path) throws IOException {
    if (usage.isPresent()) {
      usage.get().delete(path);
    } else {
      disk.delete(path);
    }
  }

  @Override
  public void rename(String from, String to) throws IOException {
    track(from, () -> track(to, () -> disk.rename(from, to)));
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return disk.list(directory);
  }

  @Override
  public boolean exists(String path) {
    return disk.exists(path);
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    disk.forceDirectory(directory);
  }

  @Override
  public void forgetDirectories() {
    disk.forgetDirectories();
  }

  @Override
  public void forceAll() throws IOException {
    disk.forceAll();
  }

  @Override
  public String id() {
    return disk.id();
  }

  @Override
  public Optional<Path> directory() {
    return disk.directory();
  }

  @Override
  public long totalFiles() throws IOException {
    return disk.totalFiles();
  }

  @Override
  public long usedBytes(String path) throws IOException {
    return disk.usedBytes(path);
  }

  @Override
  public boolean sharesSpaceWith(String absolutePath) {
    return disk.sharesSpaceWith(absolutePath);
  }
}
