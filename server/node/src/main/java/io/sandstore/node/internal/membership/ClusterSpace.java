package io.sandstore.node.internal.membership;

import io.sandstore.health.internal.HeapUsage;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.admission.LimitedDisk;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockPlane.Capacity;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Computes how much file data the cluster can store with all its replicas. If every member holds
 * every block or the membership is fixed, the node with the least space sets the limit. A larger
 * cluster can fill all its active nodes. Nodes that share a file system divide it. Nodes that do
 * not respond are left out. Thread-safe.
 */
public final class ClusterSpace {

  /** How long the other nodes' figures are cached. */
  private static final Duration CACHED = Duration.ofSeconds(1);

  private static final Duration ASK_LIMIT = Duration.ofSeconds(1);

  /** The metadata of a file with a short name and one block. */
  private static final int SMALL_FILE_HEAP_BYTES = 400;

  /** With metadata on disk, only its entry in the block index is on the heap. */
  private static final int INDEX_ENTRY_BYTES = 9;

  private final Host host;
  private final long memberId;
  private final Namespace namespace;
  private final BlockPlane blocks;
  private final Budget budget;
  private final LimitedDisk disk;
  private final Supplier<List<DiskStatus>> ownDisks;
  private final StatusPoll<List<NodeStatus>> otherNodes;
  private final BooleanSupplier resizable;
  private final boolean inMemory;
  private final ReentrantLock lock = new ReentrantLock();
  private List<NodeStatus> others = List.of();
  private Deadline expires;

  public ClusterSpace(
      Host host,
      long memberId,
      Namespace namespace,
      Budget budget,
      LimitedDisk disk,
      Supplier<List<DiskStatus>> ownDisks,
      StatusPoll<List<NodeStatus>> otherNodes,
      BooleanSupplier resizable,
      boolean inMemory) {
    this.host = host;
    this.memberId = memberId;
    this.namespace = namespace;
    this.blocks = budget.blocks();
    this.budget = budget;
    this.disk = disk;
    this.ownDisks = ownDisks;
    this.otherNodes = otherNodes;
    this.resizable = resizable;
    this.inMemory = inMemory;
    this.expires = host.clock().deadline(Duration.ZERO);
  }

  /** Sets the capacity, the available bytes and files, and the limits. */
  public void describe(FileSystemStats.Builder stats, Deadline deadline)
      throws IOException, InterruptedException {
    BlockPlane.Capacity own = blocks.capacity();
    List<NodeSpace> spaces = new ArrayList<>();
    NodeStatus self =
        NodeStatus.newBuilder()
            .setMemberId(memberId)
            .setDiskId(blocks.diskId())
            .setDiskTotalBytes(own.totalBytes())
            .setDiskShare(disk.share(own.freeBytes()))
            .addAllDisks(ownDisks.get())
            .build();
    spaces.add(NodeSpace.of(self, own.availableBytes()));
    boolean degraded = !blocks.degraded().isEmpty() && hasDisk(self);
    for (NodeStatus other : others(deadline)) {
      degraded |= !other.getDegraded().isEmpty() && hasDisk(other);
      // An older release does not report its reserve: assume that it is the same as here.
      long available =
          other.hasDiskAvailableBytes()
              ? other.getDiskAvailableBytes()
              : Math.max(0, other.getDiskFreeBytes() - (own.freeBytes() - own.availableBytes()));
      if (other.getDiskTotalBytes() > 0) { // 0 while it joins
        spaces.add(NodeSpace.of(other, available));
      }
    }
    spaces.removeIf(space -> space.disks().isEmpty());
    int members = Math.max(1, namespace.configuration().getMembersCount());
    int replicas = blocks.replicas(members);
    if (resizable.getAsBoolean() && members > replicas) {
      describeLarge(stats, spaces, replicas);
    } else {
      stats.setCapacityBytes(smallestShare(spaces, Capacity::totalBytes) * members / replicas);
      // What a degraded node has left is not even enough for the existing data.
      long share = degraded ? 0 : smallestShare(spaces, Capacity::availableBytes);
      stats.setAvailableBytes(share * members / replicas);
    }
    describeLimits(stats);
  }

  /** Adds this node's use of disk and heap outside the namespace, if the listing is an admin's. */
  public void addOverhead(HeldSpace.Builder held) throws IOException {
    if (held.getHoldersList().stream().noneMatch(row -> row.getKind().equals("total_with_files"))) {
      return;
    }
    long files;
    try {
      files = disk.logAndMetadataBytes();
      held.addHoldersBuilder().setKind("log_and_metadata").setHeldBytes(files).setComplete(true);
    } catch (IOException unmeasurable) {
      files = 0; // Not every disk can measure a directory. The next row then includes it.
    }
    long referenced =
        Configurations.byId(namespace.configuration(), memberId)
            .map(member -> namespace.census().heldBy(member).bytes())
            .orElse(0L);
    BlockPlane.Capacity own = blocks.capacity();
    boolean logIsApart =
        ownDisks.get().stream()
            .noneMatch(
                each ->
                    each.getState() == DiskStatus.State.ACTIVE
                        && each.getFileSystem().equals(disk.id()));
    long known = referenced + (logIsApart && !ownDisks.get().isEmpty() ? 0 : files);
    long other = Math.max(0, own.totalBytes() - own.freeBytes() - known);
    held.addHoldersBuilder().setKind("other_disk_use").setHeldBytes(other);
    long index = budget.heapUsage().indexBytes();
    if (index > 0) {
      held.addHoldersBuilder().setKind("block_index").setMetadataBytes(index).setComplete(true);
    }
  }

  private void describeLimits(FileSystemStats.Builder stats) {
    HeapUsage heap = budget.heapUsage();
    stats
        .addLimitsBuilder()
        .setResource(inMemory ? "memory" : "disk")
        .setUsed(namespace.census().storedBytes())
        .setAvailable(stats.getAvailableBytes());
    stats
        .addLimitsBuilder()
        .setResource(heap.isMostlyIndex() ? "block_index" : "heap")
        .setUsed(heap.usedBytes())
        .setAvailable(heap.availableBytes());
    stats.setAvailableFiles(
        heap.availableBytes() / (namespace.isOnDisk() ? INDEX_ENTRY_BYTES : SMALL_FILE_HEAP_BYTES));
    if (heap.isFull()) {
      stats.setAvailableBytes(0); // A write needs metadata too.
    }
  }

  private void describeLarge(FileSystemStats.Builder stats, List<NodeSpace> spaces, int replicas) {
    Configuration members = namespace.configuration();
    List<NodeSpace> active =
        spaces.stream()
            .filter(
                space ->
                    Configurations.byId(members, space.member())
                        .filter(Configurations::isActive)
                        .isPresent())
            .toList();
    BlockCensus census = namespace.census();
    long arriving =
        members.getMembersList().stream()
            .filter(Member::getDraining)
            .mapToLong(member -> census.heldBy(member).bytes())
            .sum();
    stats.setCapacityBytes(storable(shares(active, Capacity::totalBytes), replicas));
    stats.setAvailableBytes(
        Math.max(
            0, storable(shares(active, Capacity::availableBytes), replicas) - arriving / replicas));
  }

  /**
   * Returns the data that fits with each replica on another node. The k largest nodes hold at most
   * k replicas of it, so the others must have space for the rest.
   */
  static long storable(LongStream bytesPerNode, int replicas) {
    long[] shares = bytesPerNode.sorted().toArray();
    int copies = Math.min(replicas, shares.length);
    return (long)
        IntStream.range(0, copies)
            .mapToDouble(
                k ->
                    Arrays.stream(shares, 0, shares.length - k).asDoubleStream().sum()
                        / (copies - k))
            .min()
            .orElse(0);
  }

  private static long smallestShare(List<NodeSpace> spaces, ToLongFunction<Capacity> bytes) {
    return shares(spaces, bytes).min().orElse(0);
  }

  private static LongStream shares(List<NodeSpace> spaces, ToLongFunction<Capacity> bytes) {
    return spaces.stream().map(space -> space.among(spaces)).mapToLong(bytes);
  }

  /** A node that has lost all its disks is left out, like one that is down. */
  private static boolean hasDisk(NodeStatus node) {
    return !NodeSpace.of(node, 0).disks().isEmpty();
  }

  private List<NodeStatus> others(Deadline deadline) throws IOException, InterruptedException {
    lock.lockInterruptibly(); // held across the calls: those who wait need the same responses
    try {
      if (expires.passed()) {
        others = otherNodes.get(host.clock().deadline(deadline.leftAtMost(ASK_LIMIT)));
        expires = host.clock().deadline(CACHED);
      }
      return others;
    } finally {
      lock.unlock();
    }
  }
}
