package io.sandstore.client.internal.shard;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Builds the index of a tar shard. */
public final class ShardScanner {

  /** One request fetches the headers of many small members. */
  public static final int BUFFER_BYTES = 256 << 10;

  private final TarParser.Source shard;
  private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES).limit(0);
  private long bufferOffset;

  private ShardScanner(TarParser.Source shard) {
    this.shard = shard;
  }

  /**
   * @throws io.sandstore.rpc.PosixException EINVAL if the shard is no valid archive
   */
  public static ShardTables scan(TarParser.Source shard, long size) throws IOException {
    TarParser tar = new TarParser(new ShardScanner(shard)::read, size, true);
    SampleTable samples = new SampleTable();
    EntryTable.Builder entries = new EntryTable.Builder();
    for (Optional<TarParser.Entry> next;
        !(samples.hasFailed() && entries.hasFailed()) && (next = tar.next()).isPresent(); ) {
      samples.add(next.get());
      entries.add(next.get());
    }
    return new ShardTables(samples.finish(), entries.finish());
  }

  private void read(ByteBuffer into, long offset) throws IOException {
    if (offset >= bufferOffset + buffer.limit()) {
      shard.read(buffer.clear(), offset);
      buffer.flip();
      bufferOffset = offset;
    }
    int from = (int) (offset - bufferOffset);
    into.put(buffer.slice(from, Math.min(into.remaining(), buffer.limit() - from)));
  }
}
