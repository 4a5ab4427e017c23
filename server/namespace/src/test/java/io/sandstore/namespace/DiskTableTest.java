package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.checkpoint.DiskTables;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.replication.SortedStore;
import io.sandstore.rocksdb.RocksStore;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskTableTest {
  private static final String[] LETTERS = {"a", "b", "c", "é", "\uFFFD", "😀"};

  private final Random random = new Random(1);

  private Keys.Dentry key(int parents) {
    return new Keys.Dentry(
        random.nextInt(parents) - 2L,
        random
            .ints(random.nextInt(4), 0, LETTERS.length)
            .mapToObj(i -> LETTERS[i])
            .collect(Collectors.joining()));
  }

  @Test
  void agreesWithTheHeapInEveryPhaseOfACommit(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      DiskTables tables = new DiskTables(store);
      Table<Keys.Dentry, Long> disk = tables.tables.dentries();
      Table<Keys.Dentry, Long> heap = new FrozenMap<>(Weights::dentry, Keys.Dentry.BY_BYTES);
      for (int round = 3; round < 15; round++) {
        exercise(heap, disk, round);
        var changes = tables.freeze();
        exercise(heap, disk, round);
        if (round % 4 != 0) { // Otherwise the commit fails.
          long next = store.commit(tables.checkpoint, changes);
          exercise(heap, disk, round);
          tables.committed(tables.checkpoint, next);
        }
      }
      tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
      assertThat(disk.bytes()).isZero();
      assertThat(Map.copyOf(disk.all())).hasSizeGreaterThan(600).isEqualTo(heap.all());
    }
  }

  @Test
  void aRowThatWasNeverStoredLeavesNoTombstone(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      DiskTables tables = new DiskTables(store);
      Table<Keys.Dentry, Long> disk = tables.tables.dentries();
      disk.put(new Keys.Dentry(1, "z"), 2L);
      tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));

      disk.put(new Keys.Dentry(1, "temporary"), 3L);
      disk.remove(new Keys.Dentry(1, "temporary"));
      assertThat(disk.bytes()).isZero();
      assertThat(tables.freeze()).isExhausted();
    }
  }

  @Test
  void commitKeepsThePagesThatItDoesNotChange(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      AtomicInteger reads = new AtomicInteger();
      DiskTables tables = new DiskTables(counting(store, reads));
      Table<Long, Keys.Block> disk = tables.tables.blocks();
      for (long id = 0; id < 6400; id++) {
        disk.put(id, new Keys.Block(1, 1, 1));
      }
      for (long removed = 0; removed < 2; removed++) {
        disk.remove(removed);
        tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
        reads.set(0);
        for (long id = 0; id < 6400; id++) {
          assertThat(disk.first(id, id + 1) != null).isEqualTo(id > removed);
        }
      }

      assertThat(reads).hasValueBetween(1, 5); // There are 100 pages.
    }
  }

  @Test
  void newNamesInANewDirectoryAreNotLookedUp(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      AtomicInteger reads = new AtomicInteger();
      DiskTables tables = new DiskTables(counting(store, reads));
      Table<Keys.Dentry, Long> disk = tables.tables.dentries();
      for (long i = 0; i < 2000; i++) {
        if (i == 1000) {
          tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
        }
        disk.put(new Keys.Dentry(1, Long.toString(i)), i);
      }

      assertThat(reads).hasValueLessThan(10);
      for (long i = 0; i < 2000; i++) {
        assertThat(disk.get(new Keys.Dentry(1, Long.toString(i)))).isEqualTo(i);
      }
    }
  }

  @Test
  void sparsePagesShareTheirReads(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      AtomicInteger reads = new AtomicInteger();
      DiskTables tables = new DiskTables(counting(store, reads));
      Table<Long, Keys.Block> disk = tables.tables.blocks();
      Keys.Block block = new Keys.Block(1, 1, 1);
      for (long id = 0; id < 6400; id += 100) {
        disk.put(id, block);
      }
      tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
      reads.set(0);

      for (long id = 0; id < 6400; id++) {
        assertThat(disk.get(id)).isEqualTo(id % 100 == 0 ? block : null);
      }

      assertThat(reads).hasValueLessThan(15); // There are 100 pages.
    }
  }

  @Test
  void loadedRowsStayCachedAndCurrentWhileNewRowsArrive(@TempDir Path directory)
      throws IOException {
    Keys.Dentry read = new Keys.Dentry(1, "read");
    Keys.Dentry changed = new Keys.Dentry(1, "changed");
    Keys.Dentry removed = new Keys.Dentry(1, "removed");
    List<Keys.Dentry> keys = List.of(read, changed, removed);
    Table<Keys.Dentry, Long> disk;
    try (RocksStore store = DiskNamespace.store(directory)) {
      DiskTables tables = new DiskTables(store);
      disk = tables.tables.dentries();
      keys.forEach(key -> disk.put(key, 2L));
      tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
      addRows(disk);
      assertThat(keys).allMatch(key -> disk.get(key) == 2);
      disk.put(changed, 3L);
      disk.remove(removed);
      addRows(disk);
    }
    // The store is closed, so a cache miss would throw.
    assertThat(keys).map(disk::get).containsExactly(2L, 3L, null);
  }

  @Test
  void sequentialLookupsReadEachPageOnce(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      AtomicInteger reads = new AtomicInteger();
      DiskTables tables = new DiskTables(counting(store, reads));
      Table<Long, Keys.Block> disk = tables.tables.blocks();
      Keys.Block block = new Keys.Block(1, 1, 1);
      for (long id = 0; id < 6400; id++) {
        disk.put(id, block);
      }
      tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
      reads.set(0);

      for (long id = 0; id < 6400; id++) {
        assertThat(disk.get(id)).isEqualTo(block);
      }

      assertThat(reads).hasValueLessThan(110); // There are 100 pages.
    }
  }

  @Test
  void aWalkReadsPagesAndSeesLaterCommits(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      AtomicInteger reads = new AtomicInteger();
      DiskTables tables = new DiskTables(counting(store, reads));
      Table<Keys.Offset, Keys.Run> disk = tables.tables.extents();
      Table<Keys.Offset, Keys.Run> heap = new FrozenMap<>(Weights::extent);
      for (int round = 1; round <= 3; round++) {
        for (int i = 0; i < 1500; i++) {
          // Inode 70 has more extents than a page holds.
          long inode = i < 300 ? 70 : random.nextInt(1280);
          Keys.Offset key = new Keys.Offset(inode, random.nextInt(i < 300 ? 10_000 : 2));
          Keys.Run run = new Keys.Run(1, i, round);
          if (i % 5 == 0) {
            assertThat(disk.remove(key)).isEqualTo(heap.remove(key));
          } else {
            disk.put(key, run);
            heap.put(key, run);
          }
        }
        tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
        reads.set(0);
        for (long inode = 0; inode < 1280; inode++) {
          Keys.Offset from = new Keys.Offset(inode, 0);
          Keys.Offset to = new Keys.Offset(inode + 1, 0);
          assertThat(disk.get(from)).isEqualTo(heap.get(from));
          assertThat(disk.last(from, to)).isEqualTo(heap.last(from, to));
          assertThat(Table.head(disk.range(from, to), 50))
              .isEqualTo(Table.head(heap.range(from, to), 50));
        }
        assertThat(reads).hasValueBetween(20, 400); // Without pages, three per inode.
      }
    }
  }

  @Test
  void aLargeDirectoryIsReadAheadAndSeesLaterCommits(@TempDir Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(directory)) {
      AtomicInteger reads = new AtomicInteger();
      DiskTables tables = new DiskTables(counting(store, reads));
      Table<Keys.Dentry, Long> disk = tables.tables.dentries();
      Table<Keys.Dentry, Long> heap = new FrozenMap<>(Weights::dentry, Keys.Dentry.BY_BYTES);
      for (int round = 0; round < 3; round++) {
        for (long i = 0; i < 1000; i++) {
          Keys.Dentry key = new Keys.Dentry(-2, key(1).name() + random.nextInt(100));
          disk.put(key, i);
          heap.put(key, i);
        }
        exercise(heap, disk, 1);
        tables.committed(tables.checkpoint, store.commit(tables.checkpoint, tables.freeze()));
        reads.set(0);
        Keys.Dentry from = Keys.Dentry.start(-2);
        for (var row : heap.all().entrySet()) {
          assertThat(disk.first(from, Keys.Dentry.start(-1))).isEqualTo(row);
          assertThat(disk.get(row.getKey())).isEqualTo(row.getValue());
          from = row.getKey().successor();
        }
        assertThat(reads).hasValueLessThan((int) heap.size() / 32 + 66);
      }
    }
  }

  static SortedStore counting(SortedStore store, AtomicInteger calls) {
    return (SortedStore)
        Proxy.newProxyInstance(
            SortedStore.class.getClassLoader(),
            new Class<?>[] {SortedStore.class},
            (_, method, arguments) -> {
              calls.incrementAndGet();
              return method.invoke(store, arguments);
            });
  }

  private static void addRows(Table<Keys.Dentry, Long> table) {
    for (long i = 0; i < 100_000; i++) {
      table.put(new Keys.Dentry(2, "file" + i), i);
    }
  }

  private void exercise(Table<Keys.Dentry, Long> heap, Table<Keys.Dentry, Long> disk, int parents) {
    for (int i = 0; i < 150; i++) {
      Keys.Dentry from = key(parents);
      Keys.Dentry to = key(parents);
      assertThat(disk.get(from)).isEqualTo(heap.get(from));
      assertThat(disk.first(from, to)).isEqualTo(heap.first(from, to));
      assertThat(disk.last(from, to)).isEqualTo(heap.last(from, to));
      if (Keys.Dentry.BY_BYTES.compare(from, to) <= 0) {
        assertThat(Table.head(disk.range(from, to), 40))
            .isEqualTo(Table.head(heap.range(from, to), 40));
      }
      if (i % 2 == 0) {
        assertThat(disk.remove(to)).isEqualTo(heap.remove(to));
      }
      long value = random.nextLong();
      heap.put(from, value);
      disk.put(from, value);
      assertThat(disk.size()).isEqualTo(heap.size());
    }
  }
}
