package io.sandstore.s3.internal.server;

import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.bucket.Acls;
import io.sandstore.s3.internal.bucket.BucketDocuments;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.bucket.PublicAccess;
import io.sandstore.s3.internal.event.BucketEvents;
import io.sandstore.s3.internal.event.EventFilter;
import io.sandstore.s3.internal.lifecycle.Lifecycles;
import io.sandstore.s3.internal.multipart.Parts;
import io.sandstore.s3.internal.multipart.UploadListing;
import io.sandstore.s3.internal.multipart.Uploads;
import io.sandstore.s3.internal.object.BulkDelete;
import io.sandstore.s3.internal.object.ObjectBuffers;
import io.sandstore.s3.internal.object.ObjectCopies;
import io.sandstore.s3.internal.object.ObjectLists;
import io.sandstore.s3.internal.object.ObjectMetadata;
import io.sandstore.s3.internal.object.Objects;
import io.sandstore.s3.internal.object.PublicReads;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.UnsupportedFeatures;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.s3.internal.store.UserStores;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs an operation with the permissions of its caller. Thread-safe. */
final class Dispatcher {

  private static final Logger log = LoggerFactory.getLogger(Dispatcher.class);

  /** Total size of the large XML requests in flight. Parsing takes several times as much. */
  private static final int DOCUMENT_BYTES_MAX = 32 << 20;

  private static final int OTHERS_SEARCH = 0001;

  private final ObjectStore store;
  private final BucketSettings settings;
  private final int bucketMode;
  private final Objects own;
  private final UserStores users;
  private final BucketDocuments configuration;
  private final PublicReads publicReads;
  private final Acls acls;
  private final AttachedBuckets attached;
  private final Lifecycles lifecycles;
  private final Documents documents = new Documents(DOCUMENT_BYTES_MAX, Duration.ofSeconds(10));

  Dispatcher(ObjectStore store, BucketSettings settings, int bucketMode, AttachedBuckets attached) {
    PublicAccess publicAccess = new PublicAccess(settings);
    this.store = store;
    this.settings = settings;
    this.bucketMode = bucketMode;
    this.attached = attached;
    this.lifecycles = new Lifecycles(settings);
    this.own = new Objects(store, new ObjectBuffers(), lifecycles.header()::set);
    this.users = new UserStores(store);
    this.configuration = new BucketDocuments(settings, publicAccess);
    this.publicReads = new PublicReads(store, settings, publicAccess, own);
    this.acls = new Acls(settings, publicAccess);
  }

  Objects objects() {
    return own;
  }

  Lifecycles lifecycles() {
    return lifecycles;
  }

  void answerAnonymous(Operation operation, Exchange exchange) throws IOException {
    UnsupportedFeatures.reject(exchange);
    verifyUnusedBody(exchange);
    if (!publicReads.answer(operation, exchange)) {
      throw anonymousRejection(exchange.bucket());
    }
  }

  S3Exception anonymousRejection(String bucket) throws IOException {
    return publicReads.rejection(bucket);
  }

  /**
   * Answers a signed request. A user may also read whatever is public.
   *
   * @param user the owner of the access key, or empty for one of the gateway's own keys
   */
  void answer(Operation operation, Exchange exchange, String user) throws IOException {
    UnsupportedFeatures.reject(exchange);
    acls.requireSupported(operation, exchange);
    verifyUnusedBody(exchange);
    try {
      ObjectStore view = view(user, operation);
      attached.answer(operation, exchange, view, () -> run(operation, exchange, user, view));
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES
          || exchange.response().isCommitted()
          || !publicReads.answer(operation, exchange)) {
        throw e;
      }
    } catch (S3Exception e) {
      boolean unlistable =
          operation == Operation.LIST_OBJECTS && e.error() == S3Error.ACCESS_DENIED;
      if (!unlistable || !publicReads.answer(operation, exchange)) {
        throw e;
      }
    }
  }

  /** Opens the event stream of a signed request. */
  BucketEvents listen(Exchange exchange, String user) throws IOException {
    verifyUnusedBody(exchange);
    if (attached.contains(exchange.bucket())) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "bucket " + exchange.bucket() + " is a cache and has no events: listen at its origin");
    }
    return new BucketEvents(users.of(user), exchange.bucket(), EventFilter.of(exchange));
  }

  /** Stores the object of a signed form and leaves the response to the caller. */
  StoredObject upload(Exchange exchange, String user) throws IOException {
    UnsupportedFeatures.reject(exchange);
    acls.requireSupported(Operation.PUT_OBJECT, exchange);
    attached.requireWritable(exchange.bucket());
    return own.of(view(user, Operation.PUT_OBJECT)).write(exchange);
  }

  /** The handlers of PUT and POST requests verify the body themselves. */
  private static void verifyUnusedBody(Exchange exchange) throws IOException {
    String method = exchange.message().method();
    if (!(method.equals("PUT") || method.equals("POST"))) {
      exchange.body().discard();
    }
  }

  /** Frees the caller's uploads in a deleted bucket. The {@code Sweeper} frees all others. */
  private void removeUploads(String bucket, String user) {
    try {
      new Uploads(view(user, Operation.ABORT_MULTIPART_UPLOAD)).removeOrphaned(bucket);
    } catch (IOException e) {
      log.debug("cannot remove the uploads of bucket {}; will retry: {}", bucket, e.getMessage());
    }
  }

  private ObjectStore view(String user, Operation operation) throws IOException {
    return switch (operation) {
      case PUT_OBJECT,
          COPY_OBJECT,
          CREATE_MULTIPART_UPLOAD,
          UPLOAD_PART,
          COMPLETE_MULTIPART_UPLOAD,
          ABORT_MULTIPART_UPLOAD,
          LIST_PARTS,
          LIST_MULTIPART_UPLOADS ->
          users.forUploads(user);
      default -> users.of(user);
    };
  }

  private boolean createsPrivateBuckets() {
    return (bucketMode & OTHERS_SEARCH) == 0;
  }

  private void run(Operation operation, Exchange exchange, String user, ObjectStore view)
      throws IOException {
    Buckets buckets = new Buckets(view);
    Objects objects = own.of(view);
    Parts parts = new Parts(view, documents);
    switch (operation) {
      case LIST_BUCKETS -> buckets.list(exchange, !user.isEmpty() && createsPrivateBuckets());
      case CREATE_BUCKET -> {
        byte[] tags = BucketDocuments.initialTags(exchange);
        boolean created = buckets.create(exchange, bucketMode);
        Buckets.markRoot(store);
        settings.invalidate();
        acls.applyToCreateBucket(exchange, created, user);
        if (created && tags.length > 0) {
          settings.put(exchange.bucket(), Kind.TAGS, user, tags);
        }
        exchange.answer(200);
      }
      case DELETE_BUCKET -> {
        buckets.remove(exchange.bucket());
        lifecycles.header().forget(exchange.bucket());
        settings.invalidate();
        exchange.answer(204);
        removeUploads(exchange.bucket(), user);
      }
      case HEAD_BUCKET -> buckets.head(exchange);
      case GET_BUCKET_LOCATION -> buckets.getDefault(exchange, "LocationConstraint");
      case GET_BUCKET_VERSIONING -> buckets.getDefault(exchange, "VersioningConfiguration");
      case GET_BUCKET_POLICY -> configuration.getPolicy(exchange, user);
      case PUT_BUCKET_POLICY -> configuration.putPolicy(exchange, user);
      case DELETE_BUCKET_POLICY -> configuration.delete(exchange, Kind.POLICY, user);
      case GET_BUCKET_POLICY_STATUS -> configuration.getPolicyStatus(exchange, user);
      case GET_PUBLIC_ACCESS_BLOCK -> configuration.getPublicAccessBlock(exchange, user);
      case PUT_PUBLIC_ACCESS_BLOCK -> configuration.putPublicAccessBlock(exchange, user);
      case DELETE_PUBLIC_ACCESS_BLOCK ->
          configuration.delete(exchange, Kind.PUBLIC_ACCESS_BLOCK, user);
      case GET_BUCKET_CORS -> configuration.getCors(exchange, user);
      case PUT_BUCKET_CORS -> configuration.putCors(exchange, user);
      case DELETE_BUCKET_CORS -> configuration.delete(exchange, Kind.CORS, user);
      case GET_BUCKET_TAGGING -> configuration.getTags(exchange, user);
      case PUT_BUCKET_TAGGING -> configuration.putTags(exchange, user);
      case DELETE_BUCKET_TAGGING -> configuration.delete(exchange, Kind.TAGS, user);
      case GET_BUCKET_LIFECYCLE -> lifecycles.get(exchange, user);
      case PUT_BUCKET_LIFECYCLE -> lifecycles.put(exchange, user);
      case DELETE_BUCKET_LIFECYCLE -> lifecycles.delete(exchange, user);
      case GET_ACL -> acls.get(exchange, view);
      case PUT_ACL -> acls.put(exchange, view, user);
      case LIST_OBJECTS -> new ObjectLists(view, true).list(exchange);
      case LISTEN_BUCKET_NOTIFICATION -> throw new IllegalArgumentException("use listen()");
      case DELETE_OBJECTS -> new BulkDelete(view, documents).handle(exchange);
      case GET_OBJECT -> objects.get(exchange, _ -> true);
      case PUT_OBJECT -> objects.put(exchange);
      case COPY_OBJECT -> new ObjectCopies(view, publicReads::copySource).copy(exchange);
      case DELETE_OBJECT -> objects.delete(exchange);
      case GET_OBJECT_ATTRIBUTES -> new ObjectMetadata(view).getAttributes(exchange);
      case GET_OBJECT_TAGGING -> new ObjectMetadata(view).getTags(exchange);
      case PUT_OBJECT_TAGGING -> new ObjectMetadata(view).putTags(exchange);
      case DELETE_OBJECT_TAGGING -> new ObjectMetadata(view).deleteTags(exchange);
      case CREATE_MULTIPART_UPLOAD -> parts.begin(exchange);
      case UPLOAD_PART -> parts.put(exchange, new ObjectCopies(view, publicReads::copySource));
      case COMPLETE_MULTIPART_UPLOAD -> parts.complete(exchange);
      case ABORT_MULTIPART_UPLOAD -> parts.abort(exchange);
      case LIST_PARTS -> parts.listParts(exchange);
      case LIST_MULTIPART_UPLOADS -> new UploadListing(new Uploads(view)).list(exchange);
    }
  }
}
