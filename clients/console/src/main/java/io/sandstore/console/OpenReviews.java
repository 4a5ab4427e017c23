package io.sandstore.console;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The reviews that pages are showing. An ID stands for one version of a plan for ever, so a page
 * merges exactly what it has shown. Plans are large, so only a few are cached, and the others are
 * computed again. Thread-safe.
 */
final class OpenReviews {
  static final int PLANS_MAX = 8;
  static final int REVIEWS_MAX = 1000;

  interface Planner {
    MergePlan plan(String workspace, MergeOptions options) throws IOException;
  }

  /**
   * Everything that is needed to compute a plan again.
   *
   * @param choices for each resolved path, the word that the page sent
   */
  record Review(
      String workspace, String version, MergeOptions options, Map<String, String> choices) {}

  private final Planner planner;
  private final LruMap<String, Review> reviews = new LruMap<>(REVIEWS_MAX);
  private final LruMap<String, MergePlan> plans = new LruMap<>(PLANS_MAX);
  private final AtomicLong lastId = new AtomicLong();

  OpenReviews(Planner planner) {
    this.planner = planner;
  }

  /** Starts a review of a workspace as it is now, and returns its ID. */
  String start(String workspace, MergeOptions options) throws IOException {
    MergePlan plan = planner.plan(workspace, options);
    return add(new Review(workspace, plan.version(), options, Map.of()), plan);
  }

  /** Returns the ID of a review of the same version with other resolutions. */
  String revise(Review earlier, MergeOptions options, Map<String, String> choices)
      throws IOException {
    Review review = new Review(earlier.workspace, earlier.version, options, choices);
    return add(review, compute(review));
  }

  private String add(Review review, MergePlan plan) {
    String id = Long.toString(lastId.incrementAndGet());
    reviews.getOrPut(id, review);
    plans.getOrPut(id, plan);
    return id;
  }

  Review get(String id) throws PosixException {
    return reviews
        .get(id)
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.ESTALE,
                    "this review is no longer open (the console keeps the last %d): reload the page"
                        .formatted(REVIEWS_MAX)));
  }

  MergePlan plan(String id) throws IOException {
    Review review = get(id);
    Optional<MergePlan> cached = plans.get(id);
    return cached.isPresent() ? cached.get() : plans.getOrPut(id, compute(review));
  }

  private MergePlan compute(Review review) throws IOException {
    MergePlan plan = planner.plan(review.workspace, review.options);
    if (!plan.version().equals(review.version)) {
      throw new PosixException(
          Errno.ESTALE,
          "the workspace or its source has changed since this review: reload the page");
    }
    return plan;
  }
}
