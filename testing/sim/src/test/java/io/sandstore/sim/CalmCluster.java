package io.sandstore.sim;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Telemetry;
import io.sandstore.node.Build;
import io.sandstore.node.Inspection;
import io.sandstore.node.Node;
import io.sandstore.replication.Views;
import io.sandstore.replication.ViewsInMemory;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Three shipped nodes and some clients in virtual time, without any fault but those that a test
 * makes: hours pass in seconds, and the same test always runs the same way.
 */
public final class CalmCluster {

  private static final List<String> NAMES = List.of("sandstore-0", "sandstore-1", "sandstore-2");
  private static final Duration LIMIT = Duration.ofDays(2);

  /** What a test does, on a thread of a process of its own. */
  public interface Task {
    void run(Host host) throws Exception;
  }

  private final Views views = new ViewsInMemory();
  private final List<String> names;
  private final World world;
  private final SimNetwork network;
  private final Map<String, SimDisk> disks = new LinkedHashMap<>();
  private final Map<String, SimProcess> processes = new LinkedHashMap<>();
  private final Map<String, Node> nodes = new LinkedHashMap<>();
  private final Map<String, Long> wallOffsets = new LinkedHashMap<>();
  private final Map<String, String> settings;
  private final Function<String, Telemetry> telemetry;

  /**
   * @param settings variables of the nodes that differ from their defaults
   */
  public CalmCluster(Map<String, String> settings) {
    this(settings, Build.THIS);
  }

  /** One in which other things happen at the same time. */
  public CalmCluster(Map<String, String> settings, long seed) {
    this(settings, seed, NAMES.size());
  }

  public CalmCluster(Map<String, String> settings, long seed, int nodes) {
    this(settings, Build.THIS, name -> Telemetry.NONE, seed, nodes);
  }

  public CalmCluster(Map<String, String> settings, Build build) {
    this(settings, build, name -> Telemetry.NONE);
  }

  /**
   * @param telemetry of the process of a name: a node's, or "client"
   */
  public CalmCluster(Map<String, String> settings, Function<String, Telemetry> telemetry) {
    this(settings, Build.THIS, telemetry);
  }

  private CalmCluster(
      Map<String, String> settings, Build build, Function<String, Telemetry> telemetry) {
    this(settings, build, telemetry, 1, NAMES.size());
  }

  private CalmCluster(
      Map<String, String> settings,
      Build build,
      Function<String, Telemetry> telemetry,
      long seed,
      int nodes) {
    this.names = IntStream.range(0, nodes).mapToObj(i -> "sandstore-" + i).toList();
    this.world = new World(seed);
    this.network = new SimNetwork(world);
    this.settings = settings;
    this.telemetry = telemetry;
    network.maxDelayNanos = 1_000_000;
    for (String name : names) {
      disks.put(name, new SimDisk(new Random(1)));
      start(name, build);
    }
  }

  private SimProcess process(String name) {
    return new SimProcess(world, name, network, new SimProcess.Clocks(), telemetry.apply(name));
  }

  private NodeConfig config(String name, Map<String, String> more) {
    Map<String, String> environment = new LinkedHashMap<>();
    environment.put("SANDSTORE_NAME", name);
    environment.put("SANDSTORE_LISTEN", address(name));
    environment.put("SANDSTORE_DATA_DIR", "/");
    if (!NodeConfig.profile(settings).needsViews()) {
      environment.put("SANDSTORE_RESERVE_MB", "96");
      environment.put("SANDSTORE_SEGMENT_MB", "4");
    }
    if (List.of("flash", "large").contains(settings.getOrDefault("SANDSTORE_PROFILE", ""))) {
      environment.put("SANDSTORE_BLOCK_SEGMENT_MB", "8"); // A simulated segment is on the heap.
    }
    environment.put(
        "SANDSTORE_MEMBERS",
        String.join(",", names.stream().map(n -> n + "=" + address(n)).toList()));
    environment.putAll(settings);
    environment.putAll(more);
    return NodeConfig.of(environment);
  }

  private static String address(String name) {
    return name + ":9070";
  }

  public static String seeds() {
    return String.join(",", NAMES.stream().map(CalmCluster::address).toList());
  }

  /** Starts a node on what its disk holds; it may be running: then nothing more happens to that. */
  public void start(String name) {
    start(name, Build.THIS);
  }

  public void start(String name, Build build) {
    start(name, build, Map.of());
  }

  /** With variables that differ from those that the cluster began with. */
  public void start(String name, Map<String, String> more) {
    start(name, Build.THIS, more);
  }

  private void start(String name, Build build, Map<String, String> more) {
    NodeConfig config = config(name, more);
    SimProcess process = process(name);
    process.clocks.wallMillis = wallOffsets.getOrDefault(name, 0L);
    processes.put(name, process);
    process.host.threads().start("main", () -> main(process, config, build));
  }

  private void main(SimProcess process, NodeConfig config, Build build) {
    try {
      Map<String, String> addresses = new LinkedHashMap<>();
      names.forEach(name -> addresses.put(name, address(name)));
      Node node =
          new Node(
              process.host,
              disks.get(config.name()),
              config,
              () -> addresses,
              config.profile().needsViews() ? views : Views.none(),
              build);
      nodes.put(config.name(), node);
      node.start();
    } catch (IOException e) {
      process.host.halt().halt("cannot start: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Tells of every frame from now on. */
  public void observe(Consumer<SimNetwork.Sent> observer) {
    network.observer = observer;
  }

  /** The test's process and a node do not hear each other any more. */
  public void cutOff(String name) {
    network.cut("client", name);
    network.cut(name, "client");
  }

  /** Another process and these nodes do not hear each other any more. */
  public void cutOff(String process, List<String> names) {
    for (String name : names) {
      network.cut(process, name);
      network.cut(name, process);
    }
  }

  /** A node and the others do not hear each other any more; the test's process hears all. */
  public void isolate(String name) {
    for (String other : names) {
      if (!other.equals(name)) {
        network.cut(other, name);
        network.cut(name, other);
      }
    }
  }

  public void heal() {
    network.heal();
  }

  /** Messages take a microsecond from now on: next to nothing else happens meanwhile. */
  public void hurryMessages() {
    network.maxDelayNanos = 1_000;
  }

  /** Delays each further message by a random time up to this one. */
  public void delayMessages(Duration max) {
    network.maxDelayNanos = max.toNanos();
  }

  /** Each force of a node takes so long from now on. */
  public void slowForces(String name, Duration time) {
    SimProcess process = processes.get(name);
    disks.get(name).observer =
        (change, path) -> {
          if (change == SimDisk.Change.FORCE) {
            process.park(time.toNanos());
          }
        };
  }

  /** How often threads of a process, a node's or "client"'s, began or went on so far. */
  long handOvers(String name) {
    return processes.get(name).handOvers();
  }

  /** All processes stand still for a while, as on machines that sleep. */
  public void pauseAll(Duration time) {
    names.forEach(name -> pause(name, time));
  }

  public void pause(String name, Duration time) {
    SimProcess process = processes.get(name);
    process.pause();
    world.after(time.toNanos(), process::resume);
  }

  /** As {@link #pause}, but the node's monotonic clock stops as well. */
  public void suspend(String name, Duration time) {
    SimProcess process = processes.get(name);
    process.pause();
    world.after(
        time.toNanos(),
        () -> {
          process.clocks.suspendedNanos += time.toNanos();
          process.resume();
        });
  }

  /** Begins a process beside the test's own, another client's for instance. */
  public Host begin(String name) {
    processes.put(name, process(name));
    return processes.get(name).host;
  }

  /** As {@link #begin(String)}, for a process that has a certificate. */
  public Host begin(String name, Proof proof) {
    Host host = begin(name);
    processes.get(name).proof = proof;
    return host;
  }

  /** Ends one of those by force; what it has sent arrives. */
  public void end(String name) {
    processes.get(name).kill();
    network.drop(processes.get(name));
  }

  /** Ends a node by force; what it had forced stays. */
  public void kill(String name) {
    end(name);
    disks.get(name).loseUnforced();
    nodes.remove(name);
  }

  /** Leaves no memory for the state to grow. */
  public void fillMemory() {
    names.forEach(name -> processes.get(name).stateBytesMax = inspect(name).namespace().bytes());
  }

  public SimDisk disk(String name) {
    return disks.get(name);
  }

  public void wipe(String name) {
    disks.get(name).wipe();
  }

  /** Why a node's process ended itself; empty if it did not. */
  public String haltedBy(String name) {
    return processes.get(name).haltedBy();
  }

  public Node node(String name) {
    return nodes.get(name);
  }

  public void restartAll() {
    names.forEach(this::kill);
    names.forEach(name -> start(name));
  }

  /** From now on this node's wall clock shows so much more than real time. */
  public void setWallOffset(String name, Duration offset) {
    wallOffsets.put(name, offset.toMillis());
    processes.get(name).clocks.wallMillis = offset.toMillis();
  }

  public List<String> names() {
    return names;
  }

  /** What runs and belongs to the cluster. */
  public List<Inspection> inspections() {
    List<Inspection> all = new ArrayList<>();
    nodes.values().forEach(node -> node.inspect().ifPresent(all::add));
    return all;
  }

  /** The name of the node that leads. */
  public String primary(Host host) throws InterruptedException {
    while (true) {
      for (Map.Entry<String, Node> entry : nodes.entrySet()) {
        if (entry.getValue().inspect().map(Inspection::serves).orElse(false)) {
          return entry.getKey();
        }
      }
      host.clock().sleep(Duration.ofMillis(50));
    }
  }

  /** Waits until every node belongs to the cluster and is whole. */
  public void awaitAll(Host host) throws InterruptedException {
    while (inspections().size() < names.size()
        || !inspections().stream().allMatch(Inspection::ready)) {
      host.clock().sleep(Duration.ofMillis(50));
    }
  }

  public Inspection inspect(String name) {
    return nodes.get(name).inspect().orElseThrow();
  }

  public static SandstoreClient client(Host host) {
    return new SandstoreClient(
        host, ClientConfig.of(seeds()).withBlockBytes(64 << 10).withInlineBytes(4 << 10));
  }

  /** Runs a task as a client's process until it returns or throws. */
  public void run(Task task) throws Exception {
    SimProcess process = process("client");
    processes.put("client", process);
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    process
        .host
        .threads()
        .start(
            "test",
            () -> {
              try {
                task.run(process.host);
                done.complete(true);
              } catch (Throwable e) {
                done.completeExceptionally(e);
              }
            });
    if (!world.run(LIMIT.toNanos(), done::isDone)) {
      throw new AssertionError("not done after two days: " + inspections());
    }
    done.get();
    process.kill();
  }
}
