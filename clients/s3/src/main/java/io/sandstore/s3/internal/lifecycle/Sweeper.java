package io.sandstore.s3.internal.lifecycle;

import io.sandstore.client.ShardIndexStore;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.host.internal.IoTask;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.multipart.Uploads;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.UserStores;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a gateway's periodic cleanup on one thread. Any number of gateways may do so at once. */
public final class Sweeper implements AutoCloseable {

  private static final Logger log = LoggerFactory.getLogger(Sweeper.class);

  private static final Duration SWEEP_EVERY = Duration.ofHours(1);

  /** Short enough that rules also run on gateways that restart often. */
  private static final Duration FIRST_EXPIRY_AFTER = Duration.ofMinutes(5);

  private static final Duration NEW_RULES_EVERY = Duration.ofSeconds(10);
  private static final Duration INDEXES_EVERY = Duration.ofSeconds(10);
  private static final int BUCKETS_PER_PAGE = 1000;

  private final ScheduledExecutorService executor =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().daemon().name("s3 sweeper").factory());
  private final ObjectStore store;
  private final BucketSettings settings;
  private final Lifecycles lifecycles;
  private final Duration uploadsKept;

  /**
   * @param uploadsKept how long an idle multipart upload is kept
   */
  public Sweeper(ObjectStore store, Lifecycles lifecycles, Duration uploadsKept) {
    this.store = store;
    this.settings = new BucketSettings(store);
    this.lifecycles = lifecycles;
    this.uploadsKept = uploadsKept;
  }

  public void start(ShardIndexStore indexes) {
    schedule("remove unused shard indexes", indexes::sweepIfDue, INDEXES_EVERY, INDEXES_EVERY);
    schedule("remove abandoned uploads", this::sweepUploads, SWEEP_EVERY, SWEEP_EVERY);
    schedule("apply lifecycle rules", this::expireAll, FIRST_EXPIRY_AFTER, SWEEP_EVERY);
    IoTask expireChanged = () -> lifecycles.takeChanged().forEach(this::expire);
    schedule("apply new lifecycle rules", expireChanged, NEW_RULES_EVERY, NEW_RULES_EVERY);
  }

  private void schedule(String job, IoTask task, Duration first, Duration pause) {
    var _ =
        executor.scheduleWithFixedDelay(
            () -> attempt(job, task), first.toSeconds(), pause.toSeconds(), TimeUnit.SECONDS);
  }

  private static void attempt(String job, IoTask task) {
    try {
      task.run();
    } catch (IOException | RuntimeException | Error e) { // would cancel the schedule
      log.warn("cannot {}; will retry: {}", job, e.toString());
    }
  }

  /** Applies the lifecycle rules of every bucket. */
  void expireAll() throws IOException {
    List<Described> page = new Buckets(store).page("", "", BUCKETS_PER_PAGE, false);
    while (!page.isEmpty()) {
      page.forEach(bucket -> expire(bucket.name()));
      page = new Buckets(store).page("", page.getLast().name(), BUCKETS_PER_PAGE, false);
    }
  }

  private void expire(String bucket) {
    if (!executor.isShutdown()) {
      attempt(
          "apply the lifecycle rules of bucket " + bucket,
          () -> Expiry.run(store, settings, bucket, Instant.now()));
    }
  }

  private void sweepUploads() throws IOException {
    removeForgotten(store);
    UserStores users = new UserStores(store);
    for (String user : users.uploaders()) {
      try {
        removeForgotten(users.forUploads(user)); // as the user, who may have created links
      } catch (IOException e) {
        log.debug("cannot remove abandoned uploads of {}; will retry: {}", user, e.getMessage());
      }
    }
  }

  private void removeForgotten(ObjectStore view) throws IOException {
    Uploads uploads = new Uploads(view);
    for (String bucket : uploads.buckets()) {
      int removed = uploads.removeForgotten(bucket, Instant.now(), uploadsKept);
      if (removed > 0) {
        log.info("removed {} abandoned uploads from bucket {}", removed, bucket);
      }
    }
  }

  @Override
  public void close() {
    executor.shutdownNow();
  }
}
