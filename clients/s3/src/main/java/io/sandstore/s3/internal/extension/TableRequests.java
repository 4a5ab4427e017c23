package io.sandstore.s3.internal.extension;

import io.sandstore.client.BatchItem;
import io.sandstore.client.FileVersion;
import io.sandstore.client.ShardIndexStore;
import io.sandstore.host.BufferPool;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.extension.BatchRequest.Item;
import io.sandstore.s3.internal.object.ObjectBuffers;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.origin.OriginRelay;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Sends the tables of lines or of chunks for files with records, as one tar member per item.
 *
 * @param store the caller's view, with which the files are opened
 */
record TableRequests(
    ObjectStore store, AttachedBuckets attached, ShardIndexStore indexes, ObjectBuffers buffers) {

  private static final ByteBuffer ABSENT = ByteBuffer.allocate(0);

  private interface Lookup {
    ByteBuffer table(Item item) throws IOException;
  }

  void lines(Exchange exchange) throws IOException {
    send(exchange, this::lineTable);
  }

  /** Sends an empty member for a file whose table this user has not stored. */
  void chunks(Exchange exchange, String user) throws IOException {
    send(
        exchange,
        item ->
            (attached.contains(item.bucket())
                    ? indexes.chunkTable(original(item.bucket(), item.key(), item.etag()), user)
                    : indexes.chunkTable(version(item.bucket(), item.key(), item.etag()), user))
                .orElse(ABSENT));
  }

  void storeChunks(Exchange exchange, String user) throws IOException {
    byte[] table = exchange.body().readAll(ShardIndexStore.CHUNK_TABLE_BYTES_MAX);
    String etag = exchange.header("if-match").replace("\"", "");
    if (etag.isEmpty()) {
      throw S3Error.INVALID_ARGUMENT.with("expected If-Match with the ETag of the scanned version");
    }
    try {
      if (attached.contains(exchange.bucket())) {
        indexes.storeChunkTable(original(exchange.bucket(), exchange.key(), etag), user, table);
      } else {
        indexes.storeChunkTable(version(exchange.bucket(), exchange.key(), etag), user, table);
      }
    } catch (PosixException e) {
      throw BatchDownload.error(exchange.key(), e);
    }
    exchange.answer(200);
  }

  private FileVersion version(String bucket, String key, String etag) throws IOException {
    try (ObjectStore.OpenObject file = store.open(bucket, key)) {
      requireVersion(key, etag, file.object().etag());
      return PinnedItems.version(file.object());
    }
  }

  /** Identifies an attached object at its origin, so that its table outlasts a copy. */
  private String original(String bucket, String key, String etag) throws IOException {
    OriginRelay.Current current =
        attached
            .open(store, bucket)
            .relay()
            .current(key)
            .orElseThrow(
                () -> S3Error.ORIGIN_REJECTED.with("cannot index " + key + ": it has no ETag"));
    requireVersion(key, etag, current.etag());
    return current.id();
  }

  private void send(Exchange exchange, Lookup lookup) throws IOException {
    BatchRequest request =
        BatchRequest.parse(exchange.body().readAll(BatchRequest.BYTES_MAX), exchange.bucket());
    if (request.items().stream()
        .anyMatch(item -> !item.member().isEmpty() || item.length() != BatchItem.TO_END)) {
      throw S3Error.INVALID_ARGUMENT.with("expected items without archpath, and with length -1");
    }
    exchange.set("Content-Type", "application/x-tar");
    try (BufferPool.Lease buffer = buffers.forResponse(ObjectBuffers.LARGE_BYTES)) {
      TarResponse tar = new TarResponse(exchange.response(), buffer.buffer());
      for (Item item : request.items()) {
        add(tar, request, item, lookup);
        tar.flush(); // The client must see progress while the next part is scanned.
      }
      tar.finish();
    }
  }

  private void add(TarResponse tar, BatchRequest request, Item item, Lookup lookup)
      throws IOException {
    ByteBuffer table;
    try {
      table = lookup.table(item);
    } catch (S3Exception e) {
      BatchDownload.addError(tar, request, item, e);
      return;
    } catch (PosixException e) {
      BatchDownload.addError(tar, request, item, BatchDownload.error(request.name(item), e));
      return;
    }
    tar.add(request.name(item), table);
  }

  private ByteBuffer lineTable(Item item) throws IOException {
    attached.dropIfOld(store, item.bucket(), item.key());
    if (attached.contains(item.bucket()) && store.find(item.bucket(), item.key()).isEmpty()) {
      return fromOrigin(item);
    }
    try (ObjectStore.OpenObject file = store.open(item.bucket(), item.key())) {
      requireVersion(item.key(), item.etag(), file.object().etag());
      return indexes.lineTable(file.file(), file.object().attributes().overwrites(), item.offset());
    }
  }

  /** Makes no copy, because fetching a large file would outlast the request. */
  private ByteBuffer fromOrigin(Item item) throws IOException {
    OriginRelay relay = attached.open(store, item.bucket()).relay();
    OriginRelay.Lines lines = relay.lines(item.key(), item.offset(), indexes);
    requireVersion(item.key(), item.etag(), lines.etag());
    return lines.table();
  }

  private static void requireVersion(String key, String expected, String etag) throws S3Exception {
    if (!expected.isEmpty() && !expected.equals(etag)) {
      throw BatchDownload.changed(key, expected);
    }
  }
}
