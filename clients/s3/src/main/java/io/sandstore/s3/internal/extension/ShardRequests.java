package io.sandstore.s3.internal.extension;

import io.sandstore.client.ShardIndex;
import io.sandstore.client.ShardIndexStore;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.origin.OriginCache;
import io.sandstore.s3.internal.origin.OriginRelay;
import io.sandstore.s3.internal.origin.OriginVersion;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Pace;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.eclipse.jetty.io.Content;

/**
 * Sends the index of a tar shard.
 *
 * @param store the caller's view, with which the shard is opened
 */
record ShardRequests(ObjectStore store, AttachedBuckets attached, ShardIndexStore indexes) {

  private static final int WRITE_BYTES = 128 << 10;

  /** Returns a part of the index of a shard in the cluster. */
  private interface OfFile<T> {
    T get(ObjectStore.OpenObject shard) throws IOException;
  }

  /** Returns the same part for a shard at its origin. */
  private interface OfIndex<T> {
    T get(ShardIndex index) throws IOException;
  }

  /** Sends the name, offset and size of each member as JSON. */
  void members(Exchange exchange) throws IOException {
    exchange.body().discard();
    ShardIndex index = find(exchange, this::index, whole -> whole);
    exchange.set("Content-Type", "application/json");
    var body = Content.Sink.asOutputStream(exchange.response());
    BatchRequest.JSON.writeValue(new BufferedOutputStream(body, WRITE_BYTES), index.members());
  }

  void samples(Exchange exchange) throws IOException {
    exchange.body().discard();
    Optional<OriginRelay.Current> original = uncopied(exchange);
    if (original.isPresent()) {
      Optional<ByteBuffer> kept = kept(exchange, original.get());
      if (kept.isPresent()) {
        send(exchange, tagged(exchange, original.get().etag(), kept.get()));
        return;
      }
    }
    OfFile<ByteBuffer> samples =
        shard -> {
          ByteBuffer table = indexes.sampleTable(shard.file(), overwrites(shard));
          original
              .filter(version -> OriginVersion.isCopy(shard.object(), version.etag()))
              .ifPresent(
                  version -> indexes.keepFor(version.id(), PinnedItems.version(shard.object())));
          return table;
        };
    send(exchange, find(exchange, samples, ShardIndex::sampleTable));
  }

  /** Returns the origin's version of an attached object that has no copy. */
  private Optional<OriginRelay.Current> uncopied(Exchange exchange) throws IOException {
    if (!attached.contains(exchange.bucket())) {
      return Optional.empty();
    }
    OriginRelay relay = attached.open(store, exchange.bucket()).relay();
    return store.find(exchange.bucket(), exchange.key()).isPresent()
        ? Optional.empty()
        : relay.current(exchange.key());
  }

  /** Opening a dataset that exceeds the cache must not fetch every evicted shard. */
  private Optional<ByteBuffer> kept(Exchange exchange, OriginRelay.Current original)
      throws IOException {
    try {
      return indexes.sampleTableOf(original.id());
    } catch (PosixException e) {
      throw BatchDownload.error(exchange.key(), e);
    }
  }

  private ShardIndex index(ObjectStore.OpenObject shard) throws IOException {
    return indexes.index(shard.file(), overwrites(shard));
  }

  private static long overwrites(ObjectStore.OpenObject shard) {
    return shard.object().attributes().overwrites();
  }

  void entries(Exchange exchange) throws IOException {
    exchange.body().discard();
    send(exchange, find(exchange, shard -> index(shard).entryTable(), ShardIndex::entryTable));
  }

  private static void send(Exchange exchange, ByteBuffer table) throws IOException {
    if (!exchange.response().getHeaders().contains("ETag")) {
      throw S3Error.ORIGIN_REJECTED.with(
          "cannot pin " + exchange.key() + ": it has no ETag, and there is no space for a copy");
    }
    exchange.set("Content-Type", "application/octet-stream");
    exchange.set("Content-Length", Integer.toString(table.remaining()));
    Pace pace = new Pace();
    int at = 0;
    do {
      ByteBuffer part = table.slice(at, Math.min(WRITE_BYTES, table.limit() - at));
      at += part.remaining();
      pace.write(exchange.response(), at == table.limit(), part);
    } while (at < table.limit());
  }

  /** Also sets the ETag of the version that the result describes. */
  private <T> T find(Exchange exchange, OfFile<T> ofFile, OfIndex<T> ofIndex) throws IOException {
    try {
      if (!attached.contains(exchange.bucket())) {
        return fromCluster(exchange, ofFile);
      }
      OriginCache cache = attached.open(store, exchange.bucket());
      Optional<T> copied = fromCopy(exchange, cache, ofFile);
      if (copied.isPresent()) {
        return copied.get();
      }
      OriginRelay.Indexed relayed = cache.relay().index(exchange.key());
      return tagged(exchange, relayed.etag(), ofIndex.get(relayed.index()));
    } catch (PosixException e) {
      throw BatchDownload.error(exchange.key(), e);
    }
  }

  /** Returns empty if there is no space for a copy, or it has been evicted already. */
  private <T> Optional<T> fromCopy(Exchange exchange, OriginCache cache, OfFile<T> ofFile)
      throws IOException {
    try {
      if (cache.load(exchange.key(), BatchDownload.FETCH_WAIT).isEmpty()) {
        throw S3Error.NO_SUCH_KEY.with(exchange.key() + " does not exist");
      }
      return Errnos.of(S3Error.NO_SUCH_KEY).get(() -> fromCluster(exchange, ofFile));
    } catch (PosixException e) {
      if (!OriginCache.isFull(e) && !Errnos.NO_FILE.has(e)) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private <T> T fromCluster(Exchange exchange, OfFile<T> ofFile) throws IOException {
    try (ObjectStore.OpenObject shard = store.open(exchange.bucket(), exchange.key())) {
      return tagged(exchange, shard.object().etag(), ofFile.get(shard));
    }
  }

  private static <T> T tagged(Exchange exchange, String etag, T found) {
    if (!etag.isEmpty()) {
      exchange.set("ETag", '"' + etag + '"');
    }
    return found;
  }
}
