package io.sandstore.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class OpenReviewsTest {
  /** Returns a plan of which only the version can be used. */
  private static MergePlan newPlan() {
    Class<?>[] types = {MergePlan.class};
    return (MergePlan)
        Proxy.newProxyInstance(MergePlan.class.getClassLoader(), types, (_, _, _) -> "version");
  }

  @Test
  void reviewOutlivesItsCachedPlanUntilTooManyOthersWereStarted() throws IOException {
    AtomicInteger computed = new AtomicInteger();
    OpenReviews reviews =
        new OpenReviews(
            (_, _) -> {
              computed.incrementAndGet();
              return newPlan();
            });
    String used = reviews.start("/work", MergeOptions.DEFAULT);
    String unused = reviews.start("/work", MergeOptions.DEFAULT);
    for (int i = 2; i < OpenReviews.REVIEWS_MAX; i++) {
      reviews.start("/work", MergeOptions.DEFAULT);
    }
    assertThat(reviews.plan(used)).isSameAs(reviews.plan(used));
    assertThat(computed).hasValue(OpenReviews.REVIEWS_MAX + 1);

    assertThat(reviews.start("/work", MergeOptions.DEFAULT)).isNotIn(used, unused);
    assertThat(reviews.get(used).workspace()).isEqualTo("/work");
    assertThatThrownBy(() -> reviews.plan(unused)).hasMessageContaining("reload the page");
  }
}
