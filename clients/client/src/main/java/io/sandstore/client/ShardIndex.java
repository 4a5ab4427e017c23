package io.sandstore.client;

import io.sandstore.client.internal.shard.EntryTable;
import io.sandstore.client.internal.shard.ShardScanner;
import io.sandstore.client.internal.shard.ShardTables;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;
import org.jspecify.annotations.Nullable;

/** The regular files in one version of an uncompressed tar file. Immutable. */
public final class ShardIndex {

  /** A member and the position of its data. Its name has no leading {@code ./}. */
  public record Member(String name, long offset, long size) {}

  private static final class Members extends AbstractList<Member> implements RandomAccess {
    private final EntryTable table;

    Members(EntryTable table) {
      this.table = table;
    }

    @Override
    public Member get(int index) {
      return new Member(table.name(index), table.offset(index), table.size(index));
    }

    @Override
    public int size() {
      return table.members();
    }
  }

  final ShardTables tables;

  /** Built on first use, because readers of samples need no order by name. */
  private @Nullable EntryTable byName;

  ShardIndex(ShardTables tables) {
    this.tables = tables;
  }

  /**
   * Returns the index of a tar file. The client scans each version once and caches the result. With
   * a {@link ShardIndexStore}, it also shares the result with other processes.
   *
   * @throws PosixException EINVAL if the file is compressed, corrupt or has too many members
   */
  public static ShardIndex of(SandstoreClient client, String path) throws IOException {
    try (PinnedFile shard = PinnedFile.open(client, path)) {
      return client.shardIndexes.get(shard).withMembers();
    }
  }

  /**
   * Returns the index of a tar file outside the cluster, from the same cache.
   *
   * @param version identifies the file and its contents, such as a URL with an ETag
   */
  public static ShardIndex of(
      SandstoreClient client, String version, TarReader.Source shard, long size)
      throws IOException {
    IoCall<ShardIndex> scan = () -> new ShardIndex(ShardScanner.scan(shard::read, size));
    return client.shardIndexes.get(version, scan).withMembers();
  }

  static ShardIndex scan(PinnedFile shard) throws IOException {
    return new ShardIndex(ShardScanner.scan(shard::read, shard.version().size()));
  }

  /** Returns this index, or fails with EINVAL if the shard has too many members to list. */
  ShardIndex withMembers() throws PosixException {
    var _ = entryTable();
    return this;
  }

  /** Returns the members sorted by name. Of several with one name, the last one counts. */
  public List<Member> members() {
    return new Members(byName());
  }

  /**
   * Returns the exact range of the shard that an item stands for.
   *
   * @throws PosixException ENOENT for a missing member, or ERANGE for a range beyond its end
   */
  public BatchItem locate(BatchItem item) throws PosixException {
    EntryTable table = withMembers().byName();
    int member = table.find(item.member());
    if (member < 0) {
      throw new PosixException(Errno.ENOENT, "no such member: " + item.member());
    }
    return item.within(table.offset(member), table.size(member));
  }

  /**
   * Returns where the shard's WebDataset samples start, in the format of docs/reference/batches.md.
   *
   * @throws PosixException EINVAL if its members do not form valid samples
   */
  public ByteBuffer sampleTable() throws PosixException {
    return tables.samples().contents();
  }

  /** Returns all entries in archive order, in the format of docs/reference/batches.md. */
  public ByteBuffer entryTable() throws PosixException {
    return tables.entries().contents();
  }

  private synchronized EntryTable byName() {
    if (byName == null) {
      byName = new EntryTable(tables.entries());
    }
    return byName;
  }

  long heapBytes() {
    return tables.heapBytes();
  }
}
