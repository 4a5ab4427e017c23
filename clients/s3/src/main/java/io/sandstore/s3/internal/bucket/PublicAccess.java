package io.sandstore.s3.internal.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.internal.bucket.BucketPolicy.Action;
import io.sandstore.s3.internal.bucket.BucketSettings.Document;
import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;

/**
 * Combines a bucket's policy, ACL and public access block into what everyone may read. Policies and
 * ACLs name their bucket, so a directory that is renamed or restored under another name is private.
 * Thread-safe.
 */
public final class PublicAccess {

  /**
   * Permission to read a bucket.
   *
   * @param store the store as the author of the policy or ACL sees it
   * @param directory the inode of the bucket
   */
  public record Grant(ObjectStore store, long directory) {

    /** Returns a view for one request that cannot read outside the bucket. */
    public ObjectStore view(String bucket) {
      return store.confinedTo(bucket, directory);
    }
  }

  record PolicyGrant(BucketPolicy policy, Grant grant) {}

  /** The grants in force for a bucket. That of its public-read ACL also enables object ACLs. */
  public record Rules(Optional<PolicyGrant> policy, Optional<Grant> acl) {

    boolean isPublic() {
      return policy.isPresent() || acl.isPresent();
    }

    /** Returns the grant that allows an action, disregarding the ACLs of objects. */
    public Optional<Grant> grant(Action action, String key, Map<String, String> parameters) {
      return policy
          .filter(found -> found.policy.allows(action, key, parameters))
          .map(PolicyGrant::grant)
          .or(() -> acl.filter(_ -> action.isListing()));
    }
  }

  private final BucketSettings settings;
  private final BucketSettings.Loader<Rules> cache;

  public PublicAccess(BucketSettings settings) {
    this.settings = settings;
    this.cache = settings.cached(this::current);
  }

  /** Returns the stored form of a bucket's public-read ACL. */
  static byte[] aclDocument(String bucket) {
    return (Attributes.PUBLIC_READ + " " + bucket).getBytes(UTF_8);
  }

  /** Returns rules that are at most {@link BucketSettings#CACHED_FOR} old. */
  public Rules cached(String bucket) throws IOException {
    return cache.load(bucket);
  }

  PublicAccessBlock block(String bucket) throws IOException {
    Optional<Document> stored = settings.read(bucket, Kind.PUBLIC_ACCESS_BLOCK);
    return stored.isEmpty()
        ? PublicAccessBlock.NONE
        : PublicAccessBlock.parse(stored.get().bytes());
  }

  Rules current(String bucket) throws IOException {
    Optional<Document> policy = settings.read(bucket, Kind.POLICY);
    Optional<Document> acl =
        settings
            .read(bucket, Kind.ACL)
            .filter(stored -> Arrays.equals(stored.bytes(), aclDocument(bucket)));
    if (policy.isEmpty() && acl.isEmpty()) {
      return new Rules(Optional.empty(), Optional.empty());
    }
    PublicAccessBlock block = block(bucket);
    return new Rules(
        policy.isEmpty() || block.has(PublicAccessBlock.IGNORE_POLICY)
            ? Optional.empty()
            : policyGrant(bucket, policy.get()),
        acl.isEmpty() || block.has(PublicAccessBlock.IGNORE_ACLS)
            ? Optional.empty()
            : grant(acl.get()));
  }

  private Optional<PolicyGrant> policyGrant(String bucket, Document document) throws IOException {
    BucketPolicy policy;
    try {
      policy = new BucketPolicy(bucket, document.bytes());
    } catch (S3Exception e) {
      return Optional.empty(); // It names another bucket, or is from a later release.
    }
    return grant(document).map(grant -> new PolicyGrant(policy, grant));
  }

  private Optional<Grant> grant(Document document) throws IOException {
    return settings.asAuthor(document).map(store -> new Grant(store, document.directory()));
  }
}
