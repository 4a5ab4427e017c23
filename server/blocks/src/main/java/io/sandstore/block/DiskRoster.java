package io.sandstore.block;

import io.sandstore.component.PlacementPolicy;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.replication.BlockDisks;
import io.sandstore.wire.DiskStatus.State;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/** The disks that a node's block plane uses, and which of them has or gets a block. Thread-safe. */
final class DiskRoster implements BlockDisks {

  /** Is told when the disks change. Its methods must not block. */
  interface Listener {
    /** The node may have several disks from now on. */
    default void prepared() {}

    /** A disk other than the data directory is open. */
    void joined(BlockDisk disk);

    void left(BlockDisk disk);
  }

  final BlockDisk data;
  private final Host host;
  private final DiskStore.Opener opener;
  private final Placer placer;
  private final ReentrantLock preparing = new ReentrantLock();
  private final List<Listener> listeners = new ArrayList<>();
  private final AtomicLong moves = new AtomicLong();

  /** The open disks, stale ones last. */
  private volatile List<BlockDisk> disks;

  private volatile boolean several;
  private volatile boolean awaitsDisk;
  private boolean closed;

  DiskRoster(Host host, Disk disk, DiskStore.Opener opener, Placer placer) throws IOException {
    this.host = host;
    this.opener = opener;
    this.placer = placer;
    this.data = new BlockDisk(host, disk, opener.open(host, disk));
    this.disks = List.of(data);
  }

  /** Returns false while the node has only ever had its data directory. */
  boolean hasSeveral() {
    return several;
  }

  List<BlockDisk> all() {
    return disks;
  }

  /** Returns the disks that take blocks. */
  List<BlockDisk> active() {
    return disks.stream().filter(disk -> !disk.isDraining()).toList();
  }

  /** Adds a listener, and tells it of the present disks. */
  synchronized void listen(Listener listener) {
    listeners.add(listener);
    if (several) {
      listener.prepared();
    }
    disks.stream().filter(disk -> !disk.isDataDirectory()).forEach(listener::joined);
  }

  @Override
  public Attached dataDirectory() throws IOException {
    preparing.lock();
    try {
      if (!several) {
        data.store().indexBlocks();
        data.sample();
        synchronized (this) {
          several = true;
          listeners.forEach(Listener::prepared);
        }
        host.threads().start("watch the data directory", data::watch);
      }
      return data;
    } finally {
      preparing.unlock();
    }
  }

  @Override
  public Attached attach(String id, Disk device, String diskClass, boolean drains, boolean stale) {
    assert several : "the data directory comes first";
    BlockDisk disk = new BlockDisk(id, host, device, this::remove);
    disk.assign(diskClass, drains);
    disk.stale = stale;
    host.threads().start("watch disk " + id, disk::watch);
    host.threads().start("open disk " + id, () -> disk.open(opener, this::add));
    return disk;
  }

  private synchronized void add(BlockDisk disk) {
    if (closed) {
      disk.close();
    } else if (!disk.hasLeft()) {
      disks =
          Stream.concat(disks.stream(), Stream.of(disk))
              .sorted(Comparator.comparing(BlockDisk::isStale))
              .toList();
      disks.forEach(each -> each.mayHaveDuplicates.set(true));
      listeners.forEach(listener -> listener.joined(disk));
    }
  }

  private synchronized void remove(BlockDisk disk) {
    if (disks.contains(disk)) {
      awaitsDisk = awaitsDisk || disk.status().getState() == State.MISSING;
      disks = disks.stream().filter(other -> !other.equals(disk)).toList();
      listeners.forEach(listener -> listener.left(disk));
    }
  }

  @Override
  public void awaitDisk(boolean missing) {
    awaitsDisk = missing;
  }

  boolean awaitsDisk() {
    return awaitsDisk;
  }

  synchronized void close() {
    closed = true;
    disks.forEach(BlockDisk::close);
  }

  synchronized boolean isClosed() {
    return closed;
  }

  /** Returns the disks that have a block, without I/O. There is usually one. */
  List<BlockDisk> holders(long block) {
    while (true) {
      long before = moves.get();
      List<BlockDisk> found = new ArrayList<>(1);
      for (BlockDisk disk : disks) {
        if (disk.store().holds(block)) {
          found.add(disk);
        }
      }
      if (!found.isEmpty() || before == moves.get()) {
        return found;
      }
    }
  }

  /** Call this between the copy and the deletion of a move, which a search could otherwise miss. */
  void moving() {
    moves.incrementAndGet();
  }

  /**
   * Returns the active disks in the order in which to try them for a block: one that has it, and
   * then as the policy ranks them. Full and stalled disks come last.
   */
  List<BlockDisk> rank(long block, int bytes) {
    Map<String, BlockDisk> byId = new LinkedHashMap<>();
    active().forEach(disk -> byId.put(disk.id, disk));
    List<PlacementPolicy.Disk> offered = byId.values().stream().map(BlockDisk::forPolicy).toList();
    List<List<BlockDisk>> tiers =
        Stream.<List<BlockDisk>>generate(ArrayList::new).limit(4).toList();
    for (PlacementPolicy.Disk ranked : placer.rankDisks(block, bytes, offered)) {
      BlockDisk disk = Objects.requireNonNull(byId.get(ranked.name()));
      int tier = disk.isStalled() ? 3 : disk.store().holds(block) ? 0 : disk.hasRoom(bytes) ? 1 : 2;
      tiers.get(tier).add(disk);
    }
    return tiers.stream().flatMap(List::stream).toList();
  }

  /** Has a block's surplus copies removed, if it is on several disks. */
  void noteDuplicates(long block) {
    List<BlockDisk> holders = holders(block);
    if (holders.size() > 1) {
      holders.forEach(disk -> disk.mayHaveDuplicates.set(true));
    }
  }
}
