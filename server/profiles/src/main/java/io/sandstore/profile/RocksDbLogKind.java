package io.sandstore.profile;

import io.sandstore.host.Disk;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.SortedStore;
import io.sandstore.rocksdb.MetadataDirectory;
import io.sandstore.rocksdb.RocksStore;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * {@code log = raft} with {@code metadata = rocksdb}. The log's snapshots refer to the database, so
 * the two are kept and discarded together. On a simulated disk the metadata stays on the heap.
 */
final class RocksDbLogKind extends RaftLogKind {
  static final RocksDbLogKind INSTANCE = new RocksDbLogKind();

  private static final Settings.Key CACHE =
      new Settings.Key(
          "SANDSTORE_METADATA_MB",
          128,
          32,
          1 << 19,
          Settings.Unit.MEGABYTES,
          "memory outside the heap for RocksDB's cache and memtables");

  private RocksDbLogKind() {}

  @Override
  public String form() {
    return super.form() + "; metadata in RocksDB";
  }

  @Override
  public List<Settings.Key> keys() {
    return Stream.concat(super.keys().stream(), Stream.of(CACHE)).toList();
  }

  @Override
  public Optional<SortedStore> metadata(Site site) throws IOException {
    Optional<MetadataDirectory> directory = directory(site.disk());
    return directory.isEmpty()
        ? Optional.empty()
        : Optional.of(new RocksStore(site.host(), directory.get(), site.settings().bytes(CACHE)));
  }

  @Override
  public void setAside(Disk disk) throws IOException {
    super.setAside(disk);
    withDirectory(disk, MetadataDirectory::setAside);
  }

  @Override
  public void dropAside(Disk disk) throws IOException {
    super.dropAside(disk);
    withDirectory(disk, MetadataDirectory::dropAside);
  }

  @Override
  public void standAlone(Disk disk, RandomGenerator random, Identity identity) throws IOException {
    withDirectory(disk, MetadataDirectory::requireIntact);
    super.standAlone(disk, random, identity);
  }

  private interface Action {
    void run(MetadataDirectory directory) throws IOException;
  }

  private static void withDirectory(Disk disk, Action action) throws IOException {
    Optional<MetadataDirectory> directory = directory(disk);
    if (directory.isPresent()) {
      action.run(directory.get());
    }
  }

  private static Optional<MetadataDirectory> directory(Disk disk) {
    return disk.directory().map(MetadataDirectory::new);
  }
}
