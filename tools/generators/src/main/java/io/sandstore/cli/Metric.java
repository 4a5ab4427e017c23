package io.sandstore.cli;

import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One of the product's metric families, as a scrape reports it. The JVM's families are left out:
 * they belong to the Prometheus client and depend on the platform.
 *
 * @param labels the names of its labels, without a histogram's {@code le}
 */
record Metric(String name, String type, String help, SortedSet<String> labels) {

  private static final Pattern TYPE = Pattern.compile("(?m)^# TYPE (sandstore_\\w+) (\\w+)$");
  private static final Pattern LABEL = Pattern.compile("(\\w+)=\"(?:[^\"\\\\]|\\\\.)*\"");

  /** Scrapes every node: some families exist only on the primary. */
  static List<Metric> ofNodes(SampleCluster cluster) throws IOException, InterruptedException {
    StringBuilder text = new StringBuilder();
    for (URI node : cluster.nodes()) {
      text.append(cluster.body(node.resolve("/metrics")));
    }
    return parse(text.toString());
  }

  static List<Metric> ofGateway(SampleCluster cluster) throws IOException, InterruptedException {
    return parse(cluster.body(cluster.gateway().resolve("/-/metrics")));
  }

  /** Returns the families in Prometheus' text format, sorted by name. */
  private static List<Metric> parse(String text) {
    Map<String, Metric> metrics = new TreeMap<>();
    for (Matcher type = TYPE.matcher(text); type.find(); ) {
      String name = type.group(1);
      Matcher help = Pattern.compile("(?m)^# HELP " + name + " (.*)$").matcher(text);
      metrics.put(
          name,
          new Metric(name, type.group(2), help.find() ? help.group(1) : "", labels(name, text)));
    }
    return List.copyOf(metrics.values());
  }

  private static SortedSet<String> labels(String name, String text) {
    SortedSet<String> labels = new TreeSet<>();
    text.lines()
        .filter(line -> line.startsWith(name + "{") || line.startsWith(name + "_count{"))
        .flatMap(line -> LABEL.matcher(line).results())
        .forEach(label -> labels.add(label.group(1)));
    return labels;
  }
}
