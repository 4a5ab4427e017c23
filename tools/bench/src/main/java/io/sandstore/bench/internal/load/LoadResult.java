package io.sandstore.bench.internal.load;

import io.sandstore.devcluster.Failover;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The measurements of one run.
 *
 * @param metrics of each node after the last phase, in the Prometheus text format. They are
 *     compressed with gzip, to fit into a line of a pod's log
 * @param recordings the path of each node's Flight Recorder file on the nodes' machine
 */
public record LoadResult(
    List<PhaseResult> phases,
    Failover.Outcome failover,
    Map<String, byte[]> metrics,
    Map<String, String> recordings) {

  public LoadResult {
    metrics = Objects.requireNonNullElse(metrics, Map.of());
    recordings = Objects.requireNonNullElse(recordings, Map.of());
  }
}
