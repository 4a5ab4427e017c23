package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BackgroundBudget.Work;
import io.sandstore.replication.SortedStore;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** Finds corruption in metadata on disk that no client reads, while other members still have it. */
public final class MetadataScrub extends PeriodicJob {

  private static final Duration POLL_MAX = Duration.ofMinutes(10);

  private final SortedStore store;
  private final Duration period;
  private final BackgroundBudget budget;

  public MetadataScrub(Clock clock, SortedStore store, Duration period, BackgroundBudget budget) {
    super("scrubbing the metadata", clock, Collections.min(List.of(POLL_MAX, period.dividedBy(4))));
    this.store = store;
    this.period = period;
    this.budget = budget;
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    for (boolean more = true; more && isRunning(); ) {
      try (var _ = budget.begin(Work.SCRUB)) {
        more = store.scrubNext(period);
      }
    }
  }
}
