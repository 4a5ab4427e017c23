package io.sandstore.s3.internal.bucket;

import static io.sandstore.s3.internal.store.Attributes.PUBLIC_READ;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Implements the canned ACLs {@code private} and {@code public-read}. File permissions decide what
 * users may do, so {@code private} on a bucket also closes its directory to other users.
 *
 * <p>As on AWS, {@code public-read} on a bucket allows listing it, and on an object reading it.
 * Object ACLs count only while the bucket is {@code public-read}, so that a user who can write to a
 * bucket cannot publish objects without its owner's consent.
 */
public record Acls(BucketSettings settings, PublicAccess access) {

  private static final int OTHERS_READ = 04;
  private static final String EVERYONE = "http://acs.amazonaws.com/groups/global/AllUsers";

  /** Rejects a canned ACL that would not have its effect. A private one costs no round trip. */
  public void requireSupported(Operation operation, Exchange exchange) throws IOException {
    switch (operation) {
      case CREATE_BUCKET, PUT_OBJECT, COPY_OBJECT, CREATE_MULTIPART_UPLOAD ->
          requireSupported(exchange, canned(exchange));
      default -> {}
    }
  }

  private static String canned(Exchange exchange) {
    return String.join(",", exchange.message().values(Attributes.ACL));
  }

  private void requireSupported(Exchange exchange, String acl) throws IOException {
    switch (acl) {
      case "", "private", "bucket-owner-full-control", "bucket-owner-read" -> {}
      case PUBLIC_READ -> {
        access.block(exchange.bucket()).requireOff(PublicAccessBlock.BLOCK_ACLS);
        if (!exchange.key().isEmpty() && !canBePublic(exchange.bucket(), exchange.key())) {
          throw S3Error.NOT_IMPLEMENTED.with(
              "the ACL public-read is not supported in a private bucket:"
                  + " allow s3:GetObject in the bucket policy, or make the bucket public-read");
        }
      }
      case "public-read-write", "authenticated-read", "aws-exec-read", "log-delivery-write" -> {
        access.block(exchange.bucket()).requireOff(PublicAccessBlock.BLOCK_ACLS);
        throw S3Error.NOT_IMPLEMENTED.with(
            "the ACL " + acl + " is not supported: use private or public-read");
      }
      default -> throw S3Error.INVALID_ARGUMENT.with("unknown canned ACL " + acl);
    }
  }

  private boolean canBePublic(String bucket, String key) throws IOException {
    PublicAccess.Rules rules = access.current(bucket);
    return rules.acl().isPresent()
        || rules.grant(BucketPolicy.Action.GET_OBJECT, key, Map.of()).isPresent();
  }

  /**
   * Makes a new bucket public if requested. An owner who creates it again with the ACL {@code
   * private} ends its public ACL. Unlike in us-east-1, creating it again never publishes it.
   */
  public void applyToCreateBucket(Exchange exchange, boolean created, String user)
      throws IOException {
    boolean wanted = canned(exchange).equals(PUBLIC_READ);
    if (created && wanted) {
      setOnBucket(exchange.bucket(), true, user);
    } else if (wanted && access.current(exchange.bucket()).acl().isEmpty()) {
      throw S3Error.BUCKET_EXISTS.with(
          "bucket " + exchange.bucket() + " exists with another ACL: use PutBucketAcl");
    } else if (!created && canned(exchange).equals("private")) {
      // Other users who may write to a bucket also create it again, as rclone does before a copy.
      Errnos.of(S3Error.ACCESS_DENIED).tolerate(() -> setOnBucket(exchange.bucket(), false, user));
    }
  }

  /** Reports the grants that are in force. */
  public void get(Exchange exchange, ObjectStore view) throws IOException {
    boolean marked = true;
    if (exchange.key().isEmpty()) {
      view.requireBucket(exchange.bucket());
    } else {
      Attributes object = view.require(exchange.bucket(), exchange.key()).attributes();
      marked = object.aclAt(exchange.bucket(), exchange.key()) != Attributes.Acl.PRIVATE;
    }
    Xml xml = Xml.document("AccessControlPolicy").owner("Owner").open("AccessControlList");
    if (marked && access.current(exchange.bucket()).acl().isPresent()) {
      grantee(xml, "Group").element("URI", EVERYONE).close().element("Permission", "READ").close();
    }
    grantee(xml, "CanonicalUser")
        .element("ID", Xml.OWNER)
        .element("DisplayName", Xml.OWNER)
        .close();
    exchange.answer(200, xml.element("Permission", "FULL_CONTROL"));
  }

  private static Xml grantee(Xml xml, String type) {
    return xml.open("Grant")
        .open(
            "Grantee", "xmlns:xsi", "http://www.w3.org/2001/XMLSchema-instance", "xsi:type", type);
  }

  public void put(Exchange exchange, ObjectStore view, String user) throws IOException {
    String acl = canned(exchange);
    if (acl.isEmpty()) {
      acl = asCanned(exchange.body().readSmall());
    } else {
      exchange.body().discard();
    }
    requireSupported(exchange, acl);
    if (exchange.key().isEmpty()) {
      FileStat bucket = view.requireBucket(exchange.bucket());
      setOnBucket(exchange.bucket(), acl.equals(PUBLIC_READ), user);
      if (acl.equals("private") && (bucket.mode() & OTHERS_READ) != 0) {
        view.client()
            .inode(bucket.inode())
            .setattr(AttributeChange.NONE.withMode(withoutEveryone(bucket)));
      }
    } else {
      setOnObject(view, exchange.bucket(), exchange.key(), acl.equals(PUBLIC_READ));
    }
    exchange.answer(200);
  }

  /** A group that may do more than everyone was given the bucket, and keeps it. */
  private static int withoutEveryone(FileStat bucket) {
    int mode = bucket.mode();
    return mode & ((mode >> 3 & ~mode & 7) != 0 ? ~07 : ~077);
  }

  private void setOnBucket(String bucket, boolean isPublic, String user) throws IOException {
    if (isPublic) {
      settings.put(bucket, Kind.ACL, user, PublicAccess.aclDocument(bucket));
    } else if (settings.read(bucket, Kind.ACL).isPresent()) {
      settings.delete(bucket, Kind.ACL, user);
    }
  }

  private static void setOnObject(ObjectStore view, String bucket, String key, boolean isPublic)
      throws IOException {
    StoredObject object = view.require(bucket, key);
    Attributes old = object.attributes();
    Map<String, String> wanted = old.headersWithAcl(isPublic, bucket, key);
    if (!wanted.equals(old.headers())) {
      view.setAttribute(object, Attributes.HEADERS, old.storedHeaders(wanted));
    }
  }

  /** Returns the canned ACL that has the same grants as a document. */
  private static String asCanned(byte[] document) throws S3Exception {
    List<Xml.Element> grants = new ArrayList<>();
    Xml.parse(document, "AccessControlPolicy", child -> grants.addAll(child.all("Grant")));
    long owner = count(grants, "ID", Xml.OWNER, "FULL_CONTROL");
    long everyone = count(grants, "URI", EVERYONE, "READ");
    if (owner == 0 || owner + everyone != grants.size()) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "only the grants of the ACLs private and public-read are supported");
    }
    return everyone > 0 ? PUBLIC_READ : "private";
  }

  private static long count(List<Xml.Element> grants, String field, String id, String permission) {
    return grants.stream()
        .filter(grant -> grant.child("Permission").equals(permission))
        .filter(grant -> grant.all("Grantee").stream().anyMatch(g -> g.child(field).equals(id)))
        .count();
  }
}
