package io.sandstore.s3;

import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a gateway's periodic cleanup on one thread. Any number of gateways may do so at once. */
final class Sweeper implements AutoCloseable {

  private static final Logger log = LoggerFactory.getLogger(Sweeper.class);

  private static final Duration SWEEP_EVERY = Duration.ofHours(1);

  private final ScheduledExecutorService executor =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().daemon().name("s3 sweeper").factory());
  private final ObjectStore store;
  private final Duration uploadsKept;

  /**
   * @param uploadsKept how long an idle multipart upload is kept
   */
  Sweeper(ObjectStore store, Duration uploadsKept) {
    this.store = store;
    this.uploadsKept = uploadsKept;
  }

  void start() {
    var _ =
        executor.scheduleWithFixedDelay(
            this::sweepUploads, SWEEP_EVERY.toSeconds(), SWEEP_EVERY.toSeconds(), TimeUnit.SECONDS);
  }

  private void sweepUploads() {
    try {
      removeForgotten(store);
      UserStores users = new UserStores(store);
      for (String user : users.uploaders()) {
        try {
          removeForgotten(users.forUploads(user)); // as the user, who may have created links
        } catch (IOException e) {
          log.debug("cannot remove abandoned uploads of {}; will retry: {}", user, e.getMessage());
        }
      }
    } catch (IOException | RuntimeException | Error e) { // would cancel the schedule
      log.warn("cannot remove abandoned uploads; will retry: {}", e.getMessage());
    }
  }

  private void removeForgotten(ObjectStore view) throws IOException {
    Uploads uploads = new Uploads(view, new SecureRandom());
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
