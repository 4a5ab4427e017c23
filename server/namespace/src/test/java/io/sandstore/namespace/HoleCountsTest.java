package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Command;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Query;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The cost and the result of counting holes, on both metadata engines. */
class HoleCountsTest {
  private static final int EXTENT_BYTES = 512;

  private final TestNamespace heap = new TestNamespace();
  private final AtomicInteger reads = new AtomicInteger();
  private DiskNamespace disk;

  @TempDir Path directory;

  @BeforeEach
  void open() throws IOException {
    disk = new DiskNamespace(directory, store -> DiskTableTest.counting(store, reads));
  }

  @AfterEach
  void close() {
    disk.close();
  }

  @Test
  void smallReadTakesAsFewStoreReadsAt40000ExtentsAsAt4000() throws IOException {
    long small = fragmented("/small", 4_000);
    long large = fragmented("/large", 40_000);
    reload(disk.namespace);

    int first = storeReadsOfSmallRead(small);
    assertThat(storeReadsOfSmallRead(large)).isLessThanOrEqualTo(first + 1);
    assertHoles(small, 4_000L * EXTENT_BYTES, 1);
    assertHoles(large, 40_000L * EXTENT_BYTES, 20);
    assertThat(storeReadsOfSmallRead(large))
        .isEqualTo(storeReadsOfSmallRead(small))
        .isLessThanOrEqualTo(2);
  }

  @Test
  void eachRequestCountsTheHolesOf2048MoreExtents() {
    long file = fragmented("/f", 5_000);
    for (Namespace namespace : engines()) {
      for (long holes : List.of(2048, 4096, 5000, 5000)) {
        assertThat(layout(namespace, file).getHoleBytes()).isEqualTo(holes * EXTENT_BYTES);
      }
    }
  }

  @Test
  void countFollowsChangesWhileItIsIncompleteAndAfterwards() {
    int extents = 20_000;
    int size = 2 * extents * EXTENT_BYTES;
    long file = fragmented("/f", extents);
    BitSet data = new BitSet();
    for (int offset = 0; offset < size; offset += 2 * EXTENT_BYTES) {
      data.set(offset, offset + EXTENT_BYTES);
    }
    Random random = new Random(1);
    for (int step = 1; step <= 40; step++) {
      engines().forEach(namespace -> layout(namespace, file));
      int scanEnd = Math.min(step * 2048, extents - 8) * 2 * EXTENT_BYTES;
      for (int around : List.of(scanEnd, random.nextInt(4096, size - 8192))) {
        int offset = around - random.nextInt(4096);
        int length = random.nextInt(1, 8192);
        boolean writes = random.nextBoolean();
        data.set(offset, offset + length, writes);
        for (Namespace namespace : engines()) {
          if (writes) {
            insert(namespace, file, offset, length);
          } else {
            namespace.state.extents.cut(file, offset, offset + length);
          }
        }
      }
    }
    assertHoles(file, size - data.cardinality(), 0);
    apply(TestTrees.command("set_attributes { inode: %d size: %d }", file, size / 3));
    assertHoles(file, size / 3 - data.get(0, size / 3).cardinality(), 0);
  }

  @Test
  void installedLogSnapshotReplacesTheCount() throws IOException {
    long file = fragmented("/f", 100);
    for (Namespace namespace : engines()) {
      byte[] snapshot = DiskNamespace.write(namespace.freeze());
      insert(namespace, file, EXTENT_BYTES, EXTENT_BYTES);
      assertThat(layout(namespace, file).getHoleBytes()).isEqualTo(99L * EXTENT_BYTES);
      namespace.restore(new ByteArrayInputStream(snapshot));
    }
    assertHoles(file, 100L * EXTENT_BYTES, 0);
  }

  /** Sends the query of a mount, whose response includes the leased state of the file. */
  private int storeReadsOfSmallRead(long file) {
    reads.set(0);
    assertThat(layout(disk.namespace, file).getExtentsCount()).isEqualTo(1);
    disk.namespace.leases().cacheStates(Optional.empty(), List.of(file), List.of());
    return reads.get();
  }

  private void assertHoles(long file, long bytes, int earlierRequests) {
    for (Namespace namespace : engines()) {
      for (int i = 0; i < earlierRequests; i++) {
        layout(namespace, file);
      }
      assertThat(layout(namespace, file).getHoleBytes()).isEqualTo(bytes);
    }
  }

  private static Answer layout(Namespace namespace, long file) {
    Layout first = Layout.newBuilder().setInode(file).setLength(EXTENT_BYTES).build();
    return namespace.ask(
        Ask.newBuilder()
            .setQuery(Query.newBuilder().setLayout(first))
            .setCache(CacheRequest.getDefaultInstance())
            .build());
  }

  /** Creates a file in which each extent is followed by a hole of the same length. */
  private long fragmented(String path, int extents) {
    long file = apply(TestTrees.put(path, ""));
    apply(
        TestTrees.command(
            "set_attributes { inode: %d size: %d }", file, 2L * extents * EXTENT_BYTES));
    for (Namespace namespace : engines()) {
      for (long i = 0; i < extents; i++) {
        insert(namespace, file, 2 * i * EXTENT_BYTES, EXTENT_BYTES);
      }
    }
    return file;
  }

  private static void insert(Namespace namespace, long file, long offset, int length) {
    long block = namespace.state.blocks.allocate(1);
    namespace.state.blocks.add(block, length, 1);
    namespace.state.extents.insert(file, offset, new Keys.Run(length, block, 0));
  }

  private List<Namespace> engines() {
    return List.of(heap.namespace, disk.namespace);
  }

  private static void reload(Namespace namespace) throws IOException {
    namespace.restore(new ByteArrayInputStream(DiskNamespace.write(namespace.freeze())));
  }

  /** Applies a command to both engines, and returns the inode in its outcome. */
  private long apply(Command command) {
    long inode = heap.apply(command.toBuilder()).getAttributes().getInode();
    disk.namespace.apply(heap.log.size(), heap.log.getLast());
    return inode;
  }
}
