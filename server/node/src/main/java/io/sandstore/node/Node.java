package io.sandstore.node;

import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.Memory;
import io.sandstore.host.NoRoomException;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Site;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.Views;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcServer;
import io.sandstore.rpc.Token;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Member;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node: listens, gets into a cluster, then serves. Everything a node is made of is constructed
 * here and in its profile, and nowhere else.
 */
public final class Node implements Closeable {

  /** The id of the one log that a node has today. */
  static final int LOG = 0;

  /** Release, as told in status. */
  public static final String VERSION = "0.4.0";

  static final String REMOVED =
      "this member was removed from the cluster; restart it to join as a new member";

  private static final Logger log = LoggerFactory.getLogger(Node.class);
  private static final Duration HAND_OVER_LIMIT = Duration.ofSeconds(5);
  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(5);

  /** Members of releases before it may vote while a primary's promise lasts. */
  private static final FeatureLevel LEASES_FROM = FeatureLevel.DEADLOCKS;

  private final Host host;
  private final Disk disk;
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
  private final RpcServer server;
  private volatile Optional<Parts> parts = Optional.empty();
  private final StatusReport status;
  private final Doors doors;
  private volatile TokenIssuer issuer = TokenIssuer.NOBODY;
  private volatile Optional<SortedStore> metadata = Optional.empty();
  private volatile boolean draining;
  private volatile boolean closed;
  private volatile boolean retired;
  private volatile Optional<MembershipLoop> membership = Optional.empty();

  /** What there is once the node belongs to a cluster. */
  record Parts(
      CommandLog log,
      Namespace namespace,
      BlockPlane blocks,
      Router router,
      Leases leases,
      Housekeeping chores,
      LevelRaise level,
      Evictor evictor,
      ExtentRewriter rewriter,
      WriteBackSpace writeBack) {}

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
    this.startedAt = host.clock().nanos();
    this.book = new AddressBook(discovery, this::members);
    this.peers = new Peers(host, book, this::hello);
    this.traffic = new QueuedTraffic(host, peers);
    Identity identity = Identities.loadOrCreate(disk, config.name(), profile, host.random());
    this.founding =
        new Founding(
            host, disk, discovery, views, peers, profile, identity, build.known(), description());
    this.status = new StatusReport(this, host, peers);
    this.doors = new Doors(host.clock());
    this.server = new RpcServer(host, config.listen(), new RequestHandler(this, host));
  }

  private Member description() throws IOException {
    if (!profile.isResizable()) {
      return Member.getDefaultInstance();
    }
    MemberSettings settings = discovery.settings();
    String address = config.addressing().address();
    long weight = settings.weight() > 0 ? settings.weight() : disk.totalBytes() >> 20;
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
        .setProfile(profile.id())
        .setMemberId(founding.identity().getMemberId())
        .setAddress(founding.description().getAddress())
        .build();
  }

  /** Gets into a cluster and serves; returns when requests are answered. */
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
    Planes planes = wire();
    founding.logBegun();
    CommandLog commands = planes.log();
    Namespace namespace = planes.namespace();
    BlockPlane blocks = planes.blocks();
    BlockHolds holds = new BlockHolds(clock());
    CacheUses uses = new CacheUses(clock());
    Leases leases = new Leases(host, commands, namespace, LEASES_FROM);
    Budget budget = new Budget(config.name(), host.memory(), peers, namespace, blocks);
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
            new Admission(commands, namespace, budget),
            outlook,
            uses,
            profile.readsEverywhere(),
            leases);
    blocks.connect(namespace, router);
    LevelRaise level = new LevelRaise(clock(), router, namespace, namespace::level, build, outlook);
    Housekeeping chores =
        new Housekeeping(
            clock(), router, commands, new ExpiryView(namespace), holds, level, config);
    Evictor evictor =
        new Evictor(
            host,
            router,
            commands,
            new CacheView(namespace),
            blocks,
            budget,
            uses,
            config.cache(),
            !profile.survivesRestart());
    ExtentRewriter rewriter =
        new ExtentRewriter(
            clock(), router, new ExtentView(namespace), blocks, commands::coordinates);
    WriteBackSpace writeBack =
        new WriteBackSpace(
            host, new ClusterSpace(this, clock()), budget, namespace::bytes, leases.cacheTable());
    parts =
        Optional.of(
            new Parts(
                commands, namespace, blocks, router, leases, chores, level, evictor, rewriter,
                writeBack));
    commands.refersTo(() -> blocks.health().complete());
    if (profile.isResizable()) {
      membership = Optional.of(new MembershipLoop(this, host, serving(), holds));
      membership.get().start();
    }
    commands.start();
    blocks.start();
    host.threads().start("chores", chores::run);
    host.threads().start("evict", evictor::run);
    host.threads().start("merge", rewriter::run);
    host.threads().start("watch the others", () -> peers.watch(config.name()));
    log.info("{} is listening on {}", config.name(), config.listen());
  }

  private void dropIdentity() throws IOException {
    profile.dropAside(disk);
    founding.startOver();
  }

  /** Stops serving after this member's removal. The next start joins under a new identity. */
  void retire() throws IOException {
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

  /** Returns true if both the profile and the feature level allow nodes to come and go. */
  boolean isResizable() {
    return profile.isResizable()
        && parts.filter(p -> p.namespace().level().includes(FeatureLevel.RELEASE_0_3)).isPresent();
  }

  /** Returns the newest members in this node's log, committed or not. */
  Configuration members() {
    return parts.map(p -> p.log().standing().members()).orElse(Configuration.getDefaultInstance());
  }

  Optional<MembershipLoop> membership() {
    return membership;
  }

  /** Returns true if this node would bootstrap a new cluster by itself after losing its disk. */
  boolean bootstrapsAlone() {
    return discovery.expected() == 1
        && discovery.addresses().containsKey(config.name())
        && views.lacks().isPresent();
  }

  AddressBook book() {
    return book;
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

  private Planes construct() throws IOException {
    Site site =
        new Site(host, disk, founding.identity(), config.settings(), traffic.of(LOG), views);
    BlockPlane blocks = profile.blocks(site);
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
    return new Planes(profile.log(site, namespace), namespace, blocks);
  }

  Memory memory() {
    return host.memory();
  }

  Clock clock() {
    return host.clock();
  }

  Profile profile() {
    return profile;
  }

  NodeConfig config() {
    return config;
  }

  Build build() {
    return build;
  }

  Founding founding() {
    return founding;
  }

  Optional<Parts> parts() {
    return parts;
  }

  /** Takes its tokens, too; before {@link #start}. */
  public void believe(TokenIssuer other) {
    issuer = other;
  }

  TokenIssuer issuer() {
    return issuer;
  }

  Parts serving() throws PosixException {
    return parts.orElseThrow(
        () -> new PosixException(Errno.EAGAIN, "this node is not in a cluster yet"));
  }

  /**
   * Whose a token is, by what this node has applied: it answers without a quorum, too, which is
   * when people look at it.
   *
   * @throws PosixException EACCES if it is nobody's; EAGAIN while this node is in no cluster
   */
  public Caller userOf(Token token) throws PosixException {
    return new Login(this, new Caller.Guest(token.text(), true)).asKnownHere(token).caller();
  }

  /** A look inside for tests and tools; empty while the node is in no cluster. */
  public Optional<Inspection> inspect() {
    return parts
        .filter(_ -> !retired)
        .map(p -> new Inspection(p, founding.identity().getMemberId()));
  }

  Duration uptime() {
    return Duration.ofNanos(clock().nanos() - startedAt);
  }

  Peers peers() {
    return peers;
  }

  /** A message of a log came from a node. */
  void heard(String from) {
    traffic.heard(from);
  }

  Discovery discovery() {
    return discovery;
  }

  /** What this node says of itself and knows of the others. */
  public StatusReport status() {
    return status;
  }

  /** Mounts and gateways that spoke to this node lately. */
  Doors doors() {
    return doors;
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
    if (parts.isEmpty()) {
      return;
    }
    CommandLog commands = parts.get().log();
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

  @Override
  public void close() throws IOException {
    if (closed) {
      return;
    }
    closed = true;
    membership.ifPresent(MembershipLoop::close);
    server.close();
    if (parts.isPresent()) {
      Parts p = parts.get();
      p.rewriter().close();
      p.evictor().close();
      p.chores().close();
      p.blocks().close();
      p.log().close();
    }
    metadata.ifPresent(SortedStore::close);
    traffic.close();
    peers.close();
    log.info("{} stopped", config.name());
  }
}
