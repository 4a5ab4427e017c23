package io.sandstore.namespace;

import io.sandstore.block.HolderMask;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.StateMachine;
import io.sandstore.rocksdb.MetadataDirectory;
import io.sandstore.rocksdb.RocksStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** A namespace on a real RocksDB. */
final class DiskNamespace implements AutoCloseable {
  private static final Host HOST =
      JvmHost.create(2)
          .with(
              (reason, cause) -> {
                throw new AssertionError(reason, cause);
              });

  final RocksStore store;
  final Namespace namespace;

  DiskNamespace(Path directory) throws IOException {
    this(directory, UnaryOperator.<SortedStore>identity());
  }

  DiskNamespace(Path directory, UnaryOperator<SortedStore> wrapper) throws IOException {
    store = store(directory);
    namespace =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.newest(),
            FeatureLevel.newest(),
            Optional.empty(),
            Optional.of(wrapper.apply(store)));
    namespace.configure(TestNamespace.empty().configuration());
  }

  DiskNamespace(Path directory, byte[] snapshot) throws IOException {
    this(directory);
    namespace.restore(new ByteArrayInputStream(snapshot));
  }

  static RocksStore store(Path directory) throws IOException {
    return new RocksStore(HOST, new MetadataDirectory(directory), 32 << 20);
  }

  static byte[] write(StateMachine.Frozen frozen) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (frozen) {
      frozen.writeTo(out);
      frozen.published();
    }
    return out.toByteArray();
  }

  byte[] export(byte[] snapshot) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    namespace.export(new ByteArrayInputStream(snapshot), out);
    return out.toByteArray();
  }

  @Override
  public void close() {
    store.close();
  }
}
