package io.sandstore.block;

import io.sandstore.block.CallWatch.Kind;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.host.NoRoomException;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the small blocks of the log to a node's disks, so that applying the log waits for none of
 * them. A block stays in memory until it is durable on its disk. If that disk stalls, fills up or
 * leaves, another one gets it. The last resort is the data directory, which has the log as well.
 * Thread-safe.
 */
final class SmallBlockRouter implements DiskRoster.Listener {

  private static final Logger log = LoggerFactory.getLogger(SmallBlockRouter.class);

  /** The heap that a waiting block takes in addition to its data, rounded up generously. */
  private static final int OVERHEAD_BYTES = 1 << 10;

  private static final int BACKLOG_BYTES_MIN = 2 << 20;
  private static final Duration WAIT_MAX = Duration.ofSeconds(2);
  private static final Duration POLL = Duration.ofMillis(5);

  /** Compared by identity: a replayed log may stage an id again. */
  private static final class Small {
    final long id;
    final byte[] data;

    Small(long id, byte[] data) {
      this.id = id;
      this.data = data;
    }

    long cost() {
      return (long) data.length + OVERHEAD_BYTES;
    }
  }

  private final Host host;
  private final DiskRoster roster;
  private final Map<Long, Small> waiting = new ConcurrentHashMap<>();
  private final Queue<Small> unrouted = new ConcurrentLinkedQueue<>();
  private final Map<BlockDisk, Lane> lanes = new ConcurrentHashMap<>();

  SmallBlockRouter(Host host, DiskRoster roster) {
    this.host = host;
    this.roster = roster;
  }

  @Override
  public void joined(BlockDisk disk) {
    Lane lane = new Lane(disk);
    lanes.put(disk, lane);
    host.threads().start("small blocks to disk " + disk.id, lane::run);
  }

  @Override
  public void left(BlockDisk disk) {
    Lane lane = lanes.remove(disk);
    if (lane != null) {
      lane.wakeUp.offer(true);
    }
  }

  /** Does not block, since the caller holds the namespace's lock. */
  void stage(long id, byte[] data) {
    Small block = new Small(id, data);
    waiting.put(id, block);
    unrouted.add(block);
  }

  byte @Nullable [] get(long id) {
    Small block = waiting.get(id);
    return block == null ? null : block.data;
  }

  void remove(long id) {
    waiting.remove(id);
  }

  List<Long> ids() {
    return List.copyOf(waiting.keySet());
  }

  int count() {
    return waiting.size();
  }

  private boolean isWaiting(Small block) {
    return block.equals(waiting.get(block.id));
  }

  /** Returns why a disk takes no small blocks; empty if it does. */
  String lacks(BlockDisk disk) {
    Lane lane = lanes.get(disk);
    return lane != null && lane.full ? "no space left" : disk.space().lacks();
  }

  /** Assigns the staged blocks to disks. Waits only for the data directory. */
  void route() throws IOException {
    for (Small block; (block = unrouted.poll()) != null; ) {
      if (isWaiting(block) && !offerToDisks(block)) {
        roster.data.store().stage(block.id, block.data);
        roster.data.wrote();
        waiting.remove(block.id, block);
        roster.noteDuplicates(block.id);
      }
    }
    roster.data.store().writeStaged();
  }

  /** Returns false if the block belongs in the data directory. */
  private boolean offerToDisks(Small block) {
    for (BlockDisk disk : roster.rank(block.id, block.data.length)) {
      if (lacks(disk).isEmpty() && !disk.isStalled()) {
        if (disk.isDataDirectory()) {
          return false;
        }
        Lane lane = lanes.get(disk);
        if (lane != null && lane.offer(block)) {
          return true;
        }
      }
    }
    return false;
  }

  /** Makes the blocks durable that were staged before. */
  void force() throws IOException {
    List<Small> left = new ArrayList<>(waiting.values());
    route();
    for (left.removeIf(block -> !isWaiting(block));
        !left.isEmpty();
        left.removeIf(block -> !isWaiting(block))) {
      for (BlockDisk disk : roster.all()) {
        Optional.ofNullable(lanes.get(disk)).ifPresent(lane -> lane.wakeUp.offer(true));
      }
      Waits.sleep(host.clock(), POLL);
      route();
    }
    roster.data.store().force();
  }

  /** The blocks for one disk, and the thread that writes them. */
  private final class Lane {
    final Mailbox<Boolean> wakeUp = new Mailbox<>(host.clock(), 1);
    volatile boolean full;
    private final BlockDisk disk;
    private List<Small> queued = new ArrayList<>();
    private long queuedBytes;
    private long writingBytes;
    private boolean ended;

    /** After an error, the disk gets no small blocks until then. */
    private Deadline resumes = host.clock().deadline(Duration.ZERO);

    Lane(BlockDisk disk) {
      this.disk = disk;
    }

    synchronized boolean offer(Small block) {
      long limit = Math.max(BACKLOG_BYTES_MIN, BlockStore.STAGED_BYTES_MAX / roster.all().size());
      if (ended || queuedBytes + writingBytes >= limit || !resumes.passed()) {
        return false;
      }
      queued.add(block);
      queuedBytes += block.cost();
      if (queuedBytes >= limit / 4) {
        wakeUp.offer(true);
      }
      return true;
    }

    private synchronized List<Small> take() {
      List<Small> batch = queued;
      queued = new ArrayList<>();
      writingBytes = queuedBytes;
      queuedBytes = 0;
      ended = disk.hasLeft();
      return batch;
    }

    private synchronized boolean finish(boolean written) {
      writingBytes = 0;
      resumes = written ? resumes : host.clock().deadline(WAIT_MAX);
      return ended;
    }

    void run() {
      try {
        for (boolean last = false; !last; ) {
          wakeUp.take(WAIT_MAX);
          full = full && !disk.space().hasRoom();
          List<Small> batch = take().stream().filter(SmallBlockRouter.this::isWaiting).toList();
          boolean written = batch.isEmpty() || write(batch);
          last = finish(written);
          if (!written) {
            unrouted.addAll(batch);
            if (!roster.isClosed()) {
              Chore.attempt("storing small blocks", SmallBlockRouter.this::route);
            }
          }
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private boolean write(List<Small> batch) {
      if (disk.isStalled()) {
        return false;
      }
      Map<Long, byte[]> blocks = new LinkedHashMap<>();
      batch.forEach(block -> blocks.put(block.id, block.data));
      try {
        disk.call(
            Kind.MOVABLE_WRITE,
            store -> {
              store.writeSmall(blocks);
              store.force();
              return true;
            });
      } catch (IOException | RuntimeException | Error e) {
        full = e instanceof NoRoomException;
        disk.mayHaveDuplicates.set(true);
        log.debug("cannot write small blocks to disk {}: {}", disk.id, e.toString());
        return false;
      }
      for (Small block : batch) {
        waiting.remove(block.id, block);
        roster.noteDuplicates(block.id);
      }
      return true;
    }
  }
}
