package io.sandstore.s3.internal.extension;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.FileVersion;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.extension.BatchRequest.Item;
import io.sandstore.s3.internal.object.ObjectBuffers;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.origin.OriginCache;
import io.sandstore.s3.internal.origin.OriginRelay;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectName;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Answers a batch read with one tar member per item. Clients match them by position, so an error
 * after the response has begun must close the connection.
 */
final class BatchDownload {

  private static final String FAILED_PREFIX = "__404__/";
  private static final int LOADS_AHEAD = 32;

  /** After this, a batch gives its memory back and gets SlowDown, while the fetch continues. */
  static final Duration FETCH_WAIT = Duration.ofSeconds(18);

  private final ObjectStore store;
  private final ObjectBuffers buffers;
  private final BufferPool windows;
  private final AttachedBuckets attached;
  private final PinnedItems pinned;

  /** The index of the first item that has not been requested from its origin. */
  private int loadedUpTo;

  BatchDownload(
      ObjectStore store,
      ObjectBuffers buffers,
      BufferPool windows,
      AttachedBuckets attached,
      PinnedItems pinned) {
    this.pinned = pinned;
    this.attached = attached;
    this.store = store;
    this.buffers = buffers;
    this.windows = windows;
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
    try (BatchReader batch = new BatchReader(store.client(), files, windows);
        BufferPool.Lease buffer = buffers.forResponse(ObjectBuffers.LARGE_BYTES)) {
      TarResponse tar = new TarResponse(exchange.response(), buffer.buffer());
      for (int i = 0; i < files.size(); i++) {
        BatchEntry entry = batch.next();
        if (attached.contains(request.items().get(i).bucket())
            && entry.error().filter(OriginCache::isFull).isPresent()) {
          relay(tar, request, request.items().get(i));
        } else if (isMissing(entry) || !isVerified(request.items().get(i), entry)) {
          addMissing(tar, request, i, entry);
        } else {
          add(tar, request, request.items().get(i), entry);
        }
      }
      tar.finish();
    }
  }

  private boolean isVerified(Item item, BatchEntry entry) {
    return attached.isVerified(item.bucket(), item.key(), inode(entry));
  }

  /** Returns 0 if no file was read. */
  private static long inode(BatchEntry entry) {
    return entry.version().map(FileVersion::inode).orElse(0L);
  }

  /**
   * The object may be at its origin, or at its second path because a directory has its name.
   *
   * @param first the result of the batch's read, which may be a copy that is still current
   */
  private void addMissing(TarResponse tar, BatchRequest request, int index, BatchEntry first)
      throws IOException {
    Item item = request.items().get(index);
    Optional<StoredObject> loaded = Optional.empty();
    if (attached.contains(item.bucket())) {
      tar.flush(); // The client must see progress while the origin is slow.
      try {
        OriginCache cache = attached.open(store, item.bucket());
        prefetch(cache, request.items(), index);
        loaded = cache.load(item.key(), FETCH_WAIT);
      } catch (S3Exception e) {
        addError(tar, request, item, e);
        return;
      } catch (PosixException e) {
        if (OriginCache.isFull(e)) {
          relay(tar, request, item);
        } else {
          addError(tar, request, item, S3Exception.of(e));
        }
        return;
      }
    }
    if (loaded.filter(copy -> copy.file().inode() == inode(first)).isPresent()) {
      add(tar, request, item, first);
      return;
    }
    if (loaded.isEmpty() && item.member().isEmpty() && store.isAbsent(item.bucket(), item.key())) {
      addError(tar, request, item, missing(request.name(item)));
      return;
    }
    // The object may have moved back, and the second path may have an older version of a shard.
    Optional<StoredObject> current =
        loaded.isPresent() ? loaded : store.find(item.bucket(), item.key());
    if (item.member().isEmpty() && current.filter(o -> o.file().isDirectory()).isPresent()) {
      if (item.etag().isEmpty() || item.etag().equals(current.get().etag())) {
        tar.add(request.name(item), ByteBuffer.allocate(0));
      } else {
        addError(tar, request, item, changed(item));
      }
      return;
    }
    String path =
        current.isPresent()
            ? current.get().path()
            : store.path(item.bucket(), ObjectName.of(item.key()).beside());
    try (BatchReader again = new BatchReader(store.client(), List.of(item.at(path)))) {
      BatchEntry entry = again.next();
      if (loaded.isPresent()
          && isMissing(entry)
          && (item.member().isEmpty() || store.find(item.bucket(), item.key()).isEmpty())) {
        relay(tar, request, item); // The copy has been evicted already.
      } else if (isMissing(entry) && current.isPresent() && hasMoved(item, path)) {
        addMissing(tar, request, index, first);
      } else {
        add(tar, request, item, entry);
      }
    }
  }

  private boolean hasMoved(Item item, String path) throws IOException {
    return item.member().isEmpty()
        && store.find(item.bucket(), item.key()).filter(o -> !o.path().equals(path)).isPresent();
  }

  private static S3Exception missing(String name) {
    return S3Error.NO_SUCH_KEY.with(name + " does not exist");
  }

  private void relay(TarResponse tar, BatchRequest request, Item item) throws IOException {
    OriginRelay.OpenItem open;
    try {
      open = attached.open(store, item.bucket()).relay().open(item.at(item.key()));
    } catch (S3Exception e) {
      addError(tar, request, item, e);
      return;
    } catch (PosixException e) {
      addError(tar, request, item, error(request.name(item), e));
      return;
    }
    try (open) {
      if (item.etag().isEmpty() || item.etag().equals(open.etag())) {
        tar.add(request.name(item), open.size(), open::read);
      } else {
        addError(tar, request, item, changed(item));
      }
    }
  }

  /** Starts fetching an item and the next ones of its bucket. */
  private void prefetch(OriginCache cache, List<Item> items, int index) throws S3Exception {
    int end = Math.min(items.size(), index + LOADS_AHEAD);
    for (Item next : items.subList(Math.max(index, loadedUpTo), end)) {
      if (next.bucket().equals(items.get(index).bucket())) {
        var _ = cache.start(next.key());
      }
    }
    loadedUpTo = end;
  }

  private static boolean isMissing(BatchEntry entry) {
    return entry.error().filter(Errnos.NO_FILE::has).isPresent();
  }

  private void add(TarResponse tar, BatchRequest request, Item item, BatchEntry entry)
      throws IOException {
    String name = request.name(item);
    if (pinned.hasChanged(store, item, entry)) {
      addError(tar, request, item, changed(item));
    } else if (entry.error().isPresent()) {
      addError(tar, request, item, error(name, entry.error().get()));
    } else {
      tar.add(name, entry);
    }
  }

  static S3Exception changed(Item item) {
    return changed(item.key(), item.etag());
  }

  static S3Exception changed(String key, String etag) {
    return S3Error.PRECONDITION_FAILED.with(
        "%s has changed: its ETag is no longer %s".formatted(key, etag));
  }

  static void addError(TarResponse tar, BatchRequest request, Item item, S3Exception error)
      throws IOException {
    if (!request.continueOnError() || error.error().status >= 500) {
      throw error;
    }
    tar.addEmpty(FAILED_PREFIX + request.name(item), error.error().code + ": " + error.message());
  }

  static S3Exception error(String name, PosixException e) {
    if (Errnos.NO_FILE.has(e)) {
      return missing(name);
    }
    S3Error error =
        switch (e.errno()) {
          case ERANGE -> S3Error.INVALID_RANGE;
          case EINVAL -> S3Error.INVALID_ARGUMENT;
          default -> S3Exception.of(e).error();
        };
    return error.with("cannot read " + name + ": " + Failures.describe(e));
  }
}
