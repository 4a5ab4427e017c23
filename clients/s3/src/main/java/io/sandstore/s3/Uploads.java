package io.sandstore.s3;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.random.RandomGenerator;

/**
 * Stores multipart uploads. Each is a directory outside the buckets, with a file that describes the
 * object and one for each part. An upload records the inode of its bucket, so a later bucket of the
 * same name does not inherit it.
 */
final class Uploads {

  private static final String META = "upload";
  private static final String ID = "[0-9a-f]{32}";
  static final int PARTS_MAX = 10_000;
  private static final int REMOVALS_MAX = 5;

  private static final int PAGE = 1000;

  /** The entry of {@link Attributes#sums} with the bucket's inode; release 0.2.0 wrote none. */
  private static final String BUCKET = "x-bucket";

  /** On the directory: the bucket's inode, a space and the key, so that a scan opens no files. */
  private static final String LABEL = "user.s3.upload";

  /**
   * An upload in progress.
   *
   * @param stat of the file that describes it, whose removal ends the upload
   */
  record Upload(String key, String id, FileStat stat, Attributes attributes) {}

  record Part(int number, FileStat file, Attributes attributes) {
    String etag() {
      return attributes.etag(file);
    }
  }

  /** A part as CompleteMultipartUpload lists it. The ETag has no quotes. */
  record Wanted(int number, String etag, Map<Sum, byte[]> sums) {}

  private final ObjectStore store;
  private final RandomGenerator random;

  /**
   * @param random from which names are made that nobody can guess
   */
  Uploads(ObjectStore store, RandomGenerator random) {
    this.store = store;
    this.random = random;
  }

  private String directory(String bucket) {
    return store.scratch() + "/" + bucket;
  }

  /** That of an upload, if its id can be one. */
  String directory(String bucket, String id) throws S3Exception {
    if (!id.matches(ID)) {
      throw noSuchUpload();
    }
    return directory(bucket) + "/" + id;
  }

  private static S3Exception noSuchUpload() {
    return S3Error.NO_SUCH_UPLOAD.with("the upload does not exist, or was completed or aborted");
  }

  /**
   * @param type COMPOSITE or FULL_OBJECT; empty: as the parts come
   */
  String begin(String bucket, String key, Attributes attributes, String type) throws IOException {
    String inode = requireInode(bucket);
    String id = newId(random);
    String directory = directory(bucket, id);
    new Staging(store, bucket, key).mkdir(directory);
    Attributes kept = attributes.withSum(Checksums.TYPE, type).withSum(BUCKET, inode);
    try {
      store
          .files()
          .publish(
              directory + "/" + META,
              key.getBytes(StandardCharsets.UTF_8),
              0600,
              kept.xattrs(),
              WholeFiles.NOTHING);
    } catch (PosixException e) {
      if (e.errno() == Errno.EDQUOT) {
        removeTree(directory);
      }
      throw e;
    }
    store
        .client()
        .xattrs(directory)
        .set(LABEL, (inode + " " + key).getBytes(StandardCharsets.UTF_8));
    return id;
  }

  /**
   * The time comes first, so that the uploads of a key are listed in the order of their creation.
   */
  static String newId(RandomGenerator random) {
    HexFormat hex = HexFormat.of();
    return hex.toHexDigits(System.currentTimeMillis(), 12)
        + hex.toHexDigits(random.nextInt(), 4)
        + hex.toHexDigits(random.nextLong());
  }

  /** Returns an unnamed file that counts toward the same quotas as an upload's parts. */
  SandFile unnamed(String bucket, String id) throws IOException {
    try {
      return store.client().createUnnamed(directory(bucket, id), ObjectStore.FILE_MODE);
    } catch (PosixException e) {
      throw e.errno() == Errno.ENOENT ? noSuchUpload() : e;
    }
  }

  /** Returns the inode of a bucket as text; empty if there is no such bucket. */
  private String inode(String bucket) throws IOException {
    return store
        .files()
        .find(store.path(bucket))
        .filter(found -> found.stat().isDirectory())
        .map(found -> Long.toString(found.stat().inode()))
        .orElse("");
  }

  private String requireInode(String bucket) throws IOException {
    String inode = inode(bucket);
    if (inode.isEmpty()) {
      throw S3Error.NO_SUCH_BUCKET.with("bucket " + bucket + " does not exist");
    }
    return inode;
  }

  private static boolean belongsTo(Upload upload, String bucketInode) {
    return !bucketInode.isEmpty()
        && upload.attributes.sums().getOrDefault(BUCKET, bucketInode).equals(bucketInode);
  }

  Upload require(String bucket, String key, String id) throws IOException {
    String inode = requireInode(bucket);
    return find(bucket, id)
        .filter(upload -> upload.key.equals(key) && belongsTo(upload, inode))
        .orElseThrow(Uploads::noSuchUpload);
  }

  /** Finds an upload, even one of a deleted bucket. */
  Optional<Upload> find(String bucket, String id) throws IOException {
    try {
      WholeFiles.Opened meta =
          store.files().open(directory(bucket, id) + "/" + META, Attributes.ALL);
      try (SandFile file = meta.file()) {
        java.nio.ByteBuffer key = java.nio.ByteBuffer.allocate(4096);
        while (file.read(key) > 0) {
          // Until all is there.
        }
        String text = new String(key.array(), 0, key.position(), StandardCharsets.UTF_8);
        return Optional.of(
            new Upload(text, id, file.statWhenOpened(), Attributes.of(meta.xattrs())));
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT) {
        return Optional.empty();
      }
      throw e;
    }
  }

  /** A part gets its number; one that had it goes. */
  Part put(String bucket, String id, int number, SandFile file, Map<Sum, byte[]> sums)
      throws IOException {
    Attributes attributes = Attributes.NONE.withSums(sums);
    String path = directory(bucket, id) + "/" + "%05d".formatted(number);
    try {
      FileStat stat = store.files().publish(file, path, attributes.xattrs(), WholeFiles.ANYTHING);
      return new Part(number, stat, attributes);
    } catch (PosixException e) {
      throw e.errno() == Errno.ENOENT ? noSuchUpload() : e;
    }
  }

  /** Parts after a number, in their order, a thousand at most. */
  List<Part> parts(String bucket, String id, int after) throws IOException {
    List<Part> parts = new ArrayList<>();
    String from = "%05d".formatted(after);
    WholeFiles.Page page;
    try {
      page = store.files().list(directory(bucket, id), from, PAGE, WholeFiles.SUMS);
    } catch (PosixException e) {
      throw e.errno() == Errno.ENOENT ? noSuchUpload() : e;
    }
    for (Described entry : page.entries()) {
      if (entry.name().matches("[0-9]{5}")) {
        parts.add(
            new Part(Integer.parseInt(entry.name()), entry.stat(), Attributes.of(entry.xattrs())));
      }
    }
    return parts;
  }

  void abort(String bucket, String key, String id) throws IOException {
    require(bucket, key, id);
    remove(bucket, id);
  }

  /** What says that there is an upload goes first: who completes it again must not miss parts. */
  void remove(String bucket, String id) throws IOException {
    try {
      store.files().unlink(directory(bucket, id) + "/" + META, WholeFiles.ANYTHING);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    removeTree(directory(bucket, id));
  }

  /** Others may remove it, too, or add a part: what they leave goes with forgotten uploads. */
  private void removeTree(String directory) throws IOException {
    for (int attempt = 0; attempt < REMOVALS_MAX; attempt++) {
      try {
        TreeRemoval.remove(store.client(), directory);
        return;
      } catch (PosixException e) {
        boolean others = Set.of(Errno.ENOENT, Errno.ESTALE, Errno.ENOTEMPTY).contains(e.errno());
        if (!others) {
          throw e;
        }
        if (store.files().find(directory).isEmpty()) {
          return;
        }
      }
    }
  }

  private interface Visitor {
    void visit(Described directory) throws IOException;
  }

  /** Visits the directory of every upload that was started under a bucket's name. */
  private void scan(String bucket, Visitor visitor) throws IOException {
    String after = "";
    WholeFiles.Page page;
    do {
      try {
        page = store.files().list(directory(bucket), after, PAGE, LABEL);
      } catch (PosixException e) {
        if (e.errno() == Errno.ENOENT) {
          return;
        }
        throw e;
      }
      for (Described entry : page.entries()) {
        after = entry.name();
        if (entry.stat().isDirectory() && entry.name().matches(ID)) {
          visitor.visit(entry);
        }
      }
    } while (page.more());
  }

  /** Returns the bucket's inode and the key, or an empty list if the directory has no label. */
  private static List<String> label(Described directory) {
    byte[] label = directory.xattrs().getOrDefault(LABEL, new byte[0]);
    String[] fields = new String(label, StandardCharsets.UTF_8).split(" ", 2);
    return fields.length == 2 ? List.of(fields) : List.of();
  }

  /** Passes the key and ID of each upload of a bucket, in the order of the IDs. */
  void forEach(String bucket, BiConsumer<String, String> action) throws IOException {
    String inode = requireInode(bucket);
    scan(
        bucket,
        directory -> {
          List<String> label = label(directory);
          if (label.isEmpty()) {
            find(bucket, directory.name())
                .filter(upload -> belongsTo(upload, inode))
                .ifPresent(upload -> action.accept(upload.key, upload.id));
          } else if (label.getFirst().equals(inode)) {
            action.accept(label.getLast(), directory.name());
          }
        });
  }

  interface Selector {
    boolean selects(Upload upload) throws IOException;
  }

  /** Removes the selected uploads of a bucket, and returns their number. */
  int removeIf(String bucket, Selector selector) throws IOException {
    AtomicInteger removed = new AtomicInteger();
    scan(
        bucket,
        directory -> {
          Optional<Upload> upload = find(bucket, directory.name());
          if (upload.isPresent() && selector.selects(upload.get())) {
            remove(bucket, directory.name());
            removed.incrementAndGet();
          }
        });
    return removed.get();
  }

  /** Removes the uploads that were started in deleted buckets of this name. */
  void removeOrphaned(String bucket) throws IOException {
    String before = inode(bucket);
    scan(
        bucket,
        directory -> {
          List<String> label = label(directory);
          if (label.isEmpty() ? before.isEmpty() : !label.getFirst().equals(before)) {
            // The bucket may have been created again since.
            String now = inode(bucket);
            if (find(bucket, directory.name())
                .filter(found -> !belongsTo(found, now))
                .isPresent()) {
              remove(bucket, directory.name());
            }
          }
        });
  }

  /**
   * Removes the uploads of a bucket that have been idle for {@code unused}, both by the gateway's
   * clock and by the cluster's, so that one wrong clock removes nothing. Also removes orphaned
   * ones.
   *
   * @return the number of idle uploads removed
   */
  int removeForgotten(String bucket, Instant now, Duration unused) throws IOException {
    AtomicInteger removed = new AtomicInteger();
    scan(
        bucket,
        directory -> {
          Instant expiry = directory.stat().mtime().plus(unused);
          if (expiry.isBefore(now) && expiry.isBefore(clusterDate(bucket))) {
            remove(bucket, directory.name());
            removed.incrementAndGet();
          }
        });
    removeOrphaned(bucket);
    return removed.get();
  }

  /** Reads the date from an empty attribute change, which also works when the cluster is full. */
  private Instant clusterDate(String bucket) throws IOException {
    return store.client().lsetattr(directory(bucket), AttributeChange.NONE).ctime();
  }

  /** Names below the directory of all uploads: those of buckets, gone ones too. */
  List<String> buckets() throws IOException {
    // A link would have whatever it leads to removed.
    if (store.files().find(store.scratch()).isEmpty()
        || store.client().lstat(store.scratch()).isSymlink()) {
      return List.of();
    }
    return store.client().readdir(store.scratch()).stream()
        .filter(entry -> entry.stat().isDirectory())
        .map(entry -> entry.name())
        .toList();
  }
}
