package io.sandstore.bench.internal.load;

import io.sandstore.devcluster.Failover;
import java.util.List;

/** The measurements of one run. */
public record LoadResult(List<PhaseResult> phases, Failover.Outcome failover) {}
