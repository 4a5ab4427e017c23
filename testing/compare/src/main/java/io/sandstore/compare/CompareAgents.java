package io.sandstore.compare;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.rpc.Addresses;
import io.sandstore.testkit.faults.Laptop;
import io.sandstore.testkit.faults.SlowLink;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The step {@code agents} of {@code make benchmarks}. */
@Command(
    name = "agents",
    description =
        "Compare the time until an agent has run its first test: in a workspace, and after 'git "
            + "worktree add' and a copy of the dependencies on a local disk and on SeaweedFS. Also time a review and a merge. "
            + "Needs root. See docs/internals/benchmarking.md.",
    mixinStandardHelpOptions = true)
final class CompareAgents implements Callable<Integer> {
  private static final int SOURCES = 200;
  private static final int DEPENDENCIES = 20_000;

  /** SeaweedFS would need many minutes for all dependencies. */
  private static final int SLOW_LINK_DEPENDENCIES = 2_000;

  /** The repository of the merge has this size at every scale but the smallest ones. */
  private static final int TRACKED = 20_000;

  private enum Row implements Comparison.Metric {
    FIRST_TEST,
    FIRST_STATUS,
    SLOW_LINK_FIRST_TEST,
    SLOW_LINK_FIRST_STATUS,
    SLOW_LINK_REVIEW,
    SLOW_LINK_MERGE;

    @Override
    public String unit() {
      return "ms";
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Gives a new agent its own copy of a project, and runs a script there. */
  private interface Peer {
    String start(AgentProject project, String agent) throws IOException;
  }

  @Option(names = "--scale", description = "factor for file counts, at most 1 (default: 1)")
  private double scale = 1;

  @Mixin private final Comparison comparison = new Comparison();

  @Option(names = "--csv", description = "file for each measured time (default: ${DEFAULT-VALUE})")
  private Path csv = Path.of("target/compare-agents.csv");

  @Override
  public Integer call() throws Exception {
    comparison.checkOptions(scale, 1);
    new SeaweedContender(false).requireMachine();
    Rig.requireInstalled("git gcc iproute2 util-linux", "git", "gcc", "ip", "nsenter");
    try (Writer rows = Files.newBufferedWriter(csv);
        Rig rig = new Rig(comparison.directory.resolve("agents").toAbsolutePath())) {
      comparison.run("compare-agents", start(rig), rows, "seaweedfs", "local");
    }
    return 0;
  }

  private Map<String, Comparison.Rates> start(Rig rig) throws IOException, InterruptedException {
    AgentProject large = new AgentProject(rig, "large", scaled(SOURCES), scaled(DEPENDENCIES));
    AgentProject small =
        new AgentProject(rig, "small", scaled(SOURCES), scaled(SLOW_LINK_DEPENDENCIES));
    AgentProject tracked =
        new AgentProject(
            rig, "tracked", Math.min(TRACKED, 4 * scaled(TRACKED)), AgentProject.FILES_PER_PACKAGE);
    DefaultCluster cluster = new DefaultCluster(rig, comparison.profile);
    Path near = new SeaweedContender(false).mount(rig);
    for (AgentProject project : List.of(large, small)) {
      cluster.run("put -q %s /%s", rig.path(project.name), project.name);
      project.copyTo(near);
    }
    cluster.run("put -q %s /%s", rig.path(tracked.name), tracked.name);
    List<String> endpoints = new ArrayList<>(SeaweedContender.endpoints());
    endpoints.addAll(Addresses.split(LocalCluster.SEEDS));
    Laptop laptop = new Laptop(rig.path("laptop"), endpoints, SlowLink.Speed.WIFI);
    rig.setUp(() -> {}, laptop::close);
    Path far =
        rig.with(
            laptop::host,
            () -> SeaweedContender.addMount(rig, "far", rig.path(SeaweedContender.STORAGE)));

    Peer workspace =
        (project, agent) ->
            cluster.run(
                "workspace run /%s --name %s -- sh %s", project.name, agent, project.script);
    Map<String, List<Peer>> peers = new LinkedHashMap<>();
    peers.put("sandstore", List.of(workspace, workspace));
    peers.put("local", List.of(worktree(rig.path("")), worktree(rig.path(""))));
    peers.put("seaweedfs", List.of(worktree(near), worktree(far)));
    Map<String, Comparison.Rates> runs = new LinkedHashMap<>();
    peers.forEach(
        (name, both) ->
            runs.put(
                name,
                round -> {
                  List<Double> times = new ArrayList<>();
                  times.addAll(measure(rig, _ -> {}, both.getFirst(), large, round));
                  times.addAll(measure(rig, laptop::host, both.getLast(), small, round));
                  if (name.equals("sandstore")) {
                    times.addAll(land(rig, cluster, laptop, tracked, round));
                  }
                  Map<Row, Double> rows = new EnumMap<>(Row.class);
                  times.forEach(time -> rows.put(Row.values()[rows.size()], time));
                  return rows;
                }));
    return runs;
  }

  /**
   * Returns the milliseconds of a review and of its merge, after the source has got another commit.
   * The laptop has not seen the repository before.
   */
  private static List<Double> land(
      Rig rig, DefaultCluster cluster, Laptop laptop, AgentProject project, int round)
      throws IOException, InterruptedException {
    String agent = project.name + round;
    List<String> agents = List.of(agent + "-earlier", agent);
    for (String name : agents) {
      rig.with(
          project::isolate,
          () ->
              cluster.run(
                  "workspace run /%s --name %s -- sh %s %s",
                  project.name, name, project.edit, agents.indexOf(name)));
    }
    rig.with(
        project::isolate, () -> cluster.run("promote --merge /workspaces/%s", agents.getFirst()));
    rig.run("rm -r %s", rig.path("state/sandstore/git"));
    rig.run("sync --file-system %s", rig.path(""));
    Consumer<ProcessBuilder> place = laptop::host;
    List<Double> times = new ArrayList<>();
    for (String verb : List.of("review", "merge")) {
      long start = System.nanoTime();
      rig.with(place.andThen(project::isolate), () -> cluster.run("workspace %s %s", verb, agent));
      times.add((System.nanoTime() - start) / 1e6);
    }
    return times;
  }

  private int scaled(int count) {
    return Math.max(AgentProject.FILES_PER_PACKAGE, (int) (count * scale));
  }

  private static Peer worktree(Path root) {
    return (project, agent) -> project.startInWorktree(root, agent);
  }

  /** Returns the milliseconds until the first test has passed, and until git has responded. */
  private static List<Double> measure(
      Rig rig, Consumer<ProcessBuilder> place, Peer peer, AgentProject project, int round)
      throws IOException, InterruptedException {
    rig.run("sync --file-system %s", rig.path("")); // No peer pays for another's dirty pages.
    long start = System.currentTimeMillis();
    String output =
        rig.with(place.andThen(project::isolate), () -> peer.start(project, project.name + round));
    return AgentProject.times(output).stream().map(time -> (double) (time - start)).toList();
  }
}
