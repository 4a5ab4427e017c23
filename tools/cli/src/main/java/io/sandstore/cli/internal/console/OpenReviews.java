package io.sandstore.cli.internal.console;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The merge plans that pages are showing. An ID stands for one plan for ever, so a page merges
 * exactly what it has shown. The least recently used plan is dropped first. Thread-safe.
 */
final class OpenReviews {
  static final int REVIEWS_MAX = 8;

  /**
   * A plan and the options that it was made with.
   *
   * @param choices for each resolved path, the word that the page sent
   */
  record Review(MergePlan plan, MergeOptions options, Map<String, String> choices) {}

  private final LinkedHashMap<String, Review> reviews = new LinkedHashMap<>(16, 0.75f, true);
  private long lastId;

  /** Returns the new ID. */
  synchronized String add(Review review) {
    String id = Long.toString(++lastId);
    reviews.put(id, review);
    if (reviews.size() > REVIEWS_MAX) {
      reviews.pollFirstEntry();
    }
    return id;
  }

  synchronized Review get(String id) throws PosixException {
    Review review = reviews.get(id);
    if (review == null) {
      throw new PosixException(
          Errno.ESTALE,
          "this review is no longer open (the console keeps the last %d): reload the page"
              .formatted(REVIEWS_MAX));
    }
    return review;
  }

  synchronized void remove(String id) {
    reviews.remove(id);
  }
}
