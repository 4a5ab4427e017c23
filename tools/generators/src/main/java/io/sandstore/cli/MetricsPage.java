package io.sandstore.cli;

import static io.sandstore.cli.Page.code;
import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/** Renders the reference of the metrics from scrapes of a running cluster. */
final class MetricsPage {

  private MetricsPage() {}

  static String render(SampleCluster cluster) throws IOException, InterruptedException {
    Page page = new Page("Metrics");
    page.markdown("Nodes and S3 gateways export metrics in the Prometheus text format.");
    page.markdown("## Node");
    page.markdown(
        "A node serves these at `/metrics` on the address in `SANDSTORE_HTTP`, with the Prometheus"
            + " Java client's `jvm_*` and `process_*` metrics.");
    table(page, Metric.ofNodes(cluster).stream());
    page.markdown("## S3 gateway");
    page.markdown("A gateway serves these at `/-/metrics` on its S3 port.");
    table(page, Metric.ofGateway(cluster).stream());
    return page.toString();
  }

  private static void table(Page page, Stream<Metric> metrics) {
    page.table(
        List.of("Metric", "Type", "Labels", "Meaning"), metrics.map(MetricsPage::row).toList());
  }

  private static List<String> row(Metric metric) {
    String labels = metric.labels().stream().map(Page::code).collect(joining(", "));
    return List.of(code(metric.name()), metric.type(), labels, Page.plain(metric.help()));
  }
}
