package io.sandstore.integration.observability;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.Bench.Phase;
import io.sandstore.bench.internal.load.LoadJob;
import io.sandstore.bench.internal.load.LoadPlan;
import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Placement;
import io.sandstore.bench.internal.load.Stages;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.Stage;
import io.sandstore.integration.TestCluster;
import io.sandstore.testkit.faults.Laptop;
import io.sandstore.testkit.faults.SlowDisks;
import io.sandstore.testkit.faults.SlowLink;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.assertj.core.api.SoftAssertions;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Plants one delay in a real cluster, and checks the stages that an experiment's load reports. */
@Tag("long")
@Tag("stages")
class StageAttributionTest {

  private static final Duration DELAY = Duration.ofMillis(50);
  private static final Percentage TOLERANCE = Percentage.withPercentage(15);
  private static final String QUICK = "-XX:TieredStopAtLevel=1";
  private static final int PORT = 10_700;
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final LoadPlan PLAN =
      new LoadPlan(
          List.of(Phase.PING, Phase.CREATE, Phase.SMALL_FILE),
          List.of(1, 8),
          2,
          6,
          0,
          false,
          false);

  @TempDir Path directory;
  private final Map<String, String> environment = new HashMap<>();

  @Test
  void slowDisksShowAsFsync() throws Exception {
    slowDisks(cluster().names());
    check(Stage.FSYNC, measure(cluster(), command -> command));
  }

  @Test
  void slowDisksOfTheFollowersAloneShowAsFsync() throws Exception {
    SlowDisks disks = slowDisks(List.of());
    LocalCluster cluster = cluster();
    try {
      cluster.startAll();
      String primary = cluster.awaitPrimary(3, TestCluster.LIMIT);
      cluster.names().stream()
          .filter(name -> !name.equals(primary))
          .forEach(name -> disks.delay(name, DELAY));
      check(Stage.FSYNC, load(cluster, command -> command));
    } finally {
      cluster.stopAll();
    }
  }

  @Test
  void slowLinkOfTheClientShowsAsNetwork() throws Exception {
    LocalCluster cluster = cluster();
    List<String> endpoints = List.of(cluster.seeds().split(",", -1));
    try (Laptop laptop = new Laptop(directory, endpoints, new SlowLink.Speed(DELAY, 400))) {
      check(Stage.NETWORK, measure(cluster, laptop::host));
    }
  }

  @Test
  void slowMessagesBetweenNodesShowAsReplication() throws Exception {
    String receiver = "io.sandstore.node.internal.request.RequestDispatcher";
    String agent = DelayAgent.option(directory, receiver, "receive", 3, DELAY.dividedBy(2));
    check(Stage.REPLICATION, measure(cluster().withOptions(QUICK, agent), command -> command));
  }

  @Test
  void slowStateMachineShowsAsApply() throws Exception {
    String agent =
        DelayAgent.option(directory, "io.sandstore.namespace.Namespace", "apply", 3, DELAY);
    check(Stage.APPLY, measure(cluster().withOptions(QUICK, agent), command -> command));
  }

  private SlowDisks slowDisks(List<String> slow) throws Exception {
    SlowDisks disks = new SlowDisks(directory.resolve("disks"), cluster().names());
    disks.addTo(environment);
    slow.forEach(name -> disks.delay(name, DELAY));
    return disks;
  }

  private LocalCluster cluster() {
    return new LocalCluster(directory.resolve("cluster"), PORT, environment).withOptions(QUICK);
  }

  private List<PhaseResult> measure(LocalCluster cluster, UnaryOperator<ProcessBuilder> place)
      throws Exception {
    try {
      cluster.startAll();
      cluster.awaitPrimary(3, TestCluster.LIMIT);
      return load(cluster, place);
    } finally {
      cluster.stopAll();
    }
  }

  /** Runs the load in a process of its own, as in a pod. */
  private List<PhaseResult> load(LocalCluster cluster, UnaryOperator<ProcessBuilder> place)
      throws Exception {
    Map<String, Long> processes = new HashMap<>();
    for (String name : cluster.names()) {
      processes.put(name, cluster.process(name).orElseThrow().pid());
    }
    Placement placement = new Placement(directory.toString(), directory.toString(), "", processes);
    Path log = directory.resolve("load.log");
    ProcessBuilder command =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            QUICK,
            "-cp",
            System.getProperty("java.class.path"),
            LoadJob.class.getName(),
            JSON.writeValueAsString(new LoadJob(PLAN, placement, cluster.seeds(), "")));
    Process load =
        place.apply(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      assertThat(load.waitFor(TestCluster.LIMIT)).isTrue();
    } finally {
      load.destroyForcibly();
    }
    String output = Files.readString(log);
    assertThat(output).contains(LoadJob.RESULT);
    String result = output.substring(output.indexOf(LoadJob.RESULT) + LoadJob.RESULT.length());
    return JSON.readValue(result, LoadResult.class).phases();
  }

  /**
   * The reported stages add up by construction, since the client's and the network's are
   * differences. So this sum replaces both with the latency of pings, and takes the rest from the
   * nodes' counters.
   */
  private static void check(Stage planted, List<PhaseResult> phases) {
    double ping = phases.getFirst().stages().latency();
    SoftAssertions softly = new SoftAssertions();
    for (PhaseResult phase :
        phases.stream().filter(row -> !row.name().startsWith("ping")).toList()) {
      Stages stages = phase.stages();
      double sum =
          ping * stages.requests() + Stage.IN_NODES.stream().mapToDouble(stages::measured).sum();
      System.out.printf(
          "%s, %s: independent sum %.1f ms of %s%n", planted, phase.name(), sum, stages);
      softly
          .assertThat(stages.part(planted))
          .as(phase.name())
          .isGreaterThan(0.85 * DELAY.toMillis())
          .isGreaterThan(stages.latency() / 2);
      if (!phase.name().equals("small-file x8")) { // Its operations share their commits.
        softly.assertThat(sum).as(phase.name()).isCloseTo(stages.latency(), TOLERANCE);
      }
    }
    softly.assertAll();
  }
}
