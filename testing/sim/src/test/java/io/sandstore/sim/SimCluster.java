package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.config.SpaceLimits;
import io.sandstore.config.Squash;
import io.sandstore.host.Deadline;
import io.sandstore.node.Build;
import io.sandstore.node.Inspection;
import io.sandstore.node.Node;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Views;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Hello;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Three simulated nodes of the shipped wiring and one client, for a test that says what happens.
 */
public final class SimCluster {

  public static final List<String> NAMES = List.of("n-0", "n-1", "n-2");

  public final World world;
  public final Map<String, SimDisk> disks = new LinkedHashMap<>();
  public final SandstoreClient client;
  private final long seed;
  private final List<String> names;
  private final UnaryOperator<String> profiles;
  public final SimNetwork network;
  public final SimProcess clientProcess;
  private final SimViews records;
  private final Map<String, SimProcess> processes = new LinkedHashMap<>();
  private final Map<String, Node> nodes = new LinkedHashMap<>();
  private final Map<String, SimMounts> mounts = new LinkedHashMap<>();
  private long stateBytesMax = Long.MAX_VALUE;

  /** The settings with which a node starts, by name. */
  public Function<String, MemberSettings> settings = _ -> MemberSettings.STANDARD;

  /** The disk limits with which a node starts. */
  public SpaceLimits space = SpaceLimits.NONE;

  public Build build = Build.THIS;

  /** Changes the profile with which a node starts. */
  public UnaryOperator<Profile> adapt = UnaryOperator.identity();

  public SimCluster(long seed) {
    this(seed, NAMES, name -> "raft");
  }

  /** Nodes of a profile each. */
  public SimCluster(long seed, List<String> names, UnaryOperator<String> profiles) {
    this.seed = seed;
    this.names = names;
    this.profiles = profiles;
    this.world = new World(seed);
    this.network = new SimNetwork(world);
    this.records = new SimViews(world);
    for (String name : names) {
      disks.put(name, new SimDisk(new Random(seed)));
      boot(name);
    }
    clientProcess = new SimProcess(world, "client", network);
    client = anotherClient();
  }

  /** One that has seen nothing yet. */
  public SandstoreClient anotherClient() {
    return anotherClient(
        ClientConfig.of(seeds())
            .withTimeout(Duration.ofSeconds(30))
            .withBlockBytes(64 << 10)
            .withInlineBytes(4 << 10));
  }

  public SandstoreClient anotherClient(ClientConfig config) {
    return new SandstoreClient(clientProcess.host, config);
  }

  public String seeds() {
    return String.join(",", members().values());
  }

  private Map<String, String> members() {
    Map<String, String> addresses = new LinkedHashMap<>();
    names.forEach(name -> addresses.put(name, name + ":9070"));
    return addresses;
  }

  private NodeConfig config(String name) {
    Profile profile = adapt.apply(Profile.named(profiles.apply(name)));
    return new NodeConfig(
        name,
        name + ":9070",
        ListedNodes.addressing(members(), name),
        NodeConfig.Operations.none(),
        SimMounts.DATA,
        profile,
        Simulation.small(profile, 32 << 10),
        Duration.ofSeconds(5),
        Duration.ofSeconds(600),
        Duration.ofSeconds(60),
        8,
        Squash.NONE,
        NodeConfig.Cache.STANDARD);
  }

  /** Returns a node's further devices, at first none. */
  public SimMounts mounts(String name) {
    return mounts.computeIfAbsent(name, _ -> new SimMounts(new Random(seed)));
  }

  private Views views(String name) {
    return Profile.named(profiles.apply(name)).needsViews() ? records : Views.none();
  }

  private void boot(String name) {
    SimProcess process = new SimProcess(world, name, network);
    process.stateBytesMax = stateBytesMax;
    processes.put(name, process);
    process.host.threads().start("main", () -> main(name, process));
  }

  /** Starts a node that is not a founder, with an empty disk. */
  public void add(String name) {
    disks.put(name, new SimDisk(new Random(seed)));
    boot(name);
  }

  /** From now on states have room below this. */
  public void limitStates(long bytes) {
    stateBytesMax = bytes;
    processes.values().forEach(process -> process.stateBytesMax = bytes);
  }

  private void main(String name, SimProcess process) {
    try {
      Node node =
          new Node(
              process.host,
              disks.get(name),
              mounts(name),
              config(name),
              new ListedNodes(members(), settings.apply(name), space),
              views(name),
              build);
      nodes.put(name, node);
      node.start();
    } catch (IOException e) {
      process.host.halt().halt("cannot start: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Nothing reaches anybody, for so long. */
  public void cutAllLinks(Duration time) {
    List<String> all = new ArrayList<>(disks.keySet());
    all.add("client");
    all.forEach(from -> all.forEach(to -> network.cut(from, to)));
    records.away = true;
    world.run(time.toNanos(), () -> false);
    records.away = false;
    network.heal();
  }

  /** For so long nobody has the memory that it takes to ask for the records of all. */
  public void lackMemoryForRecords(Duration time) {
    records.lacksMemory = true;
    world.run(time.toNanos(), () -> false);
    records.lacksMemory = false;
  }

  /** Ends a process, for as long as the test wants. */
  public void kill(String name) {
    processes.get(name).kill();
    network.drop(processes.get(name));
    nodes.remove(name);
  }

  public void restart(String name, boolean power) {
    kill(name);
    if (power) {
      disks.get(name).loseUnforced();
      mounts(name).devices().forEach(SimDisk::loseUnforced);
    }
    boot(name);
  }

  /** Ends a process from one of its own threads, to which this call does not return. */
  public void killFromWithin(String name) {
    processes.get(name).killSelf();
  }

  /** Restarts a node with this much memory for its state. */
  public void restartWithHeap(String name, long bytes) {
    restart(name, false);
    processes.get(name).heapBytes = bytes;
  }

  /** The node that takes commands. */
  public String primary() {
    awaitWhole();
    return nodes.entrySet().stream()
        .filter(node -> node.getValue().inspect().map(Inspection::serves).orElse(false))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElseThrow();
  }

  /**
   * A link of the client's machine to one node, without the client's retries.
   *
   * @param from as which node to greet; empty: as a client
   */
  public RpcClient link(String name, String from) {
    String profile = from.isEmpty() ? "" : Profile.named(profiles.apply(name)).id();
    return link(name, Hello.newBuilder().setFrom(from).setProfile(profile).build());
  }

  public RpcClient link(String name, Hello hello) {
    return new RpcClient(clientProcess.host, name + ":9070", () -> hello);
  }

  public Deadline deadline(Duration fromNow) {
    return clientProcess.host.clock().deadline(fromNow);
  }

  public Node node(String name) {
    return Objects.requireNonNull(nodes.get(name));
  }

  /** Why a node's process ended itself; empty if it did not. */
  public String haltedBy(String name) {
    return Objects.requireNonNull(processes.get(name)).haltedBy();
  }

  /** What runs, of the nodes that are in the cluster. */
  public List<Inspection> inspections() {
    List<Inspection> found = new ArrayList<>();
    nodes.values().forEach(node -> node.inspect().ifPresent(found::add));
    return found;
  }

  /** True if every disk has exactly the blocks that it should. */
  public boolean whole() {
    nobodyHalted();
    List<Inspection> all = inspections();
    return all.size() == disks.size()
        // Who has not applied what a client was told of does not miss its blocks yet.
        && all.stream().mapToLong(Inspection::appliedIndex).distinct().count() == 1
        && all.stream().allMatch(i -> i.ready() && i.blocksAreAsReferenced());
  }

  public void awaitWhole() {
    boolean whole = world.run(Duration.ofMinutes(3).toNanos(), this::whole);
    assertThat(whole).as("seed %d: every disk has what it should hold", seed).isTrue();
  }

  private void nobodyHalted() {
    processes.forEach(
        (name, process) ->
            assertThat(process.haltedBy()).as("seed %d: %s halted", seed, name).isEmpty());
  }

  public interface Step {
    void run() throws IOException, InterruptedException;
  }

  /** Runs a step of the client to its end, in which no node may end itself. */
  public void inClient(Step step) {
    inClient(step, this::nobodyHalted);
  }

  public void inClientThoughSomeHalt(Step step) {
    inClient(step, () -> {});
  }

  private void inClient(Step step, Runnable meanwhile) {
    CompletableFuture<@Nullable Throwable> end = new CompletableFuture<>();
    clientProcess
        .host
        .threads()
        .start(
            "step",
            () -> {
              try {
                step.run();
                end.complete(null);
              } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
                end.complete(e);
              }
            });
    boolean ended =
        world.run(
            Duration.ofMinutes(5).toNanos(),
            () -> {
              meanwhile.run();
              return end.isDone();
            });
    assertThat(ended).as("seed %d: the client gets on", seed).isTrue();
    if (end.join() != null) {
      throw new AssertionError("seed " + seed + ": " + end.join(), end.join());
    }
  }

  /** Runs something so many times at once, on the client's machine, and waits for all of it. */
  public void atOnce(int times, Step step) throws InterruptedException {
    List<CompletableFuture<Boolean>> all = new ArrayList<>();
    for (int i = 0; i < times; i++) {
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      all.add(done);
      Runnable task =
          () -> {
            try {
              step.run();
              done.complete(true);
            } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
              done.completeExceptionally(e);
            }
          };
      clientProcess.host.threads().start("one of many", task);
    }
    CompletableFuture.allOf(all.toArray(CompletableFuture[]::new)).join();
  }

  /** For the client. */
  public void sleep(Duration time) {
    try {
      clientProcess.host.clock().sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
