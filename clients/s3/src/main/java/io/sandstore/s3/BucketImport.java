package io.sandstore.s3;

import io.sandstore.backup.Progress;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.jvm.JvmThreads;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.origin.OriginBucket;
import io.sandstore.s3.internal.origin.OriginDirectory;
import io.sandstore.s3.internal.origin.OriginVersion;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.Listing;
import io.sandstore.s3.internal.store.ObjectPage;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;

/**
 * Copies objects from an origin into a directory, as the gateway would store them. It skips current
 * copies, so running it again resumes it. One instance serves one run.
 */
public final class BucketImport {

  /** After this many failures in a row, the run ends if the origin or the cluster is down. */
  private static final int FAILURES_MAX = 20;

  private static final int PAGE_KEYS = 1000;

  /** Numbers of objects, and the bytes that were copied. */
  public record Report(long copied, long bytes, long current, long failed) {}

  private interface PageAction {
    void run(List<ObjectPage.Entry> objects) throws IOException, InterruptedException;
  }

  private final OriginBucket origin;
  private final OriginDirectory target;
  private final Parallel parallel;
  private final Progress progress;
  private final Consumer<String> failures;
  private final LongAdder copied = new LongAdder();
  private final LongAdder bytes = new LongAdder();
  private final LongAdder current = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private final AtomicInteger failedInARow = new AtomicInteger();

  /**
   * @param directory an absolute path other than the root; it is created if it is missing
   * @param failures receives a message for each object that cannot be copied, on any thread
   */
  public BucketImport(
      SandstoreClient client,
      Origin origin,
      String directory,
      int parallel,
      Progress progress,
      Consumer<String> failures) {
    int slash = directory.lastIndexOf('/');
    if (slash < 0 || directory.endsWith("/")) {
      throw new IllegalArgumentException(
          "cannot import into '" + directory + "': name a directory such as /data");
    }
    ObjectStore store = new ObjectStore(client, directory.substring(0, slash), directory);
    this.origin = origin.remote;
    this.target = new OriginDirectory(origin.remote, store, directory.substring(slash + 1));
    this.parallel = new Parallel(new JvmThreads(), parallel);
    this.progress = progress;
    this.failures = failures;
  }

  /** Copies the objects with a prefix. It lists them twice, first to know the total. */
  public Report copyPrefix(String prefix) throws IOException, InterruptedException {
    LongSummaryStatistics sizes = new LongSummaryStatistics();
    forEachPage(prefix, objects -> objects.forEach(object -> sizes.accept(object.size())));
    if (sizes.getCount() == 0) {
      throw new PosixException(Errno.ENOENT, "no key starts with " + origin.url() + prefix);
    }
    boolean attached = begin(sizes.getSum(), sizes.getCount());
    forEachPage(
        prefix,
        objects ->
            parallel.forEach(
                objects, object -> copy(attached, object.key(), Optional.of(object.etag()))));
    return report();
  }

  public Report copyKeys(List<String> keys) throws IOException, InterruptedException {
    boolean attached = begin(0, keys.size());
    for (int from = 0; from < keys.size(); from += PAGE_KEYS) {
      parallel.forEach(
          keys.subList(from, Math.min(from + PAGE_KEYS, keys.size())),
          key -> copy(attached, key, Optional.empty()));
    }
    return report();
  }

  /**
   * Copies one object.
   *
   * @param size its expected size in bytes, for the progress
   */
  public Report copyKey(String key, long size) throws IOException {
    copy(begin(size, 1), key, Optional.empty());
    return report();
  }

  /** Creates the directory, and returns whether it is an attached bucket. */
  private boolean begin(long totalBytes, long objects) throws IOException {
    target.requireEndpoint();
    target.store().client().mkdirs(target.path());
    progress.begins(totalBytes, objects);
    return OriginDirectory.originOf(target.store().client(), target.path()).isPresent();
  }

  private Report report() {
    return new Report(copied.sum(), bytes.sum(), current.sum(), failed.sum());
  }

  private void forEachPage(String prefix, PageAction action)
      throws IOException, InterruptedException {
    for (Optional<String> token = Optional.of(""); token.isPresent(); ) {
      ObjectPage page = origin.list(new Listing.Query(prefix, "", "", PAGE_KEYS), "", token.get());
      action.run(page.objects());
      token = page.next();
    }
  }

  /** Explains a missing key whose spaces are invisible in the user's list. */
  private static String spaceHint(String key, IOException error) {
    return Errnos.of(S3Error.NO_SUCH_KEY).has(error) && !key.equals(key.strip())
        ? "; '" + key + "' starts or ends with white space, which counts as part of the key"
        : "";
  }

  /** Tells bad objects from an outage, in which every further one would wait for its timeout. */
  private void requireBothSides() throws IOException {
    try {
      target.store().client().stat(target.path());
      Errnos.of(S3Error.ORIGIN_REJECTED) // A bucket that cannot be listed is up.
          .tolerate(() -> origin.list(new Listing.Query("", "", "", 1), "", ""));
    } catch (IOException e) {
      throw new IOException(
          "stopped: " + e.getMessage() + "; to resume, run the same command again", e);
    }
    failedInARow.set(0);
  }

  private void copy(boolean attached, String key, Optional<String> listedEtag) throws IOException {
    if (failedInARow.get() >= FAILURES_MAX) {
      requireBothSides();
    }
    try {
      Optional<StoredObject> old = target.store().find(target.bucket(), key);
      if (old.isPresent()
          && OriginVersion.isCopy(
              old.get(), listedEtag.isPresent() ? listedEtag.get() : origin.head(key).etag())) {
        progress.bytes(old.get().file().size());
        current.increment();
      } else {
        bytes.add(target.copy(key, attached, progress::bytes).file().size());
        copied.increment();
      }
      progress.file();
      failedInARow.set(0);
    } catch (S3Exception | PosixException e) {
      failures.accept(
          key + ": " + e.getMessage() + (listedEtag.isEmpty() ? spaceHint(key, e) : ""));
      failed.increment();
      failedInARow.incrementAndGet();
    }
  }
}
