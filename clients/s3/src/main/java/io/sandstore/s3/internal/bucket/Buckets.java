package io.sandstore.s3.internal.bucket;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.KeyDirectories;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.SnapshotKeys;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.WorkspaceHome;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the requests that list, create, describe and delete buckets. */
public record Buckets(ObjectStore store) {

  private static final Logger log = LoggerFactory.getLogger(Buckets.class);

  private static final String ROOT_MARK = "user.sandstore.buckets";
  private static final String REGION = "us-east-1";
  private static final int BUCKETS_MAX = 10_000;

  /** Entries in memory for each level of directories. */
  private static final int PAGE = 32;

  /**
   * @param onlyAccessible omits the buckets that the caller cannot enter, at one request per bucket
   */
  public void list(Exchange exchange, boolean onlyAccessible) throws IOException {
    int most = exchange.number("max-buckets", BUCKETS_MAX, BUCKETS_MAX);
    if (most == 0) {
      throw S3Error.INVALID_ARGUMENT.with("max-buckets must be at least 1");
    }
    String prefix = exchange.parameter("prefix");
    String after = Uris.fromToken(exchange.parameter("continuation-token"));
    String region = exchange.parameter("bucket-region");
    List<Described> found =
        region.isEmpty() || region.equals(REGION)
            ? page(prefix, after, most + 1, onlyAccessible)
            : List.of();
    List<Described> shown = found.subList(0, Math.min(most, found.size()));
    Xml xml = Xml.document("ListAllMyBucketsResult").owner("Owner").open("Buckets");
    for (Described entry : shown) {
      xml.open("Bucket")
          .element("Name", entry.name())
          .element("CreationDate", Xml.time(created(entry.stat())))
          .element("BucketRegion", REGION)
          .close();
    }
    xml.close();
    xml.optional("Prefix", prefix);
    if (shown.size() < found.size()) {
      xml.element("ContinuationToken", Uris.toToken(shown.getLast().name()));
    }
    exchange.answer(200, xml);
  }

  /** Returns at most {@code limit} buckets that have a prefix and follow a name, in order. */
  public List<Described> page(String prefix, String after, int limit, boolean onlyAccessible)
      throws IOException {
    List<Described> buckets = new ArrayList<>();
    KeyDirectories.Visitor collect =
        entry -> {
          if (entry.stat().isDirectory()
              && Target.isBucketName(entry.name())
              && entry.name().startsWith(prefix)
              && !WorkspaceHome.isAt(store.client(), store.path(entry.name()))
              && (!onlyAccessible || canEnter(entry.name()))) {
            buckets.add(entry);
          }
          return buckets.size() < limit;
        };
    store.directories().scan(store.root(), after, 0, collect);
    return buckets;
  }

  private boolean canEnter(String bucket) throws IOException {
    Errnos closed = Errnos.MISSING.or(Errno.EACCES);
    return closed.tolerate(
        () -> store.client().access(store.path(bucket), SandstoreClient.EXECUTE));
  }

  /** Neither reads nor new entries change a directory's access time. */
  private static Instant created(FileStat directory) {
    return directory.atime().isBefore(directory.ctime()) ? directory.atime() : directory.ctime();
  }

  /** Marks the gateway's root, so that eviction keeps empty buckets. It always does in "/". */
  public static void markRoot(ObjectStore store) {
    if (store.root().equals("/")) {
      return;
    }
    try {
      var xattrs = store.client().xattrs(store.root());
      if (!xattrs.list().contains(ROOT_MARK)) {
        xattrs.set(ROOT_MARK, new byte[0]);
      }
    } catch (IOException e) {
      log.info(
          "cannot set {} on {}, so a cache there may evict empty buckets: {}",
          ROOT_MARK,
          store.root(),
          e.getMessage());
    }
  }

  /** Creates the bucket, or returns false if it exists. The caller sends the response. */
  public boolean create(Exchange exchange, int mode) throws IOException {
    if (!Target.isBucketName(exchange.bucket())) {
      throw S3Error.INVALID_BUCKET_NAME.with(
          "invalid bucket name: use 3 to 63 lower-case letters, digits, dots and hyphens");
    }
    String path = store.path(exchange.bucket());
    exchange.set("Location", "/" + exchange.bucket());
    boolean created = Errnos.of(Errno.EEXIST).tolerate(() -> store.client().mkdir(path, mode));
    if (!created) {
      requireWritableBucket(exchange.bucket()); // creating it again succeeds, as in us-east-1
    }
    return created;
  }

  private void requireWritableBucket(String bucket) throws IOException {
    String path = store.path(bucket);
    if (store.findBucket(bucket).isEmpty()) {
      throw S3Error.BUCKET_EXISTS.with(
          "cannot create bucket " + bucket + ": a file with that name exists");
    }
    if (!Errnos.of(Errno.EACCES)
        .tolerate(() -> store.client().access(path, SandstoreClient.WRITE))) {
      throw S3Error.BUCKET_EXISTS.with("cannot create bucket " + bucket + ": another user has it");
    }
  }

  /** Needs only search permission: clients probe a bucket even if they can use just one prefix. */
  public void head(Exchange exchange) throws IOException {
    store.requireBucket(exchange.bucket());
    store.client().access(store.path(exchange.bucket()), SandstoreClient.EXECUTE);
    exchange.set("x-amz-bucket-region", REGION);
    exchange.answer(200);
  }

  /** Sends the empty document of a setting that has one value: the location or versioning. */
  public void getDefault(Exchange exchange, String root) throws IOException {
    store.requireBucket(exchange.bucket());
    exchange.answer(200, Xml.document(root));
  }

  /**
   * Deletes a bucket that contains nothing but {@link KeyDirectories#isPlain plain} directories.
   *
   * @throws S3Exception NoSuchBucket, or BucketNotEmpty with the name of an obstacle
   */
  public void remove(String bucket) throws IOException {
    store.requireBucket(bucket);
    String path = store.path(bucket);
    try {
      FileStat directory = store.client().lstat(path);
      if (directory.isSymlink()) {
        throw S3Error.INVALID_REQUEST.with(
            "cannot delete bucket " + bucket + ": it is a symbolic link");
      }
      walk(path, directory, false); // a refusal must remove nothing
      walk(path, directory, true);
    } catch (PosixException e) {
      if (Errnos.MISSING.has(e)) {
        store.requireBucket(bucket);
      } else if (e.errno() != Errno.ENOTEMPTY) {
        throw e;
      }
      throw S3Error.BUCKET_NOT_EMPTY.with("cannot delete the bucket: its directory is not empty");
    }
  }

  private void walk(String path, FileStat directory, boolean removes) throws IOException {
    if (!removes && SnapshotKeys.preventRemovalOf(store, path)) {
      throw S3Error.BUCKET_NOT_EMPTY.with(
          "cannot delete the bucket: %s has snapshots; delete them first"
              .formatted(path.substring(store.path("").length())));
    }
    KeyDirectories.Visitor descend =
        entry -> {
          String child = path + "/" + entry.name();
          Errnos.of(Errno.ENOENT, Errno.ESTALE)
              .tolerate(() -> walk(child, requirePlain(child, entry.stat(), directory), removes));
          return true;
        };
    store.directories().scan(path, "", PAGE, descend);
    if (removes) {
      store.client().rmdir(path);
    }
  }

  private FileStat requirePlain(String path, FileStat entry, FileStat parent) throws IOException {
    if (!entry.isDirectory() || !store.directories().isPlain(entry, parent)) {
      String name = path.substring(store.path("").length()) + (entry.isDirectory() ? "/" : "");
      throw S3Error.BUCKET_NOT_EMPTY.with(
          "cannot delete the bucket: it contains " + name + "; delete that first");
    }
    return entry;
  }
}
