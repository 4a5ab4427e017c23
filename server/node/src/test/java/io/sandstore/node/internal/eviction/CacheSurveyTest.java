package io.sandstore.node.internal.eviction;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.CacheFiles.CacheFile;
import io.sandstore.namespace.CacheFiles.Page;
import io.sandstore.namespace.CacheFiles.Position;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CacheSurveyTest {

  private static final Page LAST = new Page(List.of(), Optional.empty());

  private final CacheSurvey survey = new CacheSurvey();
  private final CompletableFuture<Boolean> change = new CompletableFuture<>();

  @Test
  void completeWalkHoldsUntilAnExpiryAChangeOrAnElection() {
    survey.begin(change, 1);
    survey.add(
        new Page(
            List.of(new CacheFile(1, "a", 2, 0, 100, 0), new CacheFile(1, "b", 3, 0, 100, 900)),
            Optional.of(new Position(1, "b"))));
    assertThat(survey.nothingIsDue(1, 999, false)).isFalse();
    survey.add(LAST);
    assertThat(survey.nothingIsDue(1, 999, false)).isTrue();
    assertThat(survey.nothingIsDue(1, 1000, false)).isFalse();
    assertThat(survey.nothingIsDue(2, 999, false)).isFalse();
    assertThat(survey.nothingIsDue(1, 999, true)).isFalse();
    change.complete(true);
    assertThat(survey.nothingIsDue(1, 999, false)).isFalse();
  }

  @Test
  void lackOfSpaceCausesNoWalkWithoutCacheFiles() {
    survey.begin(change, 1);
    survey.add(LAST);
    assertThat(survey.nothingIsDue(1, 999, true)).isTrue();
  }
}
