package io.sandstore.s3.internal.lifecycle;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.internal.IoTask;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.bucket.BucketSettings.Document;
import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.multipart.Uploads;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.KeyStream;
import io.sandstore.s3.internal.store.Listing;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.s3.internal.store.UserStores;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One pass of a bucket's lifecycle rules, with the permissions of the user who set them. Several
 * gateways can run it concurrently, because each delete names the version of the file that was
 * found expired. Holds one page of keys at a time, and never follows a symbolic link.
 */
final class Expiry {

  private static final Logger log = LoggerFactory.getLogger(Expiry.class);

  static final int PAGE = 1000;

  private final ObjectStore own;
  private final BucketSettings settings;
  private final String bucket;
  private final Document document;
  private final ObjectStore author;
  private final Instant now;
  private int objects;
  private int uploads;
  private int denied;

  private Expiry(
      ObjectStore own,
      BucketSettings settings,
      String bucket,
      Document document,
      ObjectStore author,
      Instant now) {
    this.own = own;
    this.settings = settings;
    this.bucket = bucket;
    this.document = document;
    this.author = author;
    this.now = now;
  }

  /**
   * Applies a bucket's rules, if it has any. Something expires only when it is due both by the
   * gateway's clock and by the cluster's, so one wrong clock deletes nothing.
   */
  static void run(ObjectStore own, BucketSettings settings, String bucket, Instant gatewayTime)
      throws IOException {
    Optional<Document> stored = settings.read(bucket, Kind.LIFECYCLE);
    List<LifecycleRule> rules = Lifecycles.rules(bucket, stored);
    if (rules.stream().noneMatch(LifecycleRule::enabled)) {
      return;
    }
    Document document = stored.orElseThrow();
    Optional<ObjectStore> author = settings.asAuthor(document);
    if (author.isEmpty()) {
      log.warn("the lifecycle rules of bucket {} are suspended: their author was revoked", bucket);
      return;
    }
    Instant clusterTime =
        own.client().inode(document.directory()).setattr(AttributeChange.NONE).ctime();
    Instant now = clusterTime.isBefore(gatewayTime) ? clusterTime : gatewayTime;
    new Expiry(own, settings, bucket, document, author.get(), now).apply(rules);
  }

  private void apply(List<LifecycleRule> rules) throws IOException {
    try {
      for (LifecycleRule rule : rules) {
        if (rule.expiresObjects() && rule.date().filter(now::isBefore).isEmpty()) {
          countIfDenied(() -> expireObjects(rule));
        }
      }
      if (rules.stream().anyMatch(rule -> rule.enabled() && rule.abortDays() > 0)) {
        abortUploads(rules);
      }
    } finally {
      if (objects + uploads + denied > 0) {
        log.info(
            "lifecycle rules of bucket {}: deleted {} objects, aborted {} uploads, {} times denied",
            bucket,
            objects,
            uploads,
            denied);
      }
    }
  }

  private boolean isDue(Optional<Instant> time) {
    return time.isPresent() && !time.get().isAfter(now);
  }

  /** Checked before each delete, so that withdrawing a rule stops a long pass. */
  private boolean rulesAreUnchanged() throws IOException {
    return settings
        .read(bucket, Kind.LIFECYCLE)
        .filter(
            current ->
                current.directory() == document.directory()
                    && current.author().equals(document.author())
                    && Arrays.equals(current.bytes(), document.bytes()))
        .isPresent();
  }

  private void expireObjects(LifecycleRule rule) throws IOException {
    Optional<String> next = Optional.of("");
    while (next.isPresent()) {
      Listing.Query query = new Listing.Query(rule.filter().prefix(), next.get(), "", PAGE, false);
      Listing page = Listing.ofReadable(author, bucket, query, Attributes.TAGS, WholeFiles.ARRIVED);
      for (KeyStream.Found found : page.objects()) {
        StoredObject object = StoredObject.of(found.path(), found.file());
        if (isDue(rule.expiry(found.from(), object))) {
          if (!rulesAreUnchanged()) {
            return;
          }
          countIfDenied(() -> delete(rule, found.from(), object.file()));
        }
      }
      next = page.next();
    }
  }

  private void delete(LifecycleRule rule, String key, FileStat expired) throws IOException {
    ObjectStore.Precondition unchanged =
        object -> {
          if (object.isEmpty()
              || !object.get().file().equals(expired)
              || !isDue(rule.expiry(key, object.get()))
              || !isInBucket(object.get().path(), expired)) {
            throw S3Error.PRECONDITION_FAILED.with("the object has changed");
          }
        };
    try {
      if (Errnos.MISSING.or(Errno.ESTALE).tolerate(() -> author.deleteIf(bucket, key, unchanged))) {
        objects++;
      }
    } catch (S3Exception e) {
      // It has changed, or its path is too long for a key.
    }
  }

  /** A directory of the path may have become a link, which could leave the bucket. */
  private boolean isInBucket(String path, FileStat file) throws IOException {
    WholeFiles confined = author.confinedTo(bucket, document.directory()).files();
    return confined.findNoFollow(path).filter(found -> found.stat().equals(file)).isPresent();
  }

  private void countIfDenied(IoTask action) throws IOException {
    if (!Errnos.of(Errno.EACCES, Errno.EPERM).tolerate(action)) {
      denied++;
    }
  }

  /** An admin's rules cover everyone's uploads, and a user's only that user's. */
  private void abortUploads(List<LifecycleRule> rules) throws IOException {
    UserStores users = new UserStores(own);
    List<String> uploaders = new ArrayList<>(List.of(document.author()));
    if (document.author().isEmpty()
        || users.find(document.author()).filter(u -> u.getRole().equals("admin")).isPresent()) {
      uploaders.addAll(users.uploaders());
    }
    Uploads.Selector<Uploads.Upload> due =
        upload ->
            rules.stream().anyMatch(r -> isDue(r.abortTime(upload.key(), upload.stat().mtime())))
                && rulesAreUnchanged();
    for (String user : uploaders) {
      countIfDenied(() -> uploads += new Uploads(users.forUploads(user)).removeIf(bucket, due));
    }
  }
}
