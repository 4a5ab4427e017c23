package io.sandstore.s3;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import io.sandstore.client.BatchEntry;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.ShardIndex;
import io.sandstore.host.BufferPool;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.BatchRequest.Item;
import io.sandstore.wire.Errno;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Answers a batch read with one tar member per item. Clients match them by position, so an error
 * after the response has begun must close the connection.
 */
final class BatchDownload {

  private static final String FAILED_PREFIX = "__404__/";
  private static final JsonFactory JSON = new JsonFactory();

  private final ObjectStore store;
  private final ObjectBuffers buffers;

  BatchDownload(ObjectStore store, ObjectBuffers buffers) {
    this.store = store;
    this.buffers = buffers;
  }

  void send(Exchange exchange) throws IOException {
    BatchRequest request =
        BatchRequest.parse(exchange.body().readAll(BatchRequest.BYTES_MAX), exchange.bucket());
    if (!exchange.bucket().isEmpty()) {
      store.requireBucket(exchange.bucket());
    }
    List<BatchItem> files = new ArrayList<>();
    for (Item item : request.items()) {
      files.add(item.at(store.path(item.bucket(), ObjectName.of(item.key()).path())));
    }
    exchange.set("Content-Type", "application/x-tar");
    try (BatchReader batch = new BatchReader(store.client(), files);
        BufferPool.Lease buffer = buffers.forResponse(ObjectBuffers.LARGE_BYTES)) {
      TarResponse tar = new TarResponse(exchange.response(), buffer.buffer());
      for (Item item : request.items()) {
        BatchEntry entry = batch.next();
        if (!isMissing(entry)) {
          add(tar, request, item, entry);
          continue;
        }
        // An object has a second path, for when a directory takes its name.
        BatchItem beside = item.at(store.path(item.bucket(), ObjectName.of(item.key()).beside()));
        try (BatchReader other = new BatchReader(store.client(), List.of(beside))) {
          add(tar, request, item, other.next());
        }
      }
      tar.finish();
    }
  }

  private static boolean isMissing(BatchEntry entry) {
    return entry.error().filter(BatchDownload::isMissing).isPresent();
  }

  private static boolean isMissing(PosixException e) {
    return ObjectStore.isMissing(e) || e.errno() == Errno.EISDIR || e.errno() == Errno.ENXIO;
  }

  private static void add(TarResponse tar, BatchRequest request, Item item, BatchEntry entry)
      throws IOException {
    String name = request.name(item);
    if (entry.error().isEmpty()) {
      tar.add(name, entry);
      return;
    }
    S3Exception error = error(name, entry.error().get());
    if (!request.continueOnError()) {
      throw error;
    }
    tar.addEmpty(FAILED_PREFIX + name, error.error().code + ": " + error.message());
  }

  private static S3Exception error(String name, PosixException e) {
    if (isMissing(e)) {
      return S3Error.NO_SUCH_KEY.with(name + " does not exist");
    }
    S3Error error =
        switch (e.errno()) {
          case ERANGE -> S3Error.INVALID_RANGE;
          case EINVAL -> S3Error.INVALID_ARGUMENT;
          default -> S3Exception.of(e).error();
        };
    return error.with("cannot read " + name + ": " + e.getMessage());
  }

  /** Sends the name, offset and size of each member of a shard. */
  void listMembers(Exchange exchange) throws IOException {
    exchange.body().discard();
    ShardIndex index;
    try {
      index =
          ShardIndex.of(store.client(), store.require(exchange.bucket(), exchange.key()).path());
    } catch (PosixException e) {
      throw error(exchange.key(), e);
    }
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    try (JsonGenerator json = JSON.createGenerator(body)) {
      json.writeStartArray();
      for (ShardIndex.Member member : index.members()) {
        json.writeStartObject();
        json.writeStringField("name", member.name());
        json.writeNumberField("offset", member.offset());
        json.writeNumberField("size", member.size());
        json.writeEndObject();
      }
      json.writeEndArray();
    }
    exchange.answer(200, "application/json", body.toByteArray());
  }
}
