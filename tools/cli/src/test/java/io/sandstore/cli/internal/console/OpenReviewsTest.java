package io.sandstore.cli.internal.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.console.OpenReviews.Review;
import io.sandstore.cli.internal.file.FixedPlan;
import io.sandstore.client.MergeOptions;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class OpenReviewsTest {
  @Test
  void aboveTheLimitTheLeastRecentlyUsedReviewIsDropped() throws IOException {
    OpenReviews reviews = new OpenReviews();
    Review review = new Review(new FixedPlan(), MergeOptions.DEFAULT, Map.of());
    String used = reviews.add(review);
    String unused = reviews.add(review);
    for (int i = 2; i < OpenReviews.REVIEWS_MAX; i++) {
      reviews.add(review);
    }
    assertThat(reviews.get(used)).isSameAs(review);
    assertThat(reviews.add(review)).isNotIn(used, unused);
    assertThat(reviews.get(used)).isSameAs(review);
    assertThatThrownBy(() -> reviews.get(unused)).hasMessageContaining("reload the page");
  }
}
