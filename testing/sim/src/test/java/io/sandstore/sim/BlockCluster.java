package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.block.HolderMask;
import io.sandstore.host.Deadline;
import io.sandstore.host.Mailbox;
import io.sandstore.host.Telemetry;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.Traffic;
import io.sandstore.replication.Views;
import io.sandstore.replication.Whereabouts;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.Payloads;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.RpcServer;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Create;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Location;
import io.sandstore.wire.Member;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.RaiseBlockFloor;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.Write;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * The shipped block planes and namespaces on simulated hosts, joined by a log that the test
 * controls: it changes the members, delays commands and lets a node lag.
 */
public final class BlockCluster {
  public static final int BLOCK = 64 << 10;

  public final World world = new World(1);
  public final SimNetwork network = new SimNetwork(world);
  public final List<Node> nodes = new ArrayList<>();
  public final Map<String, String> settings =
      new HashMap<>(
          Map.of(
              "SANDSTORE_RESERVE_MB",
              "1",
              "SANDSTORE_COLLECT_S",
              "5",
              "SANDSTORE_SCRUB_MS",
              "1000000"));

  /** The state at the end of the log. */
  public final Namespace committed;

  public Duration moveDelay = Duration.ZERO;
  public Duration repairDelay = Duration.ZERO;
  public long moveCommands;
  public long bytesMoved;
  public long rowsScanned;

  private final List<Consumer<Namespace>> log = new ArrayList<>();
  private final String profile;
  private final long inode;

  /** Starts three voters. */
  public BlockCluster(String profile, String... zones) {
    this.profile = profile;
    int replicas =
        Profile.named(profile).parts().stream()
            .filter(part -> part.key().equals("replicas"))
            .mapToInt(part -> Integer.parseInt(part.value()))
            .findAny()
            .orElse(3);
    committed = namespace(ignoring(BlockSink.class), new HolderMask(replicas));
    IntStream.range(0, 3).forEach(i -> add(zones.length == 0 ? "" : zones[i]));
    inode =
        commit(
                Command.newBuilder()
                    .setCreate(
                        Create.newBuilder()
                            .setLocation(Location.newBuilder().setPath("/f"))
                            .setMode(0644)))
            .getAttributes()
            .getInode();
  }

  private static <T> T ignoring(Class<T> type) {
    return type.cast(
        Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (_, _, _) -> null));
  }

  private static Namespace namespace(BlockSink sink, Whereabouts whereabouts) {
    return new Namespace(
        sink, whereabouts, FeatureLevel.newest(), FeatureLevel.newest(), Optional.empty());
  }

  public Node add(String zone) {
    int slot = nodes.size();
    Node node =
        new Node(
            Member.newBuilder()
                .setId(100L + slot)
                .setName("n-" + slot)
                .setSlot(slot)
                .setZone(zone)
                .setStorage(slot >= 3)
                .setLearner(slot >= 3)
                .build());
    nodes.add(node);
    configure(committed.configuration().toBuilder().addMembers(node.member).build());
    node.start(Duration.ZERO);
    return node;
  }

  public void growTo(int size) {
    while (nodes.size() < size) {
      add(nodes.get(nodes.size() % 3).member.getZone());
    }
  }

  public void configure(Configuration members) {
    committed.configure(members);
    append(namespace -> namespace.configure(members));
  }

  Outcome commit(Command.Builder command) {
    int index = log.size() + 1;
    Batch batch = Batch.newBuilder().setTimeMs(index).setElapsedMs(1).addCommands(command).build();
    append(namespace -> namespace.apply(index, batch));
    return committed.apply(index, batch).getFirst();
  }

  private void append(Consumer<Namespace> entry) {
    log.add(entry);
    nodes.forEach(node -> node.appended.offer(true));
  }

  /** Writes blocks through the first node, and raises the floor so that the collector sees them. */
  public void write(int blocks) {
    Node node = nodes.getFirst();
    node.run(
        () -> {
          for (int i = 0; i < blocks; i++) {
            WriteBlockReply stored =
                node.plane.write(ByteBuffer.allocate(BLOCK), Optional.empty(), node.soon());
            appendToFile(
                Write.newBuilder()
                    .addExtents(
                        NewExtent.newBuilder()
                            .setBlock(stored.getBlock())
                            .setWhere(stored.getWhere())
                            .setLength(BLOCK)));
          }
        });
    commit(
        Command.newBuilder()
            .setRaiseBlockFloor(RaiseBlockFloor.newBuilder().setFloor(committed.lastBlock() + 1)));
  }

  public void writeInline(int blocks, int length) {
    for (int i = 0; i < blocks; i++) {
      appendToFile(Write.newBuilder().setInlineData(ByteString.copyFrom(new byte[length])));
    }
  }

  private void appendToFile(Write.Builder write) {
    assertThat(
            commit(Command.newBuilder().setWrite(write.setInode(inode).setAppend(true)))
                .getFault()
                .getMessage())
        .isEmpty();
  }

  public List<Catalog.Row> rows() {
    return committed.rowsAfter(0, Integer.MAX_VALUE);
  }

  public void pass(int seconds) {
    world.run(Duration.ofSeconds(seconds).toNanos(), () -> false);
  }

  public void await(String what, int seconds, BooleanSupplier condition) {
    for (int i = 0; i < seconds && !condition.getAsBoolean(); i++) {
      pass(1);
    }
    assertThat(condition.getAsBoolean()).as("%s within %d s", what, seconds).isTrue();
  }

  /** Waits until nothing is left to move, and checks that each disk has exactly its blocks. */
  public void settle() {
    pass(1);
    List<Node> running = nodes.stream().filter(node -> node.process.alive()).toList();
    await(
        "all moves",
        300,
        () ->
            committed.underReplicatedCount() == 0
                && running.stream().allMatch(node -> node.plane.bytesToMove() == 0));
    await(
        "all deletions", 30, () -> running.stream().allMatch(node -> node.stored() == node.held()));
    running.forEach(node -> node.run(() -> assertThat(node.plane.audit()).isEmpty()));
  }

  /** One member. Its disk outlives its processes. */
  public final class Node implements Cluster, RpcServer.Handler, Telemetry {
    public final Member member;
    public final SimDisk disk = new SimDisk(new Random(1));
    public BlockPlane plane;
    private BackgroundBudget budget;

    /** The length of the log that has reached this node. */
    private int received = Integer.MAX_VALUE;

    private final Map<String, RpcClient> peers = new HashMap<>();
    private SimProcess process = new SimProcess(world, "none", network);
    private Mailbox<Boolean> appended = new Mailbox<>(process.host.clock(), 1);
    private boolean replayed;

    private Node(Member member) {
      this.member = member;
    }

    public long held() {
      return committed.census().heldBy(member).blocks();
    }

    public long stored() {
      return plane.health().blocks();
    }

    public void change(UnaryOperator<Member.Builder> change) {
      Configuration.Builder members = committed.configuration().toBuilder();
      members.getMembersBuilderList().stream()
          .filter(other -> other.getId() == member.getId())
          .forEach(
              other -> {
                var _ = change.apply(other);
              });
      configure(members.build());
    }

    public void lag(boolean lags) {
      received = lags ? log.size() : Integer.MAX_VALUE;
      appended.offer(true);
    }

    public void losePower() {
      process.kill();
      network.drop(process);
      disk.loseUnforced();
    }

    /** Starts a process that replays the whole log, and takes this long for each entry. */
    public void start(Duration perEntry) {
      process = new SimProcess(world, self(), network, new SimProcess.Clocks(), this);
      appended = new Mailbox<>(process.host.clock(), 1);
      peers.clear();
      replayed = false;
      run(
          () -> {
            Profile parts = Profile.named(profile);
            Settings values = Settings.of(parts.keys(), settings);
            if (values.values().containsKey("SANDSTORE_BLOCK_SEGMENT_MB")) {
              values = values.with("SANDSTORE_BLOCK_SEGMENT_MB", 1 << 20);
            }
            Identity identity =
                Identity.newBuilder().setName(self()).setMemberId(member.getId()).build();
            plane =
                parts.blocks(
                    new Site(
                        process.host,
                        disk,
                        identity,
                        values,
                        ignoring(Traffic.class),
                        Views.none()));
            Namespace namespace = namespace(plane.sink(), plane.whereabouts());
            budget = new BackgroundBudget(process.host.clock());
            plane.connect(counting(namespace), this, budget);
            new RpcServer(process.host, self() + ":9070", this);
            process.host.threads().start("apply", () -> apply(namespace, perEntry));
            plane.start();
          });
      world.run(Duration.ofMillis(10).toNanos(), () -> false);
    }

    private Catalog counting(Catalog catalog) {
      return (Catalog)
          Proxy.newProxyInstance(
              Catalog.class.getClassLoader(),
              new Class<?>[] {Catalog.class},
              (_, method, arguments) -> {
                Object result = method.invoke(catalog, arguments);
                rowsScanned += method.getName().equals("rowsAfter") ? ((List<?>) result).size() : 0;
                return result;
              });
    }

    private void apply(Namespace namespace, Duration perEntry) {
      try {
        for (int applied = 0; process.alive(); appended.take(Duration.ofHours(1))) {
          while (applied < Math.min(received, log.size())) {
            log.get(applied++).accept(namespace);
            if (!replayed && perEntry.isPositive()) {
              process.host.clock().sleep(perEntry);
            }
          }
          replayed = true;
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    /** Runs a step on a thread of this node, to its end. */
    public void run(SimCluster.Step step) {
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      process
          .host
          .threads()
          .start(
              "step",
              () -> {
                try {
                  step.run();
                  done.complete(true);
                } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
                  done.completeExceptionally(e);
                }
              });
      assertThat(world.run(Duration.ofMinutes(10).toNanos(), done::isDone)).isTrue();
      done.join();
    }

    /** Keeps this node busy with clients from now on. */
    public void serveClients() {
      budget.recordClientActivity();
      world.after(Duration.ofMillis(100).toNanos(), this::serveClients);
    }

    public void readAll() {
      run(
          () -> {
            for (Catalog.Row row : rows()) {
              try (Reply reply =
                  plane.read(
                      ReadBlock.newBuilder().setBlock(row.block()).setLength(row.length()).build(),
                      soon())) {
                assertThat(reply.payload()).isEqualTo(ByteBuffer.allocate(row.length()));
              }
            }
          });
    }

    private Deadline soon() {
      return process.host.clock().deadline(Duration.ofSeconds(10));
    }

    @Override
    public void blockMoved(int bytes) {
      bytesMoved += bytes;
    }

    @Override
    public String self() {
      return member.getName();
    }

    @Override
    public boolean hasReplayed() {
      return replayed;
    }

    @Override
    public RpcClient peer(String name) {
      return peers.computeIfAbsent(
          name,
          _ ->
              new RpcClient(
                  process.host, name + ":9070", () -> Hello.newBuilder().setFrom(self()).build()));
    }

    /** A delayed command commits even if its sender has stopped by then. */
    @Override
    public Outcome mutate(Command command, Deadline deadline) {
      moveCommands += command.hasMoveHolder() ? 1 : 0;
      Duration delay = command.hasMoveHolder() ? moveDelay : repairDelay;
      CompletableFuture<Outcome> outcome = new CompletableFuture<>();
      world.after(delay.toNanos(), () -> outcome.complete(commit(command.toBuilder())));
      return outcome.join();
    }

    @Override
    public Answer ask(Query query, Deadline deadline) {
      return committed.ask(query);
    }

    @Override
    public HelloReply hello(Caller caller, Hello hello) {
      return HelloReply.getDefaultInstance();
    }

    @Override
    public RpcServer.Requests forLink(Caller caller, String remote) {
      return new RpcServer.Requests() {
        @Override
        public Reply handle(Header request, ByteBuffer payload, Deadline deadline)
            throws IOException, InterruptedException {
          if (request.hasPing()) {
            return Reply.of(Header.newBuilder().setPing(request.getPing()));
          }
          return request.hasReadBlock()
              ? plane.read(request.getReadBlock(), deadline)
              : Reply.of(
                  Header.newBuilder()
                      .setBlockCall(
                          plane.handle(request.getBlockCall(), payload, Payloads.sums(request))));
        }

        @Override
        public void receive(Header message) {
          throw new AssertionError("unexpected message: " + message);
        }
      };
    }
  }
}
