package io.sandstore.client;

import io.sandstore.client.ShardIndex.Member;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Builds the index of a tar shard. */
final class ShardScanner {

  /** The largest index of one shard: about 180,000 members with names of 20 bytes. */
  static final long INDEX_BYTES_MAX = 16 << 20;

  private final TarReader.Source shard;

  /** One request fetches the headers of many small members. */
  private final ByteBuffer buffer = ByteBuffer.allocate(256 << 10).limit(0);

  private long bufferOffset;

  private ShardScanner(TarReader.Source shard) {
    this.shard = shard;
  }

  static ShardIndex scan(TarReader.Source shard, long size) throws IOException {
    TarReader tar = new TarReader(new ShardScanner(shard)::read, size);
    Map<String, Member> members = new TreeMap<>();
    long heapBytes = 0;
    for (Optional<TarReader.Entry> next; (next = tar.next()).isPresent(); ) {
      TarReader.Entry entry = next.get();
      String name = ShardIndex.normalize(entry.name());
      Member member = new Member(name, entry.offset(), entry.size());
      Member linked = members.get(ShardIndex.normalize(entry.linkTarget()));
      if (entry.type() == TarReader.Type.FILE) {
        members.put(name, member);
      } else if (entry.type() == TarReader.Type.HARD_LINK && linked != null) {
        members.put(name, new Member(name, linked.offset(), linked.size()));
      } else {
        members.remove(name);
      }
      heapBytes += ShardIndex.heapBytes(member);
      if (heapBytes > INDEX_BYTES_MAX) {
        throw new PosixException(
            Errno.EINVAL,
            "the shard's index exceeds %d bytes after %d members: use smaller shards"
                .formatted(INDEX_BYTES_MAX, members.size()));
      }
    }
    return new ShardIndex(members.values());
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
