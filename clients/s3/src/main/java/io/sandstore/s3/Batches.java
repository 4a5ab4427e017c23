package io.sandstore.s3;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;

/** Routes the requests below {@code /v1/ml/}, and bounds their memory. Thread-safe. */
final class Batches {

  private static final int MEMORY_BYTES = 144 << 20;

  enum Action {
    GET("GetBatch", 6 << 20),
    PUT("PutBatch", 16 << 20),
    MEMBERS("ListMembers", 16 << 20);

    final String title;
    private final int memoryBytes;

    Action(String title, int memoryBytes) {
      this.title = title;
      this.memoryBytes = memoryBytes;
    }
  }

  /**
   * @param target the bucket and key that follow the route's prefix
   */
  record Route(Action action, Target target) {
    static Route of(String method, Target addressed) throws S3Exception {
      String[] parts = addressed.key().split("/", 3);
      Target target = Target.of("", "", parts.length < 3 ? "" : "/" + parts[2]);
      Action action =
          switch (method + " " + parts[1] + (target.key().isEmpty() ? "" : " key")) {
            case "GET moss", "POST moss" -> Action.GET;
            case "PUT batch" -> Action.PUT;
            case "GET members key" -> Action.MEMBERS;
            default ->
                throw S3Error.NOT_IMPLEMENTED.with(
                    "use GET or POST /v1/ml/moss/BUCKET, PUT /v1/ml/batch/BUCKET or GET /v1/ml/members/BUCKET/KEY");
          };
      if (action != Action.GET || !target.bucket().isEmpty()) {
        requireBucketName(target.bucket());
      }
      return new Route(action, target);
    }
  }

  private final ObjectStore store;
  private final UserStores users;
  private final AttachedBuckets attached;
  private final ObjectBuffers buffers = new ObjectBuffers();
  private final Documents memory = new Documents(MEMORY_BYTES, Duration.ofSeconds(10));

  Batches(ObjectStore store, AttachedBuckets attached) {
    this.attached = attached;
    this.store = store;
    this.users = new UserStores(store);
  }

  /** These paths hide no object, because {@code v1} is too short for a bucket. */
  static boolean isAddressed(Target target) {
    return !target.hosted() && target.bucket().equals("v1") && target.key().startsWith("ml/");
  }

  private static void requireBucketName(String bucket) throws S3Exception {
    if (!Buckets.isName(bucket)) {
      throw S3Error.INVALID_BUCKET_NAME.with("invalid bucket name '" + bucket + "'");
    }
  }

  /**
   * @param user the owner of the access key, or empty for one of the gateway's own keys
   */
  void answer(Action action, Exchange exchange, String user) throws IOException {
    UnsupportedFeatures.reject(exchange);
    ObjectStore view = user.isEmpty() ? store : users.of(user);
    try (var _ = memory.reserve(action.memoryBytes)) {
      switch (action) {
        case GET -> new BatchDownload(view, buffers, attached).send(exchange);
        case PUT -> {
          attached.requireWritable(exchange.bucket());
          new BatchUpload(view, exchange.bucket()).receive(exchange);
        }
        case MEMBERS -> new BatchDownload(view, buffers, attached).listMembers(exchange);
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.EPROTO) {
        throw e;
      }
      throw S3Error.NOT_IMPLEMENTED.with("batches need feature level 10: " + e.getMessage());
    }
  }
}
