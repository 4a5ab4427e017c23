package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.block.BlockStore;
import io.sandstore.block.SegmentBlockStore;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimNetwork;
import io.sandstore.sim.SimProcess;
import io.sandstore.sim.World;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Segments are used again, and only when nothing in them is needed any more. */
@Tag("scenarios")
class SegmentRoomTest {

  private static final int SEGMENT = 256 << 10;
  private static final int CAPACITY = 4 << 20;
  private static final int RESERVE = 512 << 10;

  /** {@code -Dsegment.seeds=N} tries more. */
  private static final int SEEDS = Integer.getInteger("segment.seeds", 3);

  private final World world = new World(1);
  private final Host host = new SimProcess(world, "node", new SimNetwork(world)).host;
  private SimDisk disk = new SimDisk(new Random(1));
  private BlockStore store = open(disk);

  private BlockStore open(SimDisk from) {
    return open(from, 0);
  }

  private BlockStore open(SimDisk from, int reserve) {
    from.capacityBytes = CAPACITY;
    try {
      return new SegmentBlockStore(host, from, reserve, SEGMENT);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static byte[] content(long id) {
    Random random = new Random(id);
    byte[] content = new byte[1 + random.nextInt(random.nextBoolean() ? 3000 : 20_000)];
    random.nextBytes(content);
    return content;
  }

  private void put(long id) throws IOException {
    ByteBuffer data = ByteBuffer.wrap(content(id));
    store.put(id, data, ChunkSums.of(data, Telemetry.NONE));
  }

  private void requireWhole(long id, byte[] expected) throws IOException {
    try (BufferPool.Lease lease = store.read(id, 0, expected.length)) {
      assertThat(lease.buffer()).as("block %d", id).isEqualTo(ByteBuffer.wrap(expected));
    }
  }

  private void deleteAllBut(Map<Long, byte[]> kept) throws IOException {
    for (int shard = 0; shard < 256; shard++) {
      for (long id : store.shard(shard)) {
        if (!kept.containsKey(id)) {
          store.delete(id);
        }
      }
    }
  }

  /** The collector calls {@code tidy} whenever a block is released, not once a second. */
  @Test
  void aBusyStoreKeepsEmptySegmentsHoweverOftenItIsTidied() throws IOException {
    world.run(Duration.ofSeconds(11).toNanos(), () -> false);
    ByteBuffer data = ByteBuffer.allocate(200 << 10);
    ChunkSums sums = ChunkSums.of(data, Telemetry.NONE);
    AtomicInteger deleted = new AtomicInteger();
    for (long id = 1; id <= 150; id++) { // 10 MiB/s
      store.put(id, data.duplicate(), sums);
      store.delete(id - 1);
      long files = disk.files();
      store.tidy();
      deleted.addAndGet(id > 50 && disk.files() < files ? 1 : 0);
      world.run(Duration.ofMillis(20).toNanos(), () -> false);
    }
    assertThat(deleted).hasValue(0);

    for (int second = 0; second < 12; second++) {
      world.run(Duration.ofSeconds(1).toNanos(), () -> false);
      store.tidy();
    }
    assertThat(disk.files()).isOne();
  }

  /**
   * Ten times as much as the disk has room for is written over what was there, two thirds full all
   * the time, while processes end and the power goes.
   */
  @Test
  void whatIsKeptStaysAndWhatIsRemovedMakesRoom() throws IOException {
    for (int seed = 1; seed <= SEEDS; seed++) {
      Random random = new Random(seed);
      disk = new SimDisk(random);
      store = open(disk);
      Map<Long, byte[]> kept = new TreeMap<>();
      long living = 0;
      long written = 0;
      for (long id = 1; written < 10L * CAPACITY; id++) {
        byte[] data = content(id);
        while (living + data.length > CAPACITY / 3 * 2) {
          long gone = new ArrayList<>(kept.keySet()).get(random.nextInt(kept.size()));
          living -= kept.remove(gone).length;
          store.delete(gone);
        }
        put(id);
        kept.put(id, data);
        living += data.length;
        written += data.length;
        if (random.nextInt(50) == 0) {
          store.tidy();
        }
        if (random.nextInt(100) == 0) {
          if (random.nextBoolean()) {
            disk.loseUnforced();
          }
          store = open(disk);
          deleteAllBut(kept); // as the collector does
          assertThat(store.count()).isEqualTo(kept.size());
        }
        if (id % 200 == 0) {
          for (Map.Entry<Long, byte[]> block : kept.entrySet()) {
            requireWhole(block.getKey(), block.getValue());
          }
        }
      }
      deleteAllBut(Map.of());
      assertThat(store.availableBytes()).isGreaterThanOrEqualTo(CAPACITY - 3 * SEGMENT);
    }
  }

  /**
   * Writers fill the disk, and of every segment something stays when they remove a third: only what
   * was kept free lets that be moved, so that there is room again.
   */
  @Test
  void aFullDiskHasRoomAgainWhenSomeOfEachSegmentIsRemoved() throws IOException {
    for (int seed = 1; seed <= SEEDS; seed++) {
      Random random = new Random(seed);
      disk = new SimDisk(random);
      store = open(disk, RESERVE);
      Map<Long, byte[]> kept = new TreeMap<>();
      long next = 1;
      for (int round = 0; round < 10; round++) {
        long before = next;
        next = fill(next, kept);
        assertThat(disk.freeBytes()).as("the log's").isGreaterThanOrEqualTo(RESERVE / 2);
        assertThat(next - before).as("blocks in round %d", round).isGreaterThan(30);
        if (random.nextBoolean()) {
          disk.loseUnforced();
        }
        store = open(disk, RESERVE);
        deleteAllBut(kept);
        for (Map.Entry<Long, byte[]> block : kept.entrySet()) {
          requireWhole(block.getKey(), block.getValue());
        }
        int one = random.nextInt(3);
        for (long id : List.copyOf(kept.keySet())) {
          if (id % 3 == one) {
            store.delete(id);
            kept.remove(id);
          }
        }
      }
    }
  }

  /** Puts blocks until there is no room; the next id. */
  private long fill(long first, Map<Long, byte[]> kept) throws IOException {
    for (long id = first; ; id++) {
      boolean expected = store.hasRoom(content(id).length);
      try {
        put(id);
        kept.put(id, content(id));
      } catch (PosixException e) {
        assertThat(e.errno()).isEqualTo(Errno.ENOSPC);
        assertThat(expected).as("it said that there is room").isFalse();
        return id + 1;
      }
    }
  }

  /** A call of a disk or file, as it would be. */
  private interface Call {
    Object run() throws IOException;
  }

  /** What is made of a call. */
  private interface Around {
    Object run(String method, Object[] arguments, Call call) throws IOException;
  }

  private static <T> T around(Class<T> type, Object of, Around around) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, arguments) ->
                around.run(
                    method.getName(),
                    arguments,
                    () -> {
                      try {
                        return method.invoke(of, arguments);
                      } catch (InvocationTargetException e) {
                        throw e.getCause() instanceof IOException io ? io : new IOException(e);
                      } catch (IllegalAccessException e) {
                        throw new AssertionError(e);
                      }
                    })));
  }

  /** A disk on which the first segment's last page can be written once: then it is broken. */
  private static Disk withABrokenPage(Disk whole) {
    AtomicInteger opened = new AtomicInteger();
    AtomicInteger written = new AtomicInteger();
    Around file =
        (method, arguments, call) -> {
          boolean last =
              method.equals("write")
                  && (long) arguments[1] + ((ByteBuffer) arguments[0]).remaining() == SEGMENT;
          if (last && written.getAndIncrement() > 0) {
            throw new IOException("Input/output error");
          }
          return call.run();
        };
    return around(
        Disk.class,
        whole,
        (method, arguments, call) ->
            method.equals("open") && opened.getAndIncrement() == 0
                ? around(DiskFile.class, call.run(), file)
                : call.run());
  }

  /** It would take room that nobody knows of. */
  @Test
  void aSegmentThatCannotBeBegunLeavesNoFile() throws IOException {
    disk.capacityBytes = CAPACITY;
    Around broken =
        (method, arguments, call) -> {
          if (method.equals("write")) {
            throw new IOException("Input/output error");
          }
          return call.run();
        };
    Disk withBrokenFiles =
        around(
            Disk.class,
            disk,
            (method, arguments, call) ->
                method.equals("open") ? around(DiskFile.class, call.run(), broken) : call.run());
    store = new SegmentBlockStore(host, withBrokenFiles, 0, SEGMENT);
    assertThatThrownBy(() -> put(1)).hasMessageContaining("Input/output error");
    assertThat(disk.files()).isZero();
  }

  /** A start reads all of such a segment; when nothing in it is needed, its file goes. */
  @Test
  void aPageThatCannotBeWrittenAtASegmentsEndStopsNobody() throws IOException {
    disk.capacityBytes = CAPACITY;
    store = new SegmentBlockStore(host, withABrokenPage(disk), 0, SEGMENT);
    for (long id = 1000; id < 2000; id++) {
      put(id);
      store.delete(id - 100);
    }
    deleteAllBut(Map.of());
    for (long id = 1; id <= 100; id++) {
      put(id);
    }
    store = open(disk);
    for (long id = 1; id <= 100; id++) {
      requireWhole(id, content(id));
    }
  }

  /** Its bytes are sent from the file itself, a while after it was found. */
  @Test
  void whatIsReadIsNotWrittenOverBeforeItsReaderIsDone() throws IOException {
    byte[] data = content(1);
    put(1);
    BlockStore.Chunks reading = store.find(1, 0, data.length);
    List<Long> others = new ArrayList<>();
    for (int round = 0; round < 3; round++) {
      assertThatThrownBy(
              () -> {
                for (long id = 2; ; id++) {
                  put(id);
                  others.add(id);
                }
              })
          .isInstanceOfSatisfying(
              PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
      store.delete(1);
      for (long id : others) {
        store.delete(id);
      }
      others.clear();
      store.tidy();
    }
    var region = java.util.Objects.requireNonNull(reading.region());
    assertThat(region.read()).isEqualTo(ByteBuffer.wrap(data));
    long before = store.availableBytes();
    reading.close();
    reading.close();
    assertThat(store.availableBytes()).isGreaterThanOrEqualTo(before);
  }

  /** Of any bit that flips, a start and its readers make no wrong byte. */
  @Test
  void everyFlippedBitIsNoticedOrHarmless() throws IOException {
    Map<Long, byte[]> all = new TreeMap<>();
    for (long id = 1; id <= 200; id++) {
      put(id);
      all.put(id, content(id));
    }
    int lost = 0;
    for (int i = 0; i < 300; i++) {
      disk.flipBit("blocks/");
      store = open(disk);
      for (Map.Entry<Long, byte[]> block : all.entrySet()) {
        if (store.verify(block.getKey())) {
          requireWhole(block.getKey(), block.getValue());
        } else {
          lost++;
          put(block.getKey()); // as repair does
          requireWhole(block.getKey(), block.getValue());
        }
      }
    }
    assertThat(lost).isBetween(20, 3000);
  }

  /** Many small blocks share a file. */
  @Test
  void tenThousandSmallBlocksAreFewFiles() throws IOException {
    for (long id = 1; id <= 10_000; id++) {
      byte[] small = new byte[150];
      Arrays.fill(small, (byte) id);
      store.stage(id, small);
      store.writeStaged();
    }
    store.force();
    disk.loseUnforced();
    store = open(disk);
    assertThat(store.count()).isEqualTo(10_000);
    assertThat(disk.files()).isLessThan(12);
    byte[] expected = new byte[150];
    Arrays.fill(expected, (byte) 4711);
    requireWhole(4711, expected);
  }
}
