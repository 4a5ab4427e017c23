package io.sandstore.s3.internal.extension;

import io.sandstore.client.ShardIndexStore;
import io.sandstore.host.BufferPool;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.extension.BatchRequest.Item;
import io.sandstore.s3.internal.object.ObjectBuffers;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Sends the stored sample tables of many shards. It omits every shard that needs more than that,
 * such as a scan or an error message, and the client requests those from {@link ShardRequests}.
 *
 * @param store the caller's view, with which the shards are opened
 */
record StoredSamples(
    ObjectStore store, AttachedBuckets attached, ShardIndexStore indexes, ObjectBuffers buffers) {

  static final int ITEMS_MAX = 1000;

  private record Shard(int position, StoredObject object) {}

  void send(Exchange exchange) throws IOException {
    List<Item> items =
        BatchRequest.parse(exchange.body().readAll(BatchRequest.BYTES_MAX), exchange.bucket())
            .items();
    if (items.size() > ITEMS_MAX || !items.stream().allMatch(Item::isAnyWholeObject)) {
      throw S3Error.INVALID_ARGUMENT.with(
          "expected at most %d items, without archpath, range or etag".formatted(ITEMS_MAX));
    }
    List<Shard> shards = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      int position = i;
      readable(items.get(i)).ifPresent(object -> shards.add(new Shard(position, object)));
    }
    exchange.set("Content-Type", "application/x-tar");
    try (BufferPool.Lease buffer = buffers.forResponse(ObjectBuffers.LARGE_BYTES)) {
      TarResponse tar = new TarResponse(exchange.response(), buffer.buffer());
      indexes.storedSampleTables(
          shards.stream().map(shard -> PinnedItems.version(shard.object)).toList(),
          (index, table) -> {
            Shard shard = shards.get(index);
            tar.add(shard.position + "/" + shard.object.etag(), table);
          });
      tar.finish();
    }
  }

  private Optional<StoredObject> readable(Item item) throws IOException {
    if (attached.contains(item.bucket())) {
      return Optional.empty();
    }
    try (ObjectStore.OpenObject shard = store.open(item.bucket(), item.key())) {
      return Optional.of(shard.object());
    } catch (S3Exception _) {
      return Optional.empty();
    } catch (PosixException e) {
      if (S3Exception.of(e).error() == S3Error.SLOW_DOWN) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
