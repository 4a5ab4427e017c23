package io.sandstore.sim;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.config.Squash;
import io.sandstore.host.internal.IoTask;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Discovery;
import io.sandstore.node.Inspection;
import io.sandstore.node.Node;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Views;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of nodes of a profile and some clients in a {@link World}: the shipped wiring with only
 * the leaf ports replaced. Faults come by the seed, as far as the profile promises to survive them;
 * then everything heals, and what was acknowledged must be there.
 */
public final class Simulation {

  private static final long MILLI = 1_000_000;
  private static final int CLIENTS = 3;
  private static final long SEGMENT_BYTES = 64 << 10;
  private static final long BLOCK_SEGMENT_BYTES = 256 << 10;
  private static final int CLIENT_BLOCK_BYTES = 64 << 10;
  private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(8);
  private static final Duration IMPATIENT_TIMEOUT = Duration.ofMillis(300);

  /** A primary tries for as long, and answers no reads by itself meanwhile. */
  private static final Duration TRANSFER_TIMEOUT = Duration.ofMillis(150);

  /** Where clients have leases: these run out first. */
  private static final Duration TRANSFER_TIMEOUT_OF_LEASES = Duration.ofSeconds(1);

  /** The least that a real node takes: with less, an id can be too old before it is held. */
  private static final Duration BLOCK_GRACE = Duration.ofMinutes(2);

  private static final Duration CATCH_UP_LIMIT = Duration.ofMinutes(2);

  /** Locks of a client that fell silent are kept for a minute. */
  private static final Duration FINISH_LIMIT = Duration.ofMinutes(5);

  private static final Duration CLEAN_LIMIT = Duration.ofMinutes(5);
  private static final Duration LEVEL_LIMIT = Duration.ofMinutes(1);
  private static final Duration RISE_LIMIT = Duration.ofMinutes(1);
  private static final int FILES_OF_A_LOG_MAX = 12;
  private static final long STATE_BYTES_LEAST = 12 << 10;

  /** Among the faults of a summary: blocks that were compacted while faults occurred. */
  static final String COMPACTED = "compacted block";

  /** Among the faults of a summary: flipped bits and bad sectors in files below blocks/. */
  static final String BLOCK_DAMAGE = "damage in a block";

  /** A run that must corrupt a block takes up to so many times its steps. */
  private static final int EXTENSION_MAX = 50;

  public static final long ROOMY = Long.MAX_VALUE;

  /** Something that must never happen, with the seed that shows it. */
  public static final class Violation extends AssertionError {
    private static final long serialVersionUID = 1;

    private final String what;

    Violation(long seed, String what) {
      super("seed " + seed + ": " + what);
      this.what = what;
    }

    /** Returns the message without the seed. */
    String what() {
      return what;
    }
  }

  /**
   * How much happened.
   *
   * @param caughtUp how long it took all members to be there and have everything, after all faults
   * @param clean how long it took them to become equal and get rid of what nothing refers to
   * @param locked locks that clients were sure of
   * @param told changes that somebody who watches was told of
   */
  public record Summary(
      long steps,
      long fingerprint,
      int acknowledged,
      int unknown,
      Duration caughtUp,
      Duration clean,
      int locked,
      int told,
      Map<String, Integer> faults) {}

  private final long seed;
  private final Profile profile;
  final World world;
  final Scenario scenario;
  final SimNetwork network;

  /** True if an outside medium stores the blocks, in files of which nothing is known. */
  final boolean hasMedium;

  final boolean hasCodec;
  final boolean hasDisks;
  private Optional<DiskFaults> diskFaults = Optional.empty();
  final Probe probe;
  private final boolean checksComponents;

  /** Half of the clusters have nothing to agree by beside their disks, as with a fixed list. */
  private final Views views;

  private final SimViews records;
  final Invariants invariants;
  final SimProcess operator;
  private final MemberInvariants memberInvariants = new MemberInvariants(this);
  private final Rolls rolls;
  private final Guests guests;
  final ResizeInvariants resizeInvariants = new ResizeInvariants(this);
  private final Optional<Resizer> resizer;
  private final Map<String, String> addresses = new LinkedHashMap<>();
  private final Map<String, Member> members = new LinkedHashMap<>();
  private final List<Workload> workloads = new ArrayList<>();
  private final List<Load> loads = new ArrayList<>();
  private final Map<String, Integer> faults = new TreeMap<>();
  private final Map<Member, Double> readFailures = new HashMap<>();
  private boolean healing;
  private boolean looking;
  private long lookedAt;
  private @Nullable Violation seen;
  private @Nullable CompletableFuture<Boolean> audit;

  /**
   * @param profile its name, followed by {@code +resize} for a run with membership changes, or by
   *     {@code +disks} for one with several disks per node
   * @throws IllegalArgumentException if there is no profile of that name
   */
  public Simulation(long seed, String profile) {
    this(
        seed,
        Profile.named(profile.replace(Resizer.SUFFIX, "").replace(DiskFaults.SUFFIX, "")),
        profile.endsWith(Resizer.SUFFIX),
        false,
        profile.endsWith(DiskFaults.SUFFIX));
  }

  /**
   * @param checksComponents whether disk faults are frequent, and continue until a block is corrupt
   */
  Simulation(long seed, Profile profile, boolean resizes, boolean checksComponents) {
    this(seed, profile, resizes, checksComponents, checksComponents && ranksDisks(profile));
  }

  private static boolean ranksDisks(Profile profile) {
    return profile.survivesRestart()
        && profile.parts().stream().anyMatch(part -> part.key().equals("placement"));
  }

  Simulation(
      long seed, Profile profile, boolean resizes, boolean checksComponents, boolean hasDisks) {
    this.seed = seed;
    this.hasDisks = hasDisks;
    this.profile = profile;
    this.hasMedium = ComponentCheck.hasMedium(profile);
    this.hasCodec = ComponentCheck.hasCodec(profile);
    this.checksComponents = checksComponents;
    this.world = new World(seed);
    this.probe = new Probe(world, hasMedium);
    Scenario drawn = Scenario.of(world.random).within(this.profile);
    drawn = checksComponents ? drawn.forComponents() : drawn;
    this.scenario = resizes ? drawn.forResizing() : drawn;
    this.network = new SimNetwork(world);
    this.records = new SimViews(world);
    this.views = seed % 2 == 0 || this.profile.needsViews() ? records : Views.none();
    this.invariants = new Invariants(this);
    this.operator = new SimProcess(world, "operator", network);
    this.rolls = new Rolls(this);
    for (int i = 0; i < scenario.nodes(); i++) {
      String name = "sandstore-" + i;
      addresses.put(name, name + ":9070");
    }
    this.guests = new Guests(this, resizes && seed % Resizer.WITH_GUESTS != 0 ? Guests.NONE : seed);
    this.resizer = resizes ? Optional.of(new Resizer(this, resizeInvariants)) : Optional.empty();
  }

  Discovery discovery(String name) {
    return new ListedNodes(
        addresses, resizer.map(admin -> admin.settings(name)).orElse(MemberSettings.STANDARD));
  }

  void add(Member member) {
    members.put(member.name, member);
  }

  /** Excludes a stopped node from restarts, faults and checks. */
  void forget(Member member) {
    members.remove(member.name);
    member.crashNoMore();
  }

  Views views() {
    return views;
  }

  private static String clientName(int number) {
    return "client-" + number;
  }

  /**
   * Those whose way to a member a partition cuts: the other members, or if there are none, clients.
   */
  List<String> othersThan(Member member) {
    return members.size() > 1
        ? members.keySet().stream().filter(name -> !name.equals(member.name)).toList()
        : IntStream.range(0, CLIENTS).mapToObj(Simulation::clientName).toList();
  }

  /** Returns the addresses of the founders by name. */
  Map<String, String> addresses() {
    return addresses;
  }

  List<Member> members() {
    return List.copyOf(members.values());
  }

  NodeConfig config(String name) {
    return new NodeConfig(
        name,
        name + ":9070",
        ListedNodes.addressing(addresses, name),
        NodeConfig.Operations.none(),
        SimMounts.DATA,
        profile,
        small(profile, scenario.snapshotBytes()),
        Duration.ofSeconds(5),
        Duration.ofSeconds(600),
        BLOCK_GRACE,
        8,
        Squash.NONE,
        NodeConfig.Cache.STANDARD);
  }

  /** Much happens in little time, and on little room, where the profile lets that be set. */
  static Settings small(Profile profile, long snapshotBytes) {
    Map<String, Long> small =
        Map.of(
            "SANDSTORE_SNAPSHOT_MB",
            snapshotBytes,
            "SANDSTORE_SEGMENT_MB",
            SEGMENT_BYTES,
            "SANDSTORE_BLOCK_SEGMENT_MB",
            BLOCK_SEGMENT_BYTES,
            "SANDSTORE_RESERVE_MB",
            1L << 20,
            "SANDSTORE_SCRUB_MS",
            Duration.ofMillis(200).toNanos(),
            "SANDSTORE_COLLECT_S",
            Duration.ofSeconds(10).toNanos(),
            "SANDSTORE_MEMORY_MB",
            40L << 20);
    Settings settings = Settings.of(profile.keys(), Map.of());
    for (Settings.Key key : profile.keys()) {
      Long value = small.get(key.name());
      settings = value == null ? settings : settings.with(key.name(), value);
    }
    return settings;
  }

  /** One that knows all nodes. */
  SandstoreClient client(SimProcess process) {
    return client(process, everywhere());
  }

  private static SandstoreClient client(SimProcess process, String seeds) {
    return client(process, seeds, CLIENT_TIMEOUT);
  }

  /** One of each node, which has nobody else to ask and does not wait for long. */
  List<SandstoreClient> impatient(SimProcess process) {
    return addresses.values().stream()
        .map(address -> config(address, IMPATIENT_TIMEOUT).withSeedsOnly())
        .map(config -> new SandstoreClient(process.host, config))
        .toList();
  }

  /** One of a node that answers by itself never learns of another one. */
  private SandstoreClient reader(SimProcess process, String address) {
    return profile.readsEverywhere()
        ? new SandstoreClient(process.host, config(address, CLIENT_TIMEOUT).withSeedsOnly())
        : client(process, address);
  }

  /**
   * On a machine of its own, whose clock runs as it likes, and which does not hear anybody now and
   * then: what it keeps must not depend on that.
   */
  SimProcess keeper(String name) {
    SimProcess process = new SimProcess(world, name, network);
    process.clocks.rate = 1 + (world.random.nextDouble() - 0.5) * scenario.clockSpread();
    pauseNowAndThen(process);
    return process;
  }

  private void pauseNowAndThen(SimProcess process) {
    world.after(
        world.random.nextLong(5000 * MILLI),
        () -> {
          if (!healing) {
            process.pause();
            world.after(world.random.nextLong(1500 * MILLI), process::resume);
            pauseNowAndThen(process);
          }
        });
  }

  private static SandstoreClient client(SimProcess process, String seeds, Duration timeout) {
    return new SandstoreClient(process.host, config(seeds, timeout));
  }

  private static ClientConfig config(String seeds, Duration timeout) {
    return ClientConfig.of(seeds)
        .withTimeout(timeout)
        .withBlockBytes(CLIENT_BLOCK_BYTES)
        .withInlineBytes(4 << 10);
  }

  void fault(String what) {
    faults.merge(what, 1, Integer::sum);
    world.note(what.hashCode());
  }

  Violation violation(String what) {
    return new Violation(seed, what);
  }

  /** Says what somebody saw who cannot end the run: the next step does. */
  void seen(String what) {
    if (seen == null) {
      seen = violation(what);
    }
  }

  /** Runs faults under load for so many steps, heals, and checks. */
  public Summary run(long steps) {
    network.maxDelayNanos = scenario.delayNanos();
    network.loss = scenario.loss();
    network.duplication = scenario.duplication();
    network.lateness = scenario.lateness();
    network.observer = this::sent;
    for (String name : addresses.keySet()) {
      boolean older = scenario.rolls() && world.random.nextInt(4) > 0;
      Member member = new Member(this, name, older ? Rolls.OLDER : Rolls.NEWER);
      member.clocks.rate = 1 + (world.random.nextDouble() - 0.5) * scenario.clockSpread();
      members.put(name, member);
    }
    for (int i = 0; i < CLIENTS; i++) {
      SimProcess process = new SimProcess(world, clientName(i), network);
      SandstoreClient client = client(process, everywhere());
      List<SandstoreClient> readers =
          addresses.values().stream().map(address -> reader(process, address)).toList();
      Optional<SandstoreClient> holder =
          givesLeases() ? Optional.of(client(keeper("holder-" + i))) : Optional.empty();
      Workload workload =
          new Workload(
              this, process, client, readers, holder, i, new Random(world.random.nextLong()));
      workloads.add(workload);
      workload.begin();
    }
    loads.addAll(workloads);
    loads.addAll(guests.loads());
    guests.loads().forEach(Load::begin);
    OpenLoop openLoop = openLoop();
    openLoop.begin();
    new Mischief(this, openLoop, client(operator, everywhere(), transferTimeout())).begin();
    if (hasDisks && !checksComponents) {
      invariants.mayLoseDisks(DiskFaults.VICTIM);
      diskFaults = Optional.of(new DiskFaults(this, client(operator)));
      diskFaults.get().begin();
    }
    rolls.begin();
    watch();
    if (resizer.isPresent()) {
      resizer.get().begin();
      run(Resizer.RUN_TIME, this::failed);
    }
    run(Duration.ofMinutes(30), () -> world.steps() >= steps || failed());
    if (checksComponents) {
      long most = world.steps() + EXTENSION_MAX * steps;
      run(
          Duration.ofMinutes(30),
          () -> faults.containsKey(BLOCK_DAMAGE) || world.steps() >= most || failed());
    }
    faults.put(COMPACTED, compactedBlocks());
    heal();
    rolls.finish();
    resizer.ifPresent(this::awaitResized);
    run(CATCH_UP_LIMIT, () -> failed() || members().stream().noneMatch(Member::isStalled));
    long healedAt = world.nowNanos();
    if (!run(CATCH_UP_LIMIT, () -> failed() || settled())) {
      throw violation("CaughtUp: not within %s: %s".formatted(CATCH_UP_LIMIT, describe()));
    }
    Duration caughtUp = Duration.ofNanos(world.nowNanos() - healedAt);
    loads.forEach(Load::finish);
    boolean done = run(FINISH_LIMIT, () -> failed() || loads.stream().allMatch(Load::isDone));
    loads.forEach(Load::rethrow);
    if (!done) {
      throw violation(
          "the clients do not finish within %s after all faults ended".formatted(FINISH_LIMIT));
    }
    as(openLoop::verify);
    if (scenario.slowWriter()) {
      as(this::writeSlowly);
    }
    if (!run(
        RISE_LIMIT, () -> failed() || members.values().stream().allMatch(Simulation::hasRisen))) {
      throw violation("LevelRises: all members know the newest feature level, but: " + describe());
    }
    if (scenario.rolls()) {
      rollBackTooLate();
    }
    Duration clean = checkReplicas();
    diskFaults.ifPresent(this::checkDisks);
    checkLevels();
    checkMetadata();
    checkDeadBytes();
    if (scenario.losesAllLogs()) {
      loseAllLogs();
    }
    return new Summary(
        world.steps(),
        world.fingerprint(),
        workloads.stream().mapToInt(Workload::acknowledged).sum(),
        workloads.stream().mapToInt(Workload::unknown).sum(),
        caughtUp,
        clean,
        guests.locked(),
        guests.told(),
        faults);
  }

  private void checkDisks(DiskFaults disks) {
    if (!run(CLEAN_LIMIT, () -> failed() || (isTimeToLook() && disks.problem().isEmpty()))) {
      throw violation("Disks: " + disks.problem().orElse(""));
    }
  }

  private void awaitResized(Resizer admin) {
    if (!run(CLEAN_LIMIT, () -> failed() || (admin.isDone() && resizeInvariants.isResized()))) {
      throw violation(
          "Resized: not within %s: %s%s".formatted(CLEAN_LIMIT, resizeInvariants, describe()));
    }
  }

  private Duration transferTimeout() {
    return givesLeases() || seed % Guests.CACHING == 0 || seed % Guests.WRITING_BACK == 0
        ? TRANSFER_TIMEOUT_OF_LEASES
        : TRANSFER_TIMEOUT;
  }

  private void sent(SimNetwork.Sent sent) {
    memberInvariants.sent(sent);
    guests.observe(sent);
    boolean piece = sent.header().hasLogCall() && sent.from().name.startsWith("sandstore");
    if (piece && !healing && world.random.nextDouble() < scenario.streamBreaks()) {
      fault("broken stream of a snapshot");
      String from = sent.from().name;
      String to = sent.to().name;
      world.after(
          world.random.nextLong(2 * scenario.delayNanos()),
          () -> {
            network.cut(from, to);
            network.cut(to, from);
          });
      world.after(world.random.nextLong(4000 * MILLI), network::heal);
    }
  }

  private String everywhere() {
    return String.join(",", addresses.values());
  }

  private OpenLoop openLoop() {
    SimProcess process = new SimProcess(world, "open-loop", network);
    Map<String, SandstoreClient> clients = new LinkedHashMap<>();
    addresses.forEach(
        (name, address) ->
            clients.put(
                name,
                new SandstoreClient(
                    process.host, config(address, CLIENT_TIMEOUT).withSeedsOnly())));
    return new OpenLoop(this, process, clients, client(process, everywhere()));
  }

  /** Checks the invariants after every step, or every few with membership changes. */
  private boolean run(Duration limit, BooleanSupplier until) {
    return world.run(
        limit.toNanos(),
        () -> {
          if (seen != null) {
            throw seen;
          }
          if (resizer.isPresent() && world.steps() % Resizer.STEPS_PER_CHECK != 0) {
            return false;
          }
          looking = true;
          memberInvariants.check(members());
          List<Invariants.Replica> replicas =
              members.values().stream().flatMap(m -> m.replica().stream()).toList();
          invariants.check(replicas, workloads);
          guests.check(replicas);
          if (resizer.isPresent()) {
            resizeInvariants.check(replicas);
          }
          looking = false;
          return until.getAsBoolean();
        });
  }

  private boolean failed() {
    return loads.stream().anyMatch(Load::hasFailed);
  }

  // --- Faults ---

  /** Draws every time, so that a run does not depend on who asks. */
  boolean crashesAtAChange() {
    return !healing && scenario.crashRate() > 0 && world.random.nextDouble() < scenario.crashRate();
  }

  /** At the first question; elsewhere whoever reads as little as these clients never gets one. */
  boolean givesLeases() {
    return profile.givesLeases() && readsEverywhere();
  }

  /** Returns the memory limit of each state. In some runs the workload does not fit into it. */
  long stateBytesMax() {
    boolean tight = seed % Guests.COPYING == 0 || (!survivesRestart() && seed % 3 == 0);
    return tight && !healing ? STATE_BYTES_LEAST + seed % 8 * 1024 : Long.MAX_VALUE;
  }

  boolean readsEverywhere() {
    return profile.readsEverywhere();
  }

  boolean healing() {
    return healing;
  }

  void failReads(Member member, double chance) {
    readFailures.put(member, chance);
  }

  /** Nothing fails for those who only look. */
  BooleanSupplier failsToRead(Member member) {
    return () -> {
      double chance = readFailures.getOrDefault(member, 0.0);
      return !looking && chance > 0 && world.random.nextDouble() < chance;
    };
  }

  /** False of a profile in memory: each start is that of a new member. */
  boolean survivesRestart() {
    return profile.survivesRestart();
  }

  /**
   * True if a member may end, as far as the profile promises to survive it: what it has is there
   * when it comes back, or another one has it all.
   */
  boolean canBeSpared(Member member) {
    return survivesRestart()
        || members.values().stream()
            .filter(other -> other != member && other.process.alive())
            .anyMatch(this::hasAll);
  }

  /** In the newest view, by the record, with every block that its state refers to. */
  private boolean hasAll(Member member) {
    String newest = records.look("chain").fields().getOrDefault("members", "");
    return member
        .inspect()
        .filter(i -> (newest + " ").contains(Long.toHexString(i.memberId()) + ":"))
        .filter(i -> i.blocks().health().complete())
        .filter(
            i ->
                i.namespace().blocksAfter(0, Integer.MAX_VALUE).stream()
                    .allMatch(block -> i.blocks().has(block)))
        .isPresent();
  }

  void kill(Member member) {
    SimProcess process = member.process;
    process.kill();
    network.drop(process);
    restartLater(member);
  }

  void powerLoss(Member member) {
    kill(member);
    member.disk.loseUnforced();
    member.mounts.devices().forEach(SimDisk::loseUnforced);
  }

  /** True if all members are there and have everything. */
  boolean settled() {
    return members.values().stream()
        .allMatch(
            m ->
                m.process.alive()
                    && m.inspect().map(i -> i.ready() && i.underReplicated() == 0).orElse(false));
  }

  private void restartLater(Member member) {
    int generation = member.generation();
    long pause =
        healing
            ? 0
            : world.random.nextLong((world.random.nextInt(10) == 0 ? 30_000 : 4_000) * MILLI);
    world.after(
        pause,
        () -> {
          if (member.generation() == generation
              && members.containsKey(member.name)
              && !member.process.alive()) {
            member.boot();
          }
        });
  }

  private void heal() {
    healing = true;
    network.heal();
    network.loss = 0;
    network.duplication = 0;
    network.lateness = 0;
    readFailures.clear();
    diskFaults.ifPresent(DiskFaults::heal);
    for (Member member : members.values()) {
      member.crashNoMore();
      member.disk.forceFailure = 0;
      member.disk.capacityBytes = ROOMY;
      member.disk.capacityFiles = ROOMY;
      member.clocks.wallMillis = 0;
      member.process.slownessNanos = 0;
      member.process.stateBytesMax = stateBytesMax();
      member.process.resume();
    }
  }

  /** Restarts what halted itself, as an operator or Kubernetes would. */
  private void watch() {
    for (Member member : members.values()) {
      boolean halted = !member.process.haltedBy().isEmpty();
      if (!member.process.alive() && (halted || healing)) {
        network.drop(member.process);
        if (rolls.isTooOld(member)) {
          rolls.bringBack(member);
        }
        member.boot();
      }
    }
    world.after(1000 * MILLI, this::watch);
  }

  // --- Checks ---

  /** Runs something on the operator's machine, to its end. */
  private void as(IoTask task) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    operator
        .host
        .threads()
        .start(
            "task",
            () -> {
              try {
                task.run();
                done.complete(true);
              } catch (IOException | RuntimeException | Error e) {
                done.completeExceptionally(e);
              }
            });
    if (!run(Duration.ofMinutes(5), done::isDone)) {
      throw violation("a calm cluster does not answer");
    }
    if (done.state() == Future.State.FAILED) {
      throw done.exceptionNow() instanceof Violation violation
          ? violation
          : violation("a calm cluster refuses: " + done.exceptionNow());
    }
  }

  /** In the end all replicas have applied the same, and have the referenced blocks and no other. */
  private Duration checkReplicas() {
    long since = world.nowNanos();
    if (!run(CLEAN_LIMIT, () -> isTimeToLook() && settled() && appliedSame() && clean())) {
      throw violation(
          "Clean: not equal, whole and clean within %s: %s".formatted(CLEAN_LIMIT, describe()));
    }
    Duration clean = Duration.ofNanos(world.nowNanos() - since);
    // What is being written at the moment has its time to end.
    if (!run(
        CLEAN_LIMIT, () -> failed() || members.values().stream().noneMatch(this::hasLeftovers))) {
      members.values().stream()
          .filter(this::hasLeftovers)
          .forEach(
              member -> {
                throw violation("Leftovers: on %s: %s".formatted(member.name, files(member)));
              });
    }
    return clean;
  }

  /** Runs the metadata checks of fsck on every replica. */
  private void checkMetadata() {
    for (Member member : members.values()) {
      var findings = member.inspect().map(i -> i.namespace().scans().checkAll()).orElse(List.of());
      if (!findings.isEmpty()) {
        throw violation("Consistent: on %s: %s".formatted(member.name, findings));
      }
    }
  }

  private void checkDeadBytes() {
    if (!run(
        CLEAN_LIMIT,
        () ->
            failed() || (isTimeToLook() && deadBytes().stream().allMatch(DeadBytes::isBounded)))) {
      throw violation("DeadBytes: not freed within %s: %s".formatted(CLEAN_LIMIT, deadBytes()));
    }
  }

  private List<DeadBytes> deadBytes() {
    return members.values().stream()
        .flatMap(member -> member.inspect().stream())
        .map(inspection -> DeadBytes.of(inspection.namespace()))
        .toList();
  }

  /** Returns the number of blocks that the members have compacted. */
  private int compactedBlocks() {
    return (int) members.values().stream().mapToLong(Member::compactedBlocks).sum();
  }

  private static boolean hasRisen(Member member) {
    FeatureLevel newest = member.build.known();
    return member.inspect().map(i -> i.namespace().level().includes(newest)).orElse(false);
  }

  /**
   * There is no way back over a level: the older build ends itself, and the newer is brought back.
   */
  private void rollBackTooLate() {
    Member member = members().getFirst();
    rolls.back(member);
    if (!run(
        RISE_LIMIT,
        () ->
            failed()
                || member.build == Rolls.NEWER
                || probe.now(() -> isNotTakenIn(member)).orElse(false))) {
      throw violation("OlderBuildEnds: the level has risen, and yet it goes on: " + describe());
    }
    if (member.build != Rolls.NEWER) {
      rolls.bringBack(member);
      kill(member);
    }
  }

  /** One that lost its log has nothing to end for: the others do not take it in. */
  private static boolean isNotTakenIn(Member member) {
    // A status has no codes, so the expected reason comes from the method that words it.
    String tooOld =
        FeatureLevel.tooOld(
            member.name, member.build.known().number(), Rolls.NEWER.known().number());
    try {
      Optional<Node> node = member.node();
      return node.isPresent()
          && node.get().status().ofThis().getNotReadyList().stream()
              .anyMatch(reason -> reason.contains(tooOld));
    } catch (IOException e) {
      return false;
    }
  }

  /** The highest feature level that a member was seen at. */
  FeatureLevel level() {
    return memberInvariants.level();
  }

  /**
   * True if a member's cluster is at a level that a build of no more than this one cannot serve.
   */
  boolean isAbove(Member member, FeatureLevel known) {
    return memberInvariants.isAbove(member, known);
  }

  /** True if a member rightly refuses to be run as an older build. */
  boolean isTooOld(Member member) {
    return rolls.isTooOld(member);
  }

  /** Who has ended is forgotten, and what only it had open is removed. */
  private void checkLevels() {
    if (!run(
        LEVEL_LIMIT, () -> failed() || members.values().stream().allMatch(Simulation::isLevel))) {
      throw violation("Levels: all clients have ended, but: " + describe());
    }
  }

  private static boolean isLevel(Member member) {
    return member
        .inspect()
        .map(
            i ->
                i.namespace().sessionCount() == 0
                    && !i.namespace().anyOrphanUnusedSince(Long.MAX_VALUE))
        .orElse(false);
  }

  /** What is on a disk is bounded by what the node has, however often it crashed. */
  private boolean hasLeftovers(Member member) {
    List<String> log = member.disk.list("raft");
    long snapshots = log.stream().filter(name -> name.startsWith("snapshot-")).count();
    // One more than counts, until the next one is published.
    return snapshots > 2
        || log.size() > FILES_OF_A_LOG_MAX
        || files(member).stream().anyMatch(name -> name.endsWith(".tmp"));
  }

  private List<String> files(Member member) {
    return Stream.of("", "raft", "blocks")
        .filter(directory -> !hasMedium || !directory.equals("blocks"))
        .flatMap(directory -> member.disk.list(directory).stream())
        .toList();
  }

  /** Now and then: to read all blocks after every step would take longer than the run itself. */
  private boolean isTimeToLook() {
    boolean due = world.nowNanos() - lookedAt > 50 * MILLI;
    lookedAt = due ? world.nowNanos() : lookedAt;
    return due;
  }

  private boolean appliedSame() {
    return members.values().stream()
            .map(m -> m.inspect().orElseThrow().appliedIndex())
            .distinct()
            .count()
        == 1;
  }

  /** The audit of a medium that waits takes many steps, and is read at a later call. */
  private boolean clean() {
    if (audit == null) {
      List<Inspection> all = members.values().stream().map(m -> m.inspect().orElseThrow()).toList();
      audit = probe.start(() -> all.stream().allMatch(Inspection::blocksAreAsReferenced));
    }
    Optional<Boolean> result = Probe.resultOf(audit);
    if (result.isPresent()) {
      audit = null;
    }
    return result.orElse(false);
  }

  /**
   * Blocks that were sent long ago, but named to nobody yet, are the writer's as long as it lives.
   */
  private void writeSlowly() throws IOException {
    SandstoreClient client = client(operator, everywhere());
    try {
      writeSlowly(client);
    } finally {
      client.close();
    }
  }

  private void writeSlowly(SandstoreClient client) throws IOException {
    byte[] block = new byte[CLIENT_BLOCK_BYTES];
    world.random.nextBytes(block);
    ByteBuffer found = ByteBuffer.allocate(2 * block.length);
    String path = "/slow";
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(block));
      operator.park(2 * BLOCK_GRACE.toNanos());
      file.write(ByteBuffer.wrap(block));
    } catch (PosixException e) {
      throw violation("SlowWriter: what was written is refused after a while: " + e.getMessage());
    }
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      while (found.hasRemaining() && file.read(found) > 0) {
        // Until all is there.
      }
    }
    for (int i = 0; i < found.capacity(); i++) {
      if (i >= found.position() || found.get(i) != block[i % block.length]) {
        throw violation("SlowWriter: byte %d of what was written is lost".formatted(i));
      }
    }
  }

  /**
   * Nothing survives that; but nobody may take what is left for a new cluster and the blocks for
   * garbage ({@code OneCluster}).
   */
  private void loseAllLogs() {
    fault("loss of all logs");
    members.values().forEach(member -> member.disk.ruin("raft/"));
    members.values().forEach(this::kill);
    long blocks = blocks(); // what the kill itself took was not forced
    boolean serves = run(Duration.ofSeconds(40), this::settled);
    if (serves || (!hasMedium && blocks() != blocks)) {
      throw violation(
          "OneCluster: all logs were lost, and yet it goes on with %d of %d blocks: %s"
              .formatted(blocks(), blocks, describe()));
    }
  }

  private long blocks() {
    return members.values().stream().mapToLong(member -> member.disk.files("blocks/")).sum();
  }

  private String describe() {
    StringBuilder text = new StringBuilder();
    for (Member member : members.values()) {
      text.append('\n').append(member.name).append(": ");
      text.append(
          probe
              .now(() -> member.inspect().map(Object::toString).orElse("not in the cluster"))
              .orElse("waits for its medium"));
      text.append(' ').append(member.process.haltedBy());
    }
    return text.toString();
  }
}
