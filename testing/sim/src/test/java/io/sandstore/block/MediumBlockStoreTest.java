package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.crash.CrashDisk;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests the adapter between a node and a medium. */
class MediumBlockStoreTest extends BlockStoreContract {

  private static final int RESERVE = 100_000;

  private final List<String> halts = new ArrayList<>();
  private final Host host = JvmHost.create(2).with((reason, _) -> halts.add(reason));
  private MapMedium medium = new MapMedium();

  @Override
  BlockStore empty() throws IOException {
    return new MediumBlockStore(host, new CrashDisk(), RESERVE, medium);
  }

  private void use(MapMedium other) throws IOException {
    medium = other;
    store = empty();
  }

  @Test
  void putsAndForcedSmallBlocksAreDurable() throws IOException {
    put(1, content(1, 50_000));
    store.stage(2, content(2, 100));
    store.writeStaged();
    assertThat(medium.durable).containsOnlyKeys(1L);
    store.force();
    assertThat(medium.durable).containsOnlyKeys(1L, 2L);
  }

  @Test
  void repeatedPutMakesDurableWhatAKilledProcessWrote() throws IOException {
    put(1, content(1, 50_000));
    medium.durable.clear();
    store = empty();
    put(1, content(1, 50_000));
    assertThat(medium.durable).containsOnlyKeys(1L);
    assertThat(store.count()).isEqualTo(1);
  }

  /** A client retries with a new layout only after ENOENT. */
  @Test
  void aBlockThatIsDeletedDuringAReadIsMissingAndNotCorrupt() throws IOException {
    use(
        new MapMedium() {
          @Override
          public int read(long id, int offset, ByteBuffer into) throws IOException {
            if (offset > 0) {
              blocks.remove(id);
            }
            return super.read(id, offset, into);
          }
        });
    put(1, content(1, 50_000));
    refused(Errno.ENOENT, () -> read(1, 0, 50_000));
  }

  private List<Future<?>> putConcurrently(ExecutorService threads, int blocks, int bytes) {
    return LongStream.rangeClosed(1, blocks)
        .<Future<?>>mapToObj(
            id ->
                threads.submit(
                    () -> {
                      put(id, content(id, bytes));
                      return null;
                    }))
        .toList();
  }

  private void await(IntSupplier actual, int expected) throws InterruptedException {
    for (int polls = 0; actual.getAsInt() < expected && polls < 3000; polls++) {
      host.clock().sleep(Duration.ofMillis(10));
    }
    host.clock().sleep(Duration.ofMillis(100));
  }

  @Test
  void concurrentPutsShareSyncsThatNeverOverlap() throws Exception {
    CompletableFuture<Boolean> gate = new CompletableFuture<>();
    AtomicInteger entered = new AtomicInteger();
    use(
        new MapMedium() {
          @Override
          public void sync() throws IOException {
            entered.incrementAndGet();
            super.sync();
            gate.join();
          }
        });
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      List<Future<?>> puts = putConcurrently(threads, 20, 100);
      await(medium.blocks::size, 20);
      int beforeTheFirstReturns = entered.get();
      gate.complete(true);
      for (Future<?> put : puts) {
        put.get(30, TimeUnit.SECONDS);
      }
      assertThat(beforeTheFirstReturns).isEqualTo(1);
    }
    assertThat(medium.durable).hasSize(20);
    assertThat(medium.syncs.get()).isLessThan(10);
  }

  @Test
  void copiesForASlowMediumAreBounded() throws Exception {
    CompletableFuture<Boolean> gate = new CompletableFuture<>();
    AtomicInteger entered = new AtomicInteger();
    use(
        new MapMedium() {
          @Override
          public void write(long id, ByteBuffer bytes) throws IOException {
            entered.incrementAndGet();
            gate.join();
            super.write(id, bytes);
          }
        });
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      putConcurrently(threads, 6, MediumBlockStore.COPIED_BYTES_MAX / 4);
      await(entered::get, 4);
      int whileStalled = entered.get();
      gate.complete(true);
      assertThat(whileStalled).isEqualTo(4);
    }
    assertThat(medium.durable).hasSize(6);
  }

  @Test
  void failedSyncHaltsButASyncAfterClosingDoesNot() throws IOException {
    use(
        new MapMedium() {
          @Override
          public void sync() {
            throw new IllegalStateException("a bug");
          }
        });
    assertThatThrownBy(() -> put(1, content(1, 10))).hasMessageContaining("halted");
    store.close();
    assertThatThrownBy(store::force).hasMessageContaining("closed");
    assertThat(halts)
        .containsExactly(
            "cannot sync the block medium: internal error: java.lang.IllegalStateException: a bug");
  }

  @Test
  void fullMediumKeepsItsReserveForSmallBlocksAndThenHoldsThemInMemory() throws IOException {
    medium.capacity = RESERVE + 60_000;
    put(1, content(1, 50_000));
    refused(Errno.ENOSPC, () -> put(2, content(2, 50_000)));
    assertThat(store.availableBytes()).isBetween(9_000L, 10_000L);
    for (long id = 10; id < 14; id++) {
      store.stage(id, content(id, 30_000));
    }
    assertThatThrownBy(store::force).isInstanceOf(NoRoomException.class);
    assertThat(store.lacks()).contains("waiting for free space");
    store.delete(1);
    store.force();
    assertThat(store.count()).isEqualTo(4);
    assertThat(read(13, 0, 30_000)).isEqualTo(content(13, 30_000));
  }

  @Test
  void truncatedBlockIsCorruptButAFaultInTheMediumIsNot() throws IOException {
    use(
        new MapMedium() {
          @Override
          public int read(long id, int offset, ByteBuffer into) throws IOException {
            if (id == 2) {
              throw new IndexOutOfBoundsException();
            }
            return super.read(id, offset, into);
          }
        });
    put(1, content(1, 100_000));
    medium.blocks.put(1L, Arrays.copyOf(medium.blocks.get(1L), 90_000));
    assertThatThrownBy(() -> store.read(1, 0, 100_000)).isInstanceOf(CorruptBlockException.class);
    assertThatThrownBy(() -> store.read(2, 0, 1)).isInstanceOf(ComponentException.class);
    put(1, content(1, 100_000));
    assertThat(store.scrub(1)).isTrue();
  }

  @Test
  void slicesListEveryBlockOnceAlsoAfterARestart() throws IOException {
    List<Long> ids = LongStream.rangeClosed(1, 2 * BlockStore.SLICE_BLOCKS).boxed().toList();
    ids.forEach(id -> medium.blocks.put(id, new byte[1]));
    store = empty();
    assertThat(store.count()).isEqualTo(ids.size());
    List<Long> listed = new ArrayList<>();
    long cursor = 0;
    do {
      BlockStore.Slice slice = store.slice(cursor, Long.MAX_VALUE);
      listed.addAll(slice.blocks());
      cursor = slice.next();
    } while (cursor != 0);
    assertThat(listed).isEqualTo(ids);
  }

  @Test
  void listingThatNeverAdvancesStopsTheStart() {
    MapMedium stuck =
        new MapMedium() {
          @Override
          public long[] list(long after, int limit) {
            return new long[] {7};
          }
        };
    assertThatThrownBy(() -> use(stuck)).hasMessageContaining("listed id 7 after 7");
  }
}
