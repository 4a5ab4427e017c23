package io.sandstore.s3.internal.extension;

import io.sandstore.client.BatchReader;
import io.sandstore.client.ShardIndexStore;
import io.sandstore.host.BufferPool;
import io.sandstore.s3.internal.object.ObjectBuffers;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.UnsupportedFeatures;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.time.Duration;

/** Routes the requests below {@code /v1/ml/}, and bounds their memory. Thread-safe. */
public final class Batches {

  public static final String PREFIX = "ml/";
  private static final int MEMORY_BYTES = 144 << 20;

  /** Samples that wait on the heap outlive young collections, and make it grow to its limit. */
  private static final int WINDOW_BUFFERS = 24;

  public enum Action {
    GET("GetBatch", 6 << 20),
    PUT("PutBatch", 16 << 20),
    MEMBERS("ListMembers", 16 << 20),
    SAMPLES("ListSamples", 1 << 20),
    STORED_SAMPLES("ListStoredSamples", 8 << 20),
    ENTRIES("ListEntries", 16 << 20),
    LINES("ListLines", 8 << 20),
    CHUNKS("ListChunks", 8 << 20),
    PUT_CHUNKS("PutChunks", 2 << 20);

    public final String title;
    private final int memoryBytes;

    Action(String title, int memoryBytes) {
      this.title = title;
      this.memoryBytes = memoryBytes;
    }
  }

  /**
   * @param target the bucket and key that follow the route's prefix
   */
  public record Route(Action action, Target target) {
    public static Route of(String method, Target addressed) throws S3Exception {
      String[] parts = addressed.key().split("/", 3);
      Target target = Target.of("", "", parts.length < 3 ? "" : "/" + parts[2]);
      Action action =
          switch (method + " " + parts[1] + (target.key().isEmpty() ? "" : " key")) {
            case "GET moss", "POST moss" -> Action.GET;
            case "PUT batch" -> Action.PUT;
            case "GET members key" -> Action.MEMBERS;
            case "GET samples key" -> Action.SAMPLES;
            case "POST samples" -> Action.STORED_SAMPLES;
            case "GET entries key" -> Action.ENTRIES;
            case "POST lines" -> Action.LINES;
            case "POST chunks" -> Action.CHUNKS;
            case "PUT chunks key" -> Action.PUT_CHUNKS;
            default ->
                throw S3Error.NOT_IMPLEMENTED.with(
                    "use GET or POST /v1/ml/moss/BUCKET, PUT /v1/ml/batch/BUCKET, POST /v1/ml/{samples,lines,chunks}/BUCKET, PUT /v1/ml/chunks/BUCKET/KEY or GET /v1/ml/{members,samples,entries}/BUCKET/KEY");
          };
      boolean needsBucket = action != Action.GET || !target.bucket().isEmpty();
      if (needsBucket && !Target.isBucketName(target.bucket())) {
        throw S3Error.INVALID_BUCKET_NAME.with("invalid bucket name '" + target.bucket() + "'");
      }
      return new Route(action, target);
    }
  }

  private final AttachedBuckets attached;
  private final ShardIndexStore indexes;
  private final PinnedItems pinned = new PinnedItems();
  private final ObjectBuffers buffers = new ObjectBuffers();
  private final BufferPool windows = new BufferPool(WINDOW_BUFFERS, BatchReader.BUFFER_BYTES);
  private final Documents memory = new Documents(MEMORY_BYTES, Duration.ofSeconds(10));

  public Batches(AttachedBuckets attached, ShardIndexStore indexes) {
    this.indexes = indexes;
    this.attached = attached;
  }

  public void answer(Action action, Exchange exchange, ObjectStore view, String user)
      throws IOException {
    UnsupportedFeatures.reject(exchange);
    try (var _ = memory.reserve(action.memoryBytes)) {
      switch (action) {
        case GET -> new BatchDownload(view, buffers, windows, attached, pinned).send(exchange);
        case PUT -> {
          attached.requireWritable(exchange.bucket());
          new BatchUpload(view, exchange.bucket()).receive(exchange);
        }
        case MEMBERS -> new ShardRequests(view, attached, indexes).members(exchange);
        case SAMPLES -> new ShardRequests(view, attached, indexes).samples(exchange);
        case STORED_SAMPLES -> new StoredSamples(view, attached, indexes, buffers).send(exchange);
        case ENTRIES -> new ShardRequests(view, attached, indexes).entries(exchange);
        case LINES -> tables(view).lines(exchange);
        case CHUNKS -> tables(view).chunks(exchange, user);
        case PUT_CHUNKS -> tables(view).storeChunks(exchange, user);
      }
    }
  }

  private TableRequests tables(ObjectStore view) {
    return new TableRequests(view, attached, indexes, buffers);
  }
}
