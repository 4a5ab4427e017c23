package io.sandstore.s3.internal.object;

import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.bucket.BucketPolicy.Action;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.bucket.PublicAccess;
import io.sandstore.s3.internal.bucket.PublicAccess.Grant;
import io.sandstore.s3.internal.bucket.PublicAccess.Rules;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.Attributes.Acl;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.tree.internal.NewModes;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/**
 * Answers the reads that a bucket allows everyone. They run with the permissions of the user who
 * allowed them, and do not follow symbolic links. Thread-safe.
 */
public final class PublicReads {

  private static final int OTHERS_LIST = 0005;
  private static final int GROUP_WRITE = 0020;

  private final PublicAccess access;
  private final Objects objects;
  private final BucketSettings.Loader<Boolean> visiblyMissing;
  private final BucketSettings.Loader<Optional<FileStat>> directories;

  public PublicReads(
      ObjectStore store, BucketSettings settings, PublicAccess access, Objects objects) {
    this.visiblyMissing = settings.cached(bucket -> isVisiblyMissing(store, bucket));
    this.directories = settings.cached(path -> findOpen(store, path));
    this.access = access;
    this.objects = objects;
  }

  /** Returns the error for an anonymous request that is not allowed. */
  public S3Exception rejection(String bucket) throws IOException {
    if (Target.isBucketName(bucket) && visiblyMissing.load(bucket)) {
      return S3Exception.noSuchBucket(bucket);
    }
    return denied();
  }

  public static S3Exception denied() {
    return S3Error.ACCESS_DENIED.with("anonymous access is not allowed here: sign the request");
  }

  /** The names in a root directory that not everyone may list stay hidden. */
  private static boolean isVisiblyMissing(ObjectStore store, String bucket) throws IOException {
    return (store.client().stat(store.root()).mode() & OTHERS_LIST) == OTHERS_LIST
        && store.findBucket(bucket).isEmpty();
  }

  /** Answers a request if everyone may make it. Otherwise returns false and sends nothing. */
  public boolean answer(Operation operation, Exchange exchange) throws IOException {
    return switch (operation) {
      case GET_OBJECT -> getObject(exchange);
      case LIST_OBJECTS ->
          onBucket(
              exchange,
              exchange.has("versions") ? Action.LIST_BUCKET_VERSIONS : Action.LIST_BUCKET,
              store -> new ObjectLists(store, false).list(exchange));
      case HEAD_BUCKET ->
          onBucket(exchange, Action.LIST_BUCKET, store -> new Buckets(store).head(exchange));
      case GET_BUCKET_LOCATION ->
          onBucket(
              exchange,
              Action.GET_BUCKET_LOCATION,
              store -> new Buckets(store).getDefault(exchange, "LocationConstraint"));
      default -> false;
    };
  }

  /** Returns the source of a copy if everyone may read it. */
  public Optional<ObjectCopies.Source> copySource(String bucket, String key) throws IOException {
    Rules rules = access.cached(bucket);
    Optional<Grant> byPolicy = rules.grant(Action.GET_OBJECT, key, Map.of());
    Optional<ObjectStore> view = byPolicy.or(rules::acl).map(grant -> grant.view(bucket));
    Optional<StoredObject> found = view.isEmpty() ? Optional.empty() : view.get().find(bucket, key);
    if (found.isEmpty()) {
      reportIfMissing(rules, bucket, key);
    }
    return found.isPresent() && isPublished(found.get(), bucket, key, byPolicy.isPresent())
        ? Optional.of(new ObjectCopies.Source(found.get(), view))
        : Optional.empty();
  }

  /**
   * A policy covers what the bucket guards, and not what has a private mode of its own. Neither
   * does an ACL that may have been set on another key.
   */
  private boolean isPublished(StoredObject object, String bucket, String key, boolean byPolicy)
      throws IOException {
    Acl acl = object.attributes().aclAt(bucket, key);
    return acl == Acl.PUBLIC
        || ((byPolicy || acl == Acl.UNBOUND)
            && !hides(object.file(), directories.load(ClusterPaths.parent(object.path()))));
  }

  /** The entries of a passage are private only to keep out the users who pass through it. */
  private static boolean hides(FileStat entry, Optional<FileStat> parent) {
    return parent.isEmpty()
        || ((entry.mode() & OTHERS_LIST) == 0
            && !NewModes.isPassage(parent.get().mode())
            && !inheritsSharing(entry, parent.get()));
  }

  /** A new prefix in a directory that a group may write gets that directory's mode and group. */
  private static boolean inheritsSharing(FileStat entry, FileStat parent) {
    return entry.isDirectory()
        && (parent.mode() & GROUP_WRITE) != 0
        && entry.mode() == parent.mode()
        && entry.gid() == parent.gid();
  }

  /** Returns a directory, unless it is missing or hidden from a policy. */
  private Optional<FileStat> findOpen(ObjectStore store, String path) throws IOException {
    Optional<FileStat> found = Errnos.MISSING.get(() -> store.client().stat(path));
    boolean isBucket = ClusterPaths.parent(path).length() < store.path("").length();
    return found.isEmpty()
            || (!isBucket && hides(found.get(), directories.load(ClusterPaths.parent(path))))
        ? Optional.empty()
        : found;
  }

  private interface Read {
    void from(ObjectStore store) throws IOException;
  }

  private boolean onBucket(Exchange exchange, Action action, Read read) throws IOException {
    Optional<Grant> grant =
        access.cached(exchange.bucket()).grant(action, "", exchange.parameters());
    if (grant.isPresent()) {
      read.from(grant.get().view(exchange.bucket()));
    }
    return grant.isPresent();
  }

  /** Only a caller that may list a key learns that it does not exist. */
  private static Optional<Grant> listing(Rules rules, String key) {
    return rules.grant(Action.LIST_BUCKET, "", Map.of("prefix", key));
  }

  private static void reportIfMissing(Rules rules, String bucket, String key) throws IOException {
    Optional<Grant> grant = listing(rules, key);
    if (grant.isPresent()) {
      grant.get().view(bucket).require(bucket, key);
    }
  }

  private boolean getObject(Exchange exchange) throws IOException {
    Rules rules = access.cached(exchange.bucket());
    Action action = exchange.has("versionId") ? Action.GET_OBJECT_VERSION : Action.GET_OBJECT;
    Optional<Grant> byPolicy = rules.grant(action, exchange.key(), Map.of());
    Optional<Grant> grant = byPolicy.or(rules::acl);
    if (grant.isEmpty()) {
      reportIfMissing(rules, exchange.bucket(), exchange.key());
      return false;
    }
    if (exchange.parameters().keySet().stream().anyMatch(name -> name.startsWith("response-"))) {
      throw S3Error.INVALID_REQUEST.with("public reads cannot override response headers");
    }
    try {
      objects
          .of(grant.get().view(exchange.bucket()))
          .get(
              exchange,
              object ->
                  isPublished(object, exchange.bucket(), exchange.key(), byPolicy.isPresent()));
      return true;
    } catch (S3Exception e) {
      if (e.error() == S3Error.NO_SUCH_KEY && listing(rules, exchange.key()).isEmpty()) {
        return false;
      }
      throw e;
    }
  }
}
