package io.sandstore.s3.internal.extension;

import io.sandstore.client.BatchItem;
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
 * Sends the tables of lines for parts of text files, as one tar member per item.
 *
 * @param store the caller's view, with which the files are opened
 */
record LineRequests(
    ObjectStore store, AttachedBuckets attached, ShardIndexStore indexes, ObjectBuffers buffers) {

  void send(Exchange exchange) throws IOException {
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
        add(tar, request, item);
        tar.flush(); // The client must see progress while the next part is scanned.
      }
      tar.finish();
    }
  }

  private void add(TarResponse tar, BatchRequest request, Item item) throws IOException {
    ByteBuffer table;
    try {
      table = table(item);
    } catch (S3Exception e) {
      BatchDownload.addError(tar, request, item, e);
      return;
    } catch (PosixException e) {
      BatchDownload.addError(tar, request, item, BatchDownload.error(request.name(item), e));
      return;
    }
    tar.add(request.name(item), table);
  }

  private ByteBuffer table(Item item) throws IOException {
    attached.dropIfOld(store, item.bucket(), item.key());
    if (attached.contains(item.bucket()) && store.find(item.bucket(), item.key()).isEmpty()) {
      return fromOrigin(item);
    }
    try (ObjectStore.OpenObject file = store.open(item.bucket(), item.key())) {
      requireVersion(item, file.object().etag());
      return indexes.lineTable(file.file(), file.object().attributes().overwrites(), item.offset());
    }
  }

  /** Makes no copy, because fetching a large file would outlast the request. */
  private ByteBuffer fromOrigin(Item item) throws IOException {
    OriginRelay relay = attached.open(store, item.bucket()).relay();
    OriginRelay.Lines lines = relay.lines(item.key(), item.offset(), indexes);
    requireVersion(item, lines.etag());
    return lines.table();
  }

  private static void requireVersion(Item item, String etag) throws S3Exception {
    if (!item.etag().isEmpty() && !item.etag().equals(etag)) {
      throw BatchDownload.changed(item);
    }
  }
}
