package io.sandstore.control;

import io.prometheus.metrics.core.metrics.CounterWithCallback;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.wire.StageTotals;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/** Sums the time of clients' requests by operation and stage. Thread-safe. */
final class StageMetrics {

  private static final class Sums {
    final LongAdder requests = new LongAdder();
    final Map<Stage, LongAdder> nanos = new EnumMap<>(Stage.class);

    Sums() {
      Stage.IN_NODES.forEach(stage -> nanos.put(stage, new LongAdder()));
    }
  }

  private final Map<String, Sums> operations = new ConcurrentHashMap<>();

  StageMetrics(PrometheusRegistry registry) {
    CounterWithCallback.builder()
        .name("sandstore_request_stage_seconds")
        .help("Time that clients' requests spent in this node, by operation and stage")
        .labelNames("operation", "stage")
        .callback(
            callback -> {
              for (StageTotals.Operation operation : totals().getOperationsList()) {
                operation
                    .getNanosMap()
                    .forEach((stage, sum) -> callback.call(sum / 1e9, operation.getName(), stage));
              }
            })
        .register(registry);
  }

  void add(String operation, boolean fromClient, RequestTimer timer) {
    Sums known = operations.get(operation); // computeIfAbsent would lock what it finds
    Sums sums = known != null ? known : operations.computeIfAbsent(operation, _ -> new Sums());
    sums.nanos.forEach((stage, sum) -> sum.add(timer.nanos(stage)));
    if (fromClient) {
      sums.requests.increment();
    }
  }

  StageTotals totals() {
    StageTotals.Builder totals = StageTotals.newBuilder();
    operations.forEach(
        (name, sums) -> {
          StageTotals.Operation.Builder operation =
              totals.addOperationsBuilder().setName(name).setRequests(sums.requests.sum());
          sums.nanos.forEach((stage, sum) -> operation.putNanos(stage.label(), sum.sum()));
        });
    return totals.build();
  }
}
