package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Everything outside the Java API that a script can depend on, one entry per line: commands, flags,
 * exit codes, JSON fields, settings, profiles, metrics, HTTP routes, make targets, the arguments of
 * MCP tools and the values of the Helm chart.
 */
public final class Surface {

  /** The entries of all releases, relative to the root of the repository. */
  public static final Path RECORD =
      Path.of("testing/checks/src/test/resources/compatibility/surface.txt");

  /** A server cannot list its routes, so these are requested. Add new routes here. */
  private static final List<String> NODE_ROUTES =
      List.of("/", "/livez", "/readyz", "/metrics", "/ui", "/ui/events", "/log-level");

  private static final List<String> GATEWAY_ROUTES =
      List.of(
          "/-/healthz",
          "/-/metrics",
          "/minio/health/live",
          "/minio/health/ready",
          "/minio/health/cluster",
          "/minio/health/cluster/read");

  private static final Pattern MAKE_COMMAND = Pattern.compile("(?m)(?:^|`)make ([a-z0-9 -]+)");
  private static final Pattern TARGET =
      Pattern.compile("(?m)(?<!# Not a target:\n)^([a-z][a-z0-9-]*):(?!=)");

  private static final String LIST_TOOLS =
      """
      {"jsonrpc":"2.0","id":1,"method":"tools/list","params":{"_meta":{\
      "io.modelcontextprotocol/protocolVersion":"2026-07-28",\
      "io.modelcontextprotocol/clientCapabilities":{}}}}
      """;

  private final SortedSet<String> documented = new TreeSet<>();
  private final SortedSet<String> hidden = new TreeSet<>();

  private Surface() {}

  /** Adds today's documented entries to the record. Takes the root of the repository. */
  public static void main(String[] args) throws IOException, InterruptedException {
    Path root = Path.of(args[0]);
    SortedSet<String> entries = new TreeSet<>(Files.readAllLines(root.resolve(RECORD)));
    int before = entries.size();
    try (SampleCluster cluster = SampleCluster.start()) {
      entries.addAll(of(root, cluster).documented);
    }
    Files.write(root.resolve(RECORD), entries);
    System.out.printf("added %d entries to %s%n", entries.size() - before, RECORD);
  }

  /** Queries the product. Leaves files and accounts in the cluster, so call it once per cluster. */
  public static Surface of(Path root, SampleCluster cluster)
      throws IOException, InterruptedException {
    Surface surface = new Surface();
    surface.addCommands();
    surface.addNodeSettings();
    surface.addMakeTargets(root);
    surface.addChartValues(root);
    surface.addMcpTools(cluster);
    JsonFields.of(cluster).forEach(field -> surface.documented.add("json " + field));
    surface.addExitCodes(cluster);
    surface.addClientSettings(cluster);
    surface.addContextVariables(cluster);
    surface.documented.addAll(ConsoleSamples.of(cluster));
    surface.addMetrics(Metric.ofNodes(cluster));
    surface.addMetrics(Metric.ofGateway(cluster));
    surface.addRoutes(cluster, "node", cluster.nodes().getFirst(), NODE_ROUTES);
    surface.addRoutes(cluster, "s3", cluster.gateway(), GATEWAY_ROUTES);
    return surface;
  }

  /** Returns the given entries that the product no longer offers, documented or hidden. */
  public List<String> missing(List<String> entries) {
    return entries.stream()
        .filter(e -> !documented.contains(e) && !hidden.contains(e))
        .filter(e -> documented.stream().noneMatch(current -> SchemaEntries.relaxes(current, e)))
        .toList();
  }

  private void addCommands() {
    for (CommandSpec command : CommandTree.all()) {
      String name = command.qualifiedName();
      (command.usageMessage().hidden() ? hidden : documented).add("command " + name);
      for (OptionSpec option : command.options()) {
        String value = option.arity().min() > 0 ? " VALUE" : "";
        for (String flag : option.names()) {
          (option.hidden() ? hidden : documented).add("flag " + name + " " + flag + value);
        }
      }
    }
  }

  private void addNodeSettings() {
    NodeSettings.all().keySet().forEach(name -> documented.add("setting node " + name));
    for (Profile profile : NodeSettings.profiles()) {
      documented.add("profile " + profile.name());
    }
  }

  private void addChartValues(Path root) throws IOException {
    String schema = Files.readString(root.resolve("deploy/helm/sandstore/values.schema.json"));
    documented.addAll(SchemaEntries.of("chart values", new ObjectMapper().readTree(schema)));
  }

  private void addMcpTools(SampleCluster cluster) throws IOException {
    String response = cluster.runWithInput(LIST_TOOLS, "mcp", "--allow-write").out();
    for (JsonNode tool : new ObjectMapper().readTree(response).requiredAt("/result/tools")) {
      documented.addAll(
          SchemaEntries.of("mcp " + tool.path("name").asText(), tool.path("inputSchema")));
    }
  }

  /** Records the targets that the user docs show. The others are for developers. */
  private void addMakeTargets(Path root) throws IOException, InterruptedException {
    Set<String> shown = new HashSet<>();
    try (Stream<Path> files = Files.walk(root.resolve("docs"))) {
      for (Path page : files.filter(file -> file.toString().endsWith(".md")).toList()) {
        if (!page.startsWith(root.resolve("docs/internals"))) {
          MAKE_COMMAND
              .matcher(Files.readString(page))
              .results()
              .forEach(command -> shown.addAll(List.of(command.group(1).split(" "))));
        }
      }
    }
    TARGET
        .matcher(make(root, "-npr"))
        .results()
        .map(target -> target.group(1))
        .forEach(target -> (shown.contains(target) ? documented : hidden).add("make " + target));
  }

  private static String make(Path root, String flags) throws IOException, InterruptedException {
    ProcessBuilder builder = new ProcessBuilder("make", flags, "help").directory(root.toFile());
    builder.environment().keySet().removeAll(List.of("MAKEFLAGS", "MFLAGS", "MAKELEVEL"));
    builder.environment().put("LC_ALL", "C");
    Process make = builder.redirectErrorStream(true).start();
    String output = new String(make.getInputStream().readAllBytes(), UTF_8);
    if (make.waitFor() != 0) {
      throw new IOException("'make " + flags + " help' failed with status " + make.exitValue());
    }
    return output;
  }

  private void addExitCodes(SampleCluster cluster) {
    for (ExitCode code : ExitCode.values()) {
      documented.add("exit " + code.number() + " " + code);
    }
    for (String line :
        List.of(
            "stat /data",
            "stat /missing",
            "stat --no-such-flag /data",
            "mkdir /data",
            "mkdir --as 1234 /data/denied",
            "mv /data /data/inside")) {
      documented.add("exit " + cluster.run(line.split(" ")).code() + " of: " + line);
    }
  }

  /** Clients have no table of their variables, so each is shown to have its effect. */
  private void addClientSettings(SampleCluster cluster) throws IOException, InterruptedException {
    // The gateway has started and reached the cluster with these alone.
    List.of("SANDSTORE_SEEDS", "SANDSTORE_CERTS", "SANDSTORE_S3_KEYS")
        .forEach(name -> documented.add("setting client " + name));
    cluster.run("mkdir", "/shared");
    cluster.run("chmod", "777", "/shared");
    cluster.spawn(Map.of("SANDSTORE_AS", "1234"), "mkdir", "/shared/own").waitFor();
    try (SandstoreClient client = cluster.client()) {
      if (client.stat("/shared/own").uid() == 1234) {
        documented.add("setting client SANDSTORE_AS");
      }
    }
    Path home = cluster.certificates();
    SampleCluster.runLocally("certs", "create", home.toString(), "--client=guest", "--role=guest");
    Map<String, String> guest =
        Map.of(
            "SANDSTORE_CERTS", home.resolve("guest").toString(),
            "SANDSTORE_TOKEN", cluster.run("token", "add", "ann").out().strip());
    if (cluster.spawn(guest, "stat", "/shared").waitFor() == 0) {
      documented.add("setting client SANDSTORE_TOKEN");
    }
  }

  private void addContextVariables(SampleCluster cluster) throws IOException, InterruptedException {
    Path file = cluster.file("contexts");
    String seeds = cluster.clientEnvironment().getOrDefault("SANDSTORE_SEEDS", "");
    cluster.runWithContexts(
        "context", "add", "sample", "--target", seeds, "--certs", cluster.adminCertificate());
    if (Files.exists(file) && Files.readString(file).contains("sample")) {
      documented.add("setting client SANDSTORECONFIG");
    }
    cluster.runWithContexts("context", "use", "lab"); // Only the variable may select this cluster.
    Map<String, String> named =
        Map.of(
            "SANDSTORECONFIG", file.toString(),
            "SANDSTORE_CONTEXT", "sample",
            "SANDSTORE_SEEDS", "");
    if (cluster.spawn(named, "stat", "/shared").waitFor() == 0) {
      documented.add("setting client SANDSTORE_CONTEXT");
    }
  }

  private void addMetrics(List<Metric> metrics) {
    for (Metric metric : metrics) {
      documented.add("metric " + metric.name() + " " + metric.type());
      metric.labels().forEach(l -> documented.add("metric " + metric.name() + " label " + l));
    }
  }

  private void addRoutes(SampleCluster cluster, String server, URI base, List<String> routes)
      throws IOException, InterruptedException {
    for (String route : routes) {
      documented.add(
          "route %s GET %s %d".formatted(server, route, cluster.status(base.resolve(route))));
    }
  }
}
