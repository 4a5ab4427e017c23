package io.sandstore.cli.internal.top;

import io.sandstore.bench.StageTimes;
import io.sandstore.bench.StageTimes.Spent;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Stage;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The stages of a cluster's requests as text: the one that takes longest, and then each request.
 */
final class ClusterView {

  private static final int REQUESTS_SHOWN = 15;

  private final SandstoreClient client;
  private StageTimes last;
  private long lastNanos;

  ClusterView(SandstoreClient client) throws IOException {
    this.client = client;
    client.ping(); // Fails with the cause if the cluster is unreachable.
    this.last = StageTimes.of(client.status());
    this.lastNanos = System.nanoTime();
  }

  /** Describes the time since the last call. */
  List<String> next() throws IOException {
    ClusterStatus status = client.status();
    StageTimes now = StageTimes.of(status);
    long nanos = System.nanoTime() - lastNanos;
    Map<String, Spent> requests = now.since(last);
    last = now;
    lastNanos += nanos;
    List<String> lines = new ArrayList<>();
    for (ClusterStatus.Entry node : status.getNodesList()) {
      if (!node.hasStatus()) {
        lines.add(node.getAddress() + " does not respond.");
      } else if (!node.getStatus().hasStages()) {
        lines.add(node.getAddress() + " reports no stages: upgrade it.");
      }
    }
    lines.addAll(lines(requests, nanos));
    return lines;
  }

  private static List<String> lines(Map<String, Spent> requests, long nanos) {
    Spent all = requests.values().stream().reduce(Spent.NONE, Spent::plus);
    if (all.requests() == 0) {
      return List.of("No requests were answered.");
    }
    Stage longest = Collections.max(Stage.IN_NODES, Comparator.comparingLong(all::nanos));
    List<String> lines = new ArrayList<>();
    lines.add(
        "Requests spend %s of their time on the nodes in the stage %s."
            .formatted(
                Figures.percent((double) all.nanos(longest) / all.totalNanos()), longest.label()));
    lines.add("");
    Table table = new Table().fitted("REQUEST").right("PER SECOND", 10).right("MEAN MS", 8);
    for (Stage stage : Stage.IN_NODES) {
      table.right(stage.label().toUpperCase(Locale.ROOT), Math.max(6, stage.label().length()));
    }
    requests.entrySet().stream()
        .filter(request -> request.getValue().requests() > 0)
        .sorted(Comparator.comparingLong(request -> -request.getValue().totalNanos()))
        .limit(REQUESTS_SHOWN)
        .forEach(request -> table.row(cells(request.getKey(), request.getValue(), nanos)));
    lines.addAll(table.lines());
    return lines;
  }

  private static Object[] cells(String name, Spent spent, long nanos) {
    List<String> cells = new ArrayList<>(List.of(name, Figures.rate(spent.requests(), nanos)));
    cells.add(Figures.millis((double) spent.totalNanos() / spent.requests()));
    for (Stage stage : Stage.IN_NODES) {
      long sum = spent.nanos(stage);
      cells.add(sum == 0 ? "-" : Figures.millis((double) sum / spent.requests()));
    }
    return cells.toArray();
  }
}
