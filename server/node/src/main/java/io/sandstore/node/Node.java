package io.sandstore.node;

import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.admission.Admission;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.admission.HeapMembers;
import io.sandstore.node.internal.admission.LimitedDisk;
import io.sandstore.node.internal.auth.Login;
import io.sandstore.node.internal.disk.Storage;
import io.sandstore.node.internal.eviction.CacheUses;
import io.sandstore.node.internal.eviction.Evictor;
import io.sandstore.node.internal.extent.ExtentRewriter;
import io.sandstore.node.internal.extent.ExtentView;
import io.sandstore.node.internal.lease.Leases;
import io.sandstore.node.internal.maintenance.BlockHolds;
import io.sandstore.node.internal.maintenance.DeferredLimits;
import io.sandstore.node.internal.maintenance.FloorRaise;
import io.sandstore.node.internal.maintenance.FullMembers;
import io.sandstore.node.internal.maintenance.HeapMemberPoll;
import io.sandstore.node.internal.maintenance.Housekeeping;
import io.sandstore.node.internal.maintenance.LevelRaise;
import io.sandstore.node.internal.maintenance.MetadataScrub;
import io.sandstore.node.internal.maintenance.PeriodicJob;
import io.sandstore.node.internal.maintenance.UpgradeOutlook;
import io.sandstore.node.internal.membership.ClusterSpace;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.node.internal.membership.IdentityFile;
import io.sandstore.node.internal.membership.MemberChanges;
import io.sandstore.node.internal.membership.MemberReconciler;
import io.sandstore.node.internal.membership.MembershipLoop;
import io.sandstore.node.internal.membership.RemovalProbe;
import io.sandstore.node.internal.membership.UploadFence;
import io.sandstore.node.internal.peer.AddressBook;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.node.internal.peer.QueuedTraffic;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.node.internal.request.Doors;
import io.sandstore.node.internal.request.FileRequests;
import io.sandstore.node.internal.request.Handshake;
import io.sandstore.node.internal.request.RequestDispatcher;
import io.sandstore.node.internal.request.RequestHandler;
import io.sandstore.node.internal.request.Router;
import io.sandstore.node.internal.request.ServingState;
import io.sandstore.node.internal.request.ServingState.Parts;
import io.sandstore.node.internal.request.WriteBackSpace;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Site;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.Traffic;
import io.sandstore.replication.Views;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcServer;
import io.sandstore.rpc.Token;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node: listens, gets into a cluster, then serves. Everything a node is made of is constructed
 * here and in its profile, and nowhere else.
 */
public final class Node implements Closeable {

  /** Release, as told in status. */
  public static final String VERSION = "0.5.0";

  private static final Logger log = LoggerFactory.getLogger(Node.class);
  private static final int SAFE_REPLICAS = 3;
  private static final Duration HAND_OVER_LIMIT = Duration.ofSeconds(5);
  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(5);

  private final Host host;
  private final Disk disk;
  private final Storage storage;
  private final LimitedDisk blockDisk;
  private final NodeConfig config;
  private final Profile profile;
  private final Discovery discovery;
  private final Views views;
  private final Build build;
  private final long startedAt;
  private final AddressBook book;
  private final Peers peers;
  private final QueuedTraffic traffic;
  private final Founding founding;
  private final BackgroundBudget background;
  private final RpcServer server;
  private final ServingState state = new ServingState();
  private final StatusReport status;
  private volatile List<PeriodicJob> jobs = List.of();
  private volatile TokenIssuer issuer = TokenIssuer.NOBODY;
  private volatile Optional<SortedStore> metadata = Optional.empty();
  private volatile boolean draining;
  private volatile boolean closed;
  private volatile boolean retired;
  private volatile Optional<MembershipLoop> membership = Optional.empty();

  /** What the profile made, and the state that the log drives. */
  private record Planes(CommandLog log, Namespace namespace, BlockPlane blocks) {}

  /**
   * Opens a node's disk and begins to listen, as this build.
   *
   * @throws IOException if the disk belongs to another node or another release, the address is
   *     taken, there are more nodes than the profile can have, or it lacks what to agree by
   */
  public Node(Host host, Disk disk, NodeConfig config, Discovery discovery, Views views)
      throws IOException {
    this(host, disk, config, discovery, views, Build.THIS);
  }

  /**
   * Opens a node's disk and begins to listen.
   *
   * @param build what differs between nodes of one cluster while it is updated
   * @throws IOException if the disk belongs to another node or another release, the address is
   *     taken, there are more nodes than the profile can have, or it lacks what to agree by
   */
  public Node(
      Host host, Disk disk, NodeConfig config, Discovery discovery, Views views, Build build)
      throws IOException {
    this(host, disk, DiskSource.NONE, config, discovery, views, build);
  }

  /** Opens a node that may have further disks. */
  public Node(
      Host host,
      Disk disk,
      DiskSource source,
      NodeConfig config,
      Discovery discovery,
      Views views,
      Build build)
      throws IOException {
    this.host = host;
    this.disk = disk;
    this.config = config;
    this.profile = config.profile();
    this.discovery = discovery;
    this.views = views;
    this.build = build;
    if (discovery.expected() > profile.membersMax()) {
      throw new IOException(
          "profile %s supports at most %d node%s, but %d are configured"
              .formatted(
                  profile.name(),
                  profile.membersMax(),
                  profile.membersMax() == 1 ? "" : "s",
                  discovery.expected()));
    }
    if (!profile.isResizable() && !discovery.addresses().containsKey(config.name())) {
      throw new IOException(
          "profile %s has a fixed membership, and %s is not one of its nodes %s"
              .formatted(profile.name(), config.name(), discovery.addresses().keySet()));
    }
    Optional<String> lacks = views.lacks();
    if (profile.needsViews() && lacks.isPresent()) {
      throw new IOException("cannot start profile " + profile.name() + ": " + lacks.get());
    }
    profile.probeComponents();
    this.startedAt = host.clock().nanos();
    this.background = new BackgroundBudget(host.clock());
    this.book = new AddressBook(discovery, state::members);
    this.peers = new Peers(host, book, this::hello);
    this.traffic = new QueuedTraffic(host, peers);
    this.storage = new Storage(host, disk, source, config, discovery);
    this.blockDisk = storage.dataDirectory();
    Identity identity =
        IdentityFile.loadOrCreate(
            disk, config.name(), profile, VERSION, storage.formerCluster(), host.random());
    this.founding =
        new Founding(host, disk, discovery, views, peers, profile, identity, build, description());
    Doors doors = new Doors(host.clock());
    this.status =
        new StatusReport(this, host, config, build, peers, founding, doors, state, storage);
    Handshake handshake =
        new Handshake(host, config, discovery, book, peers, founding, state, this::login);
    RequestDispatcher dispatcher =
        new RequestDispatcher(state, handshake, founding, traffic, doors, storage, status::respond);
    host.network().spillTo(blockDisk);
    this.server =
        new RpcServer(
            host, config.listen(), new RequestHandler(host, config.name(), dispatcher, background));
  }

  private Login login(Caller caller) {
    // The issuer may be set after a connection was accepted.
    return new Login(clock(), () -> state.serving().router(), t -> issuer.userOf(t), caller);
  }

  private Member description() throws IOException {
    if (!profile.isResizable()) {
      return Member.getDefaultInstance();
    }
    MemberSettings settings = discovery.settings();
    String address = config.addressing().address();
    long capacity = discovery.spaceLimits().capacityBytes();
    long size = capacity > 0 ? Math.min(capacity, storage.deviceBytes()) : storage.deviceBytes();
    long weight = settings.weight() > 0 ? settings.weight() : size >> 20;
    return Member.newBuilder()
        .setAddress(address.isEmpty() ? book.address(config.name()) : address)
        .setZone(settings.zone())
        .setHost(settings.host())
        .setWeight(Math.clamp(weight, 1, MemberSettings.WEIGHT_MAX))
        .build();
  }

  private Hello hello() {
    return Hello.newBuilder()
        .setFrom(config.name())
        .setClusterId(founding.identity().getClusterId())
        .setProfile(founding.identity().getProfile())
        .setTargetProfile(founding.identity().getTargetProfile())
        .setMemberId(founding.identity().getMemberId())
        .setAddress(founding.description().getAddress())
        .setKnownLevel(build.known().number())
        .build();
  }

  /** Joins a cluster and starts the log. The node serves from the floor of the feature level. */
  public void start() throws IOException, InterruptedException {
    if (profile.isResizable()
        && founding.belongs()
        && new RemovalProbe(host, peers).firstConfirms(founding.identity())) {
      log.warn("this member was removed from the cluster; joining as a new member");
      dropIdentity();
    }
    if (!founding.belongs()) {
      profile.setAside(disk); // the process may have ended after it forgot its cluster
    }
    awaitCluster();
    deferLimitsWithTheCluster();
    Planes planes = wire();
    founding.logBegun();
    if (!planes.namespace().level().includes(build.floor())) {
      founding.awaitUpgradedPeers();
    }
    serve(planes.log(), planes.namespace(), planes.blocks());
    log.info("{} is listening on {}", config.name(), config.listen());
  }

  /** A joining node that enforced a limit alone might have no space for its replicas. */
  private void deferLimitsWithTheCluster() throws IOException, InterruptedException {
    Identity self = founding.identity();
    if (blockDisk.enforcesAll()
        && !self.getLogBegun()
        && Configurations.byId(self.getFounders(), self.getMemberId()).isEmpty()
        && !DeferredLimits.areEnforcedBy(StatusReport.responses(status.ofAll()))) {
      blockDisk.deferAll();
    }
  }

  private void serve(CommandLog commands, Namespace namespace, BlockPlane blocks) {
    BlockHolds holds = new BlockHolds(clock());
    CacheUses uses = new CacheUses(clock());
    Leases leases = new Leases(host, commands, namespace.leases());
    FullMembers full = new FullMembers(clock(), commands::coordinates, status::ofOthers);
    Budget budget =
        new Budget(
            config.name(),
            host.memory(),
            peers,
            namespace.admission(),
            blocks,
            new HeapMembers(),
            full::shortage);
    HeapMemberPoll heapPoll =
        new HeapMemberPoll(clock(), commands, peers, budget.heapMembers(), status::ofOthers);
    UpgradeOutlook outlook = new UpgradeOutlook(clock(), build.grace());
    Router router =
        new Router(
            config.name(),
            clock(),
            peers,
            commands,
            namespace,
            blocks,
            holds,
            new Admission(commands, namespace.admission(), budget),
            outlook,
            uses,
            profile.readsEverywhere(),
            leases);
    background.followLog(() -> commands.coordinates() ? 0 : commands.standing().lastIndex());
    blocks.connect(namespace, router, background);
    LevelRaise level = new LevelRaise(clock(), router, namespace, namespace::level, build, outlook);
    Housekeeping chores =
        new Housekeeping(
            clock(),
            router,
            commands,
            namespace,
            holds,
            level,
            config,
            budget::isCrowdedBySessions);
    Evictor evictor =
        new Evictor(
            host,
            router,
            commands,
            namespace.cacheSpace(),
            blocks,
            budget,
            uses,
            status::ofOthers,
            config.cache(),
            profile.eviction(),
            !profile.survivesRestart());
    ExtentRewriter rewriter =
        new ExtentRewriter(
            clock(), router, new ExtentView(namespace), blocks, background, commands::coordinates);
    StatusPoll<List<NodeStatus>> all = deadline -> StatusReport.responses(status.ofAll(deadline));
    MemberChanges members =
        new MemberChanges(config, discovery, views, peers, commands, namespace, blocks, all);
    long id = founding.identity().getMemberId();
    // Each user has its own cache, so that polling for write-back does not make statfs stale.
    Supplier<ClusterSpace> space =
        () ->
            new ClusterSpace(
                host,
                id,
                namespace,
                budget,
                blockDisk,
                storage::disks,
                status::ofOthers,
                members::isResizable,
                !profile.survivesRestart());
    WriteBackSpace writeBack =
        new WriteBackSpace(host, space.get(), budget, namespace::bytes, leases.cacheTable());
    FileRequests files =
        new FileRequests(
            clock(), config.squash(), router, namespace, blocks, evictor, writeBack, space.get());
    Optional<MetadataScrub> scrub =
        metadata.map(store -> new MetadataScrub(clock(), store, blocks.scrubPeriod(), background));
    DeferredLimits limits = new DeferredLimits(clock(), blockDisk, all);
    Map<String, PeriodicJob> threads = new LinkedHashMap<>();
    if (namespace.isOnDisk()) {
      threads.put("heap members", heapPoll);
    }
    if (profile.survivesRestart()) {
      threads.put("full members", full);
    }
    if (blockDisk.defers()) {
      threads.put("deferred limits", limits);
    }
    scrub.ifPresent(job -> threads.put("scrub metadata", job));
    threads.put("chores", chores);
    threads.put("evict", evictor);
    threads.put("merge", rewriter);
    Runnable startJobs =
        () -> {
          blocks.start();
          threads.forEach((name, job) -> host.threads().start(name, job::run));
        };
    FloorRaise floor =
        new FloorRaise(
            host, router, commands, namespace, build, profile.survivesRestart(), startJobs);
    jobs = Stream.concat(Stream.of(floor), threads.values().stream()).toList();
    state.publish(
        new Parts(
            commands, namespace, blocks, router, files, members, level, floor, evictor, chores,
            rewriter, budget));
    commands.refersTo(() -> blocks.health().complete());
    commands.waitsFor(silent -> haveLastReplicas(silent, namespace, blocks));
    if (profile.isResizable()) {
      UploadFence uploads = new UploadFence(clock(), router, holds);
      Duration outAfter = discovery.settings().outAfter();
      MemberReconciler reconciler =
          new MemberReconciler(
              clock(), commands, namespace, blocks, status::ofOthers, uploads, outAfter);
      membership =
          Optional.of(
              new MembershipLoop(
                  host,
                  founding,
                  peers,
                  commands,
                  namespace,
                  members,
                  reconciler,
                  state::isServing,
                  this::retire));
      membership.get().start();
    }
    commands.start();
    floor.start();
    host.threads().start("watch the others", () -> peers.watch(config.name()));
  }

  private void dropIdentity() throws IOException {
    profile.dropAside(disk);
    founding.startOver();
  }

  /** Stops serving after this member's removal. The next start joins under a new identity. */
  private void retire() throws IOException {
    retired = true;
    close();
    try {
      dropIdentity();
    } catch (NoRoomException e) {
      log.warn("cannot reset the identity; the next start will retry: {}", e.getMessage());
    }
  }

  /** Returns true once this node has stopped serving because an admin removed it. */
  public boolean isRetired() {
    return retired;
  }

  Optional<MembershipLoop> membership() {
    return membership;
  }

  private Planes wire() throws IOException, InterruptedException {
    try {
      return construct();
    } catch (CorruptLogException e) {
      // It may have voted for, or acknowledged, what it cannot find any more: it comes back as
      // somebody who never promised anything, and keeps its blocks.
      log.error(
          "the log is unusable and was set aside; rejoining as a new member: {}", e.getMessage());
      metadata.ifPresent(SortedStore::close);
      profile.dropAside(disk);
      founding.startOver(); // first: under its old name a part of the log would pass for all of it
      profile.setAside(disk);
      awaitCluster();
      return construct();
    }
  }

  /** Who was let in while this node had no cluster may know another one than it has now. */
  private void awaitCluster() throws IOException, InterruptedException {
    if (!founding.belongs()) {
      founding.await();
      server.greetAnew();
    }
  }

  private Planes construct() throws IOException, InterruptedException {
    Traffic link = traffic.of(QueuedTraffic.LOG);
    Site site = new Site(host, disk, founding.identity(), config.settings(), link, views);
    Disk forBlocks = storage.identify(founding);
    BlockPlane blocks =
        profile.blocks(new Site(host, forBlocks, site.identity(), site.settings(), link, views));
    storage.attach(blocks, founding);
    Optional<Executor> other =
        host.threads().runAtOnce()
            ? Optional.of(task -> host.threads().startDedicated("snapshot ahead", task))
            : Optional.empty();
    metadata = profile.metadata(site);
    Namespace namespace =
        new Namespace(
            blocks.sink(), blocks.whereabouts(), build.known(), founding.level(), other, metadata);
    if (!config.profile().survivesRestart()) {
      namespace.limitTreesForMemoryProfile();
    }
    try {
      return new Planes(profile.log(site, namespace), namespace, blocks);
    } catch (CorruptLogException e) {
      storage.close();
      blocks.closeStore(); // The next attempt opens it again.
      throw e;
    }
  }

  private Clock clock() {
    return host.clock();
  }

  /** Takes its tokens, too; before {@link #start}. */
  public void believe(TokenIssuer other) {
    issuer = other;
  }

  /**
   * Whose a token is, by what this node has applied: it answers without a quorum, too, which is
   * when people look at it.
   *
   * @throws PosixException EACCES if it is nobody's; EAGAIN while this node is in no cluster
   */
  public Caller userOf(Token token) throws PosixException {
    Login login = login(new Caller.Guest(token.text(), true));
    return login.asKnownHere(token, state.joined().namespace()::ask).caller();
  }

  /** A look inside for tests and tools; empty while the node is in no cluster. */
  public Optional<Inspection> inspect() {
    return state
        .parts()
        .filter(_ -> !retired)
        .map(p -> new Inspection(p, founding.identity().getMemberId()));
  }

  Duration uptime() {
    return Duration.ofNanos(clock().nanos() - startedAt);
  }

  /** What this node says of itself and knows of the others. */
  public StatusReport status() {
    return status;
  }

  /** Why no client would be let in at the moment; empty if one would. */
  String trouble() {
    return server.trouble();
  }

  /** True once this node was told to stop. */
  public boolean draining() {
    return draining;
  }

  /**
   * Stops so that clients see no error: hands over what it does for the others, goes on forwarding
   * requests until the word has spread that this node leaves, and answers what it took.
   */
  public void shutDown() throws IOException {
    draining = true;
    if (retired) {
      return;
    }
    try {
      handOver();
      clock().sleep(config.operations().drain());
      server.drain(clock().deadline(ANSWER_LIMIT));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    close();
  }

  private void handOver() throws InterruptedException {
    if (state.parts().isEmpty()) {
      return;
    }
    CommandLog commands = state.parts().get().log();
    boolean alone = commands.standing().members().getMembersCount() == 1;
    try {
      if (commands.coordinates() && !alone) {
        log.info("handing over this node's roles before stopping");
        commands.stepAside("", clock().deadline(HAND_OVER_LIMIT));
      }
    } catch (IOException e) {
      log.warn("handover failed: {}", e.getMessage());
    }
  }

  /**
   * Returns true if a block may exist only on some members. A cache with fewer replicas accepts
   * that loss. The newest blocks may not be in this node's census yet, so the number counts too.
   */
  private static boolean haveLastReplicas(
      List<Member> members, Catalog catalog, BlockPlane blocks) {
    int replicas = blocks.replicas(Integer.MAX_VALUE);
    return replicas >= SAFE_REPLICAS
        && (members.stream().filter(member -> !member.getLearner()).count() >= replicas
            || catalog.census().heldOnlyBy(Configurations.slots(members)).blocks() > 0);
  }

  @Override
  public void close() throws IOException {
    if (closed) {
      return;
    }
    closed = true;
    membership.ifPresent(MembershipLoop::close);
    server.close();
    storage.close();
    if (state.parts().isPresent()) {
      Parts p = state.parts().get();
      jobs.forEach(PeriodicJob::close);
      p.blocks().close();
      p.log().close();
      p.blocks().closeStore();
    }
    metadata.ifPresent(SortedStore::close);
    traffic.close();
    peers.close();
    log.info("{} stopped", config.name());
  }
}
