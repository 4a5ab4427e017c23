package io.sandstore.s3.internal.multipart;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.tree.SteppedDelete;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.KeyDirectories;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.Staging;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;

/**
 * Stores multipart uploads. Each is a directory outside the buckets, with a file that describes the
 * object and one for each part. An upload records the inode of its bucket, so a later bucket of the
 * same name does not inherit it.
 */
public record Uploads(ObjectStore store) {

  private static final String META = "upload";
  private static final String ID = "[0-9a-f]{32}";
  private static final int REMOVALS_MAX = 5;

  private static final int PAGE = 1000;
  private static final Errnos GONE = Errnos.of(Errno.ENOENT);

  /** The entry of {@link Attributes#sums} with the bucket's inode; release 0.2.0 wrote none. */
  private static final String BUCKET = "x-bucket";

  /** On the directory: the bucket's inode, a space and the key, so that a scan opens no files. */
  private static final String LABEL = "user.s3.upload";

  /**
   * An upload in progress.
   *
   * @param stat of the file that describes it, whose removal ends the upload
   */
  public record Upload(String key, String id, FileStat stat, Attributes attributes) {}

  record Part(int number, FileStat file, Attributes attributes) {
    String etag() {
      return attributes.etag(file);
    }
  }

  /** A part as CompleteMultipartUpload lists it. The ETag has no quotes. */
  record Wanted(int number, String etag, Map<Sum, byte[]> sums) {}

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

  /** Runs a call in the directory of an upload, which another request may have ended. */
  private static <T> T inUpload(IoCall<T> call) throws IOException {
    return GONE.get(call).orElseThrow(Uploads::noSuchUpload);
  }

  private static S3Exception noSuchUpload() {
    return S3Error.NO_SUCH_UPLOAD.with("the upload does not exist, or was completed or aborted");
  }

  /**
   * @param type COMPOSITE or FULL_OBJECT; empty: as the parts come
   */
  public String begin(String bucket, String key, Attributes attributes, String type)
      throws IOException {
    String inode = requireInode(bucket);
    String id = Staging.newId();
    String directory = directory(bucket, id);
    new Staging(store, bucket, key).mkdirForParts(directory);
    Attributes kept = attributes.withSum(Checksums.TYPE, type).withSum(BUCKET, inode);
    byte[] text = key.getBytes(UTF_8);
    try {
      store.files().publish(directory + "/" + META, text, 0600, kept.xattrs(), WholeFiles.NOTHING);
    } catch (PosixException e) {
      if (e.errno() == Errno.EDQUOT) {
        removeTree(directory);
      }
      throw e;
    }
    store.client().xattrs(directory).set(LABEL, (inode + " " + key).getBytes(UTF_8));
    return id;
  }

  /** Returns an unnamed file that counts toward the same quotas as an upload's parts. */
  SandFile unnamed(String bucket, String id) throws IOException {
    String directory = directory(bucket, id);
    return inUpload(() -> store.client().createUnnamed(directory, ObjectStore.FILE_MODE));
  }

  /** Returns the inode of a bucket as text; empty if there is no such bucket. */
  private String inode(String bucket) throws IOException {
    return store.findBucket(bucket).map(found -> Long.toString(found.inode())).orElse("");
  }

  private String requireInode(String bucket) throws IOException {
    return Long.toString(store.requireBucket(bucket).inode());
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
    return GONE.get(() -> read(bucket, id));
  }

  private Upload read(String bucket, String id) throws IOException {
    try (ObjectStore.OpenObject meta = store.openFile(directory(bucket, id) + "/" + META)) {
      ByteBuffer key = ByteBuffer.allocate(4096);
      while (meta.file().read(key) > 0) {
        // Reads to the end.
      }
      String text = new String(key.array(), 0, key.position(), UTF_8);
      return new Upload(text, id, meta.object().file(), meta.object().attributes());
    }
  }

  /** A part gets its number; one that had it goes. */
  Part put(String bucket, String id, int number, SandFile file, Map<Sum, byte[]> sums)
      throws IOException {
    Attributes attributes = Attributes.NONE.withSums(sums);
    String path = directory(bucket, id) + "/" + "%05d".formatted(number);
    FileStat stat =
        inUpload(() -> store.files().publish(file, path, attributes.xattrs(), WholeFiles.ANYTHING));
    return new Part(number, stat, attributes);
  }

  /** Parts after a number, in their order, a thousand at most. */
  List<Part> parts(String bucket, String id, int after) throws IOException {
    List<Part> parts = new ArrayList<>();
    String from = "%05d".formatted(after);
    WholeFiles.Page page =
        inUpload(() -> store.files().list(directory(bucket, id), from, PAGE, WholeFiles.SUMS));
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
    String directory = directory(bucket, id);
    GONE.tolerate(() -> store.files().unlink(directory + "/" + META, WholeFiles.ANYTHING));
    removeTree(directory);
  }

  /** Others may remove it, too, or add a part: what they leave goes with forgotten uploads. */
  private void removeTree(String directory) throws IOException {
    ClientParts client = store.client().parts();
    Errnos concurrent = GONE.or(Errno.ESTALE, Errno.ENOTEMPTY);
    for (int attempt = 0; attempt < REMOVALS_MAX; attempt++) {
      if (concurrent.tolerate(() -> SteppedDelete.remove(client, directory))
          || store.files().find(directory).isEmpty()) {
        return;
      }
    }
  }

  public interface Selector<T> {
    boolean selects(T upload) throws IOException;
  }

  /** Visits all uploads started under a bucket's name. Removes and counts the selected ones. */
  private int scan(String bucket, Selector<Described> toRemove) throws IOException {
    AtomicInteger removed = new AtomicInteger();
    KeyDirectories.Visitor visitor =
        entry -> {
          if (entry.stat().isDirectory() && entry.name().matches(ID) && toRemove.selects(entry)) {
            remove(bucket, entry.name());
            removed.incrementAndGet();
          }
          return true;
        };
    GONE.tolerate(() -> store.directories().scan(directory(bucket), "", PAGE, visitor, LABEL));
    return removed.get();
  }

  /** Returns the bucket's inode and the key, or an empty list if the directory has no label. */
  private static List<String> label(Described directory) {
    byte[] label = directory.xattrs().getOrDefault(LABEL, new byte[0]);
    String[] fields = new String(label, UTF_8).split(" ", 2);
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
          return false;
        });
  }

  /** Removes the selected uploads of a bucket, and returns their number. */
  public int removeIf(String bucket, Selector<Upload> selector) throws IOException {
    return scan(
        bucket,
        directory -> {
          Optional<Upload> upload = find(bucket, directory.name());
          return upload.isPresent() && selector.selects(upload.get());
        });
  }

  /** Removes the uploads that were started in deleted buckets of this name. */
  public void removeOrphaned(String bucket) throws IOException {
    String before = inode(bucket);
    scan(
        bucket,
        directory -> {
          List<String> label = label(directory);
          if (label.isEmpty() ? before.isEmpty() : !label.getFirst().equals(before)) {
            // The bucket may have been created again since.
            String now = inode(bucket);
            return find(bucket, directory.name()).filter(u -> !belongsTo(u, now)).isPresent();
          }
          return false;
        });
  }

  /**
   * Removes the uploads of a bucket that have been idle for {@code unused}, both by the gateway's
   * clock and by the cluster's, so that one wrong clock removes nothing. Also removes orphaned
   * ones.
   *
   * @return the number of idle uploads removed
   */
  public int removeForgotten(String bucket, Instant now, Duration unused) throws IOException {
    Selector<Described> idle =
        directory -> {
          Instant expiry = directory.stat().mtime().plus(unused);
          return expiry.isBefore(now) && expiry.isBefore(clusterDate(bucket));
        };
    int removed = scan(bucket, idle);
    removeOrphaned(bucket);
    return removed;
  }

  /** Reads the date from an empty attribute change, which also works when the cluster is full. */
  private Instant clusterDate(String bucket) throws IOException {
    return store.client().lsetattr(directory(bucket), AttributeChange.NONE).ctime();
  }

  /** Names below the directory of all uploads: those of buckets, gone ones too. */
  public List<String> buckets() throws IOException {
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
