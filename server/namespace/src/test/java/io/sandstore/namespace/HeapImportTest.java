package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.block.HolderMask;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.SortedStore;
import io.sandstore.rocksdb.RocksStore;
import io.sandstore.wire.Batch;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Loads snapshots of the heap engine into a real RocksDB. */
class HeapImportTest {

  @TempDir Path directory;

  private static byte[] snapshot(Namespace namespace) throws IOException {
    return DiskNamespace.write(namespace.freeze());
  }

  private static Namespace onDisk(SortedStore store, FeatureLevel founded) {
    Namespace namespace =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.newest(),
            founded,
            Optional.empty(),
            Optional.of(store));
    namespace.configure(TestNamespace.empty().configuration());
    return namespace;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4})
  void convertedStateContinuesLikeTheHeap(int seed) throws IOException {
    List<Batch> log =
        seed == 1 ? NamespaceModelTest.batches(seed) : new TreeModelTest().batches(seed);
    Namespace heap = TestNamespace.empty();
    int next = 0;
    for (; next < log.size() * 2 / 3; next++) {
      heap.apply(next + 1, log.get(next));
    }
    byte[] own;
    try (DiskNamespace disk = new DiskNamespace(directory, snapshot(heap))) {
      EnginesTest.assertSame(heap, disk.namespace);
      assertThat(disk.namespace.wantsSnapshot()).isTrue();
      own = snapshot(disk.namespace);
      assertThat(disk.namespace.wantsSnapshot()).isFalse();
    }
    try (DiskNamespace disk = new DiskNamespace(directory, own)) {
      assertThat(disk.namespace.wantsSnapshot()).isFalse();
      for (; next < log.size(); next++) {
        assertThat(disk.namespace.apply(next + 1, log.get(next)))
            .isEqualTo(heap.apply(next + 1, log.get(next)));
      }
      EnginesTest.assertSame(heap, disk.namespace);
    }
  }

  /** Every table takes several frames. */
  private static TestTrees manyRows(FeatureLevel level) {
    TestTrees trees = new TestTrees(level);
    trees.ok(TestTrees.mkdir("/d"), TestTrees.quota("/d", 1 << 20, 10_000));
    trees.addUser("ann", 1000, "/d");
    for (int i = 0; i < 1500; i++) {
      trees.ok(TestTrees.put("/d/" + i, "data"), TestTrees.xattr("/d/" + i, "user.n", "" + i));
    }
    trees.ok(TestTrees.snapshot("/d", "s"), TestTrees.xattr("/d", Keys.CACHE_MARK, "off"));
    for (int i = 0; i < 500; i++) {
      trees.ok(TestTrees.unlink("/d/" + i));
    }
    trees.reap();
    return trees;
  }

  @ParameterizedTest
  @EnumSource(names = {"RELEASE_0_3", "RELEASE_0_4", "RELEASE_0_5"})
  void rowsReplaceThoseInTheStoreAndDoNotStayOnTheHeap(FeatureLevel level) throws IOException {
    TestTrees trees = manyRows(level);
    byte[] source = snapshot(trees.namespace);
    TestTrees other = new TestTrees(level);
    other.ok(TestTrees.mkdir("/other"), TestTrees.xattr("/other", "user.old", "row"));
    try (DiskNamespace disk = new DiskNamespace(directory, snapshot(other.namespace))) {
      snapshot(disk.namespace);
      disk.namespace.restore(new ByteArrayInputStream(source));
      EnginesTest.assertSame(trees.namespace, disk.namespace);
      assertThat(disk.namespace.bytes()).isLessThan(trees.namespace.bytes() / 50);
      assertThat(disk.export(source)).as("until its own is published").isEqualTo(source);
    }
  }

  @Test
  void interruptedConversionStartsOver() throws IOException {
    TestTrees trees = manyRows(FeatureLevel.newest());
    byte[] source = snapshot(trees.namespace);
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      InputStream failing =
          new SequenceInputStream(
              new ByteArrayInputStream(source, 0, source.length - 100),
              new InputStream() {
                @Override
                public int read() throws IOException {
                  throw new CorruptLogException("bad chunk");
                }

                @Override
                public int read(byte[] into, int offset, int length) throws IOException {
                  return read();
                }
              });
      assertThatThrownBy(() -> disk.namespace.restore(failing))
          .isInstanceOf(CorruptLogException.class);
    }
    for (int start = 0; start < 2; start++) { // The second finds an unpublished checkpoint.
      try (DiskNamespace disk = new DiskNamespace(directory, source)) {
        assertThat(disk.namespace.digest()).isEqualTo(trees.namespace.digest());
      }
    }
    assertThat(directory.resolve("metadata").toFile().list())
        .containsOnlyOnce("working")
        .hasSize(2);
  }

  @Test
  void storeThatReturnsOtherRowsFailsTheConversion() throws IOException {
    TestTrees trees = new TestTrees();
    trees.ok(TestTrees.put("/f", "data"));
    try (RocksStore store = DiskNamespace.store(directory)) {
      InvocationHandler flipping =
          (_, method, arguments) -> {
            Object result = method.invoke(store, arguments);
            if (result instanceof List<?> rows && !rows.isEmpty()) {
              ((SortedStore.Row) rows.getFirst()).value()[0] ^= 1;
            }
            return result;
          };
      SortedStore faulty =
          (SortedStore)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(), new Class<?>[] {SortedStore.class}, flipping);
      InputStream source = new ByteArrayInputStream(snapshot(trees.namespace));
      assertThatThrownBy(() -> onDisk(faulty, FeatureLevel.newest()).restore(source))
          .hasMessageContaining("cannot convert the metadata: table 'i'");
    }
  }

  @Test
  void clusterFoundedBelowLevelTenNeedsASnapshot() throws IOException {
    TestTrees trees = new TestTrees();
    trees.ok(TestTrees.mkdir("/a"));
    byte[] source = snapshot(trees.namespace);
    trees.ok(TestTrees.mkdir("/b"));
    try (RocksStore store = DiskNamespace.store(directory)) {
      Namespace disk = onDisk(store, FeatureLevel.BEFORE_LEVELS);
      assertThatThrownBy(() -> disk.apply(1, trees.log.getFirst()))
          .hasMessageContaining("below feature level 10");
      InputStream old =
          new ByteArrayInputStream(snapshot(new TestTrees(FeatureLevel.ACCOUNTS).namespace));
      assertThatThrownBy(() -> disk.restore(old)).hasMessageContaining("format version 4");
      disk.restore(new ByteArrayInputStream(source));
      disk.apply(trees.log.size(), trees.log.getLast());
      EnginesTest.assertSame(trees.namespace, disk);
    }
  }
}
