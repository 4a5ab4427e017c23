package io.sandstore.node.internal.membership;

import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.Digests;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.node.Discovery;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Succession;
import io.sandstore.replication.Views;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Adopt;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Join;
import io.sandstore.wire.Member;
import io.sandstore.wire.Probe;
import io.sandstore.wire.ProbeReply;
import java.io.IOException;
import java.io.SyncFailedException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How a node without a cluster gets one.
 *
 * <p>Blank nodes found a cluster together: when the one with the first name has heard from every
 * node on the list that it is blank too, it names the cluster and its founders. If any node knows a
 * cluster already, a blank one joins it, as a founder if it is one and otherwise in the place of
 * its name's former member, whose promises it does not know.
 *
 * <p>A disk that ever belonged to a cluster founds none and joins no other, also when its log is
 * lost: its blocks, and those of the others, would pass for the new cluster's. What is left then
 * waits for an operator.
 */
public final class Founding {

  private static final Logger log = LoggerFactory.getLogger(Founding.class);
  private static final Duration PROBE_LIMIT = Duration.ofSeconds(2);
  private static final Duration JOIN_LIMIT = Duration.ofSeconds(5);
  private static final Duration PAUSE = Duration.ofMillis(100);
  private static final Duration SAY_EVERY = Duration.ofSeconds(5);

  private final Host host;
  private final Clock clock;
  private final Disk disk;
  private final Discovery discovery;
  private final Views views;
  private final Peers peers;
  private final Profile profile;
  private final FeatureLevel known;
  private final FeatureLevel floor;
  private volatile Member description;

  /** Held while the identity changes, on the disk first. */
  private final ReentrantLock changing = new ReentrantLock();

  private volatile Identity identity;
  private final LogLimit notTakenIn;
  private final LogLimit wrongNames;
  private volatile String waiting = "starting";

  /** Why a node that belongs to a cluster does not take part yet; empty: no older node responds. */
  private volatile Optional<String> olderNodes = Optional.empty();

  /** What is to be added to it while not all nodes answer. */
  private String lastWord = "";

  /** The id that this process would found a cluster under: one, however often it tries. */
  private final String attempt;

  /** An operator said that nobody else has anything any more. */
  private volatile boolean anew;

  /** Why another node will not talk to this one, as of the last probes; empty: none says so. */
  private String refused = "";

  public Founding(
      Host host,
      Disk disk,
      Discovery discovery,
      Views views,
      Peers peers,
      Profile profile,
      Identity identity,
      Build build,
      Member description) {
    this.description = description;
    this.host = host;
    this.clock = host.clock();
    this.disk = disk;
    this.discovery = discovery;
    this.views = views;
    this.peers = peers;
    this.profile = profile;
    this.identity = identity;
    this.known = build.known();
    this.floor = build.floor();
    byte[] random = new byte[8];
    host.random().nextBytes(random);
    this.attempt = HexFormat.of().formatHex(random);
    this.notTakenIn = new LogLimit(SAY_EVERY, clock::nanos);
    this.wrongNames = new LogLimit(SAY_EVERY, clock::nanos);
  }

  /** Returns a random number that changes when this node restarts or loses its log. */
  public long incarnation() {
    return ByteBuffer.wrap(Digests.sha256(attempt + " " + identity.getMemberId())).getLong();
  }

  /** Returns this node's address, zone, host and weight. */
  public Member description() {
    return description;
  }

  /** Changes the weight, which the membership loop then publishes. */
  public void reweigh(long weight) {
    description = description.toBuilder().setWeight(weight).build();
  }

  /** Changes what the identity records of this node's disks, durably. */
  public void recordDisks(UnaryOperator<Identity.Builder> change) throws IOException {
    changing.lock();
    try {
      Identity next = change.apply(identity.toBuilder()).build();
      if (!next.equals(identity)) {
        save(next);
      }
    } finally {
      changing.unlock();
    }
  }

  Join.Builder joinRequest() {
    Identity self = identity;
    return Join.newBuilder()
        .setName(self.getName())
        .setMemberId(self.getMemberId())
        .setKnownLevel(known.number())
        .setDescription(description);
  }

  public Identity identity() {
    return identity;
  }

  /** Returns what a node waits for until its log starts. */
  public String waiting() {
    return belongs() ? olderNodes.orElse("reading the log") : waiting;
  }

  public boolean belongs() {
    return !identity.getClusterId().isEmpty();
  }

  /**
   * The feature level at which this cluster's log begins.
   *
   * @throws IOException if this build is too old for it
   */
  public FeatureLevel level() throws IOException {
    return level(identity.getFounders());
  }

  private FeatureLevel level(Configuration founders) throws PosixException {
    return FeatureLevel.numbered(founders.getLevel())
        .filter(known::includes)
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.MISMATCH,
                    FeatureLevel.tooOld(identity.getName(), known.number(), founders.getLevel())));
  }

  // --- Asked by others ---

  public ProbeReply probe() {
    Identity now = identity;
    return ProbeReply.newBuilder()
        .setName(now.getName())
        .setMemberId(now.getMemberId())
        .setClusterId(now.getClusterId())
        .setFounders(now.getFounders())
        .setFormerCluster(now.getFormerCluster())
        .setProfile(now.getProfile())
        .setTargetProfile(now.getTargetProfile())
        .setDescription(description)
        .setKnownLevel(known.number())
        .build();
  }

  /** Becomes a founder; the identity is durable when this returns. */
  public void adopt(Adopt adopt) throws IOException {
    changing.lock();
    try {
      if (belongs()) {
        if (identity.getClusterId().equals(adopt.getClusterId())) {
          return;
        }
        throw new PosixException(Errno.MISMATCH, "this node belongs to another cluster");
      }
      if (!identity.getFormerCluster().isEmpty()) {
        throw new PosixException(Errno.MISMATCH, belonged(identity.getFormerCluster()));
      }
      if (Configurations.byId(adopt.getFounders(), identity.getMemberId()).isEmpty()) {
        throw new PosixException(
            Errno.MISMATCH, "this node is not one of the nodes that bootstrap the cluster");
      }
      level(adopt.getFounders());
      become(adopt.getClusterId(), adopt.getFounders());
    } finally {
      changing.unlock();
    }
  }

  /**
   * Gives up the nodes that do not answer, and what they may know: this one founds the next cluster
   * with those that do.
   */
  public void beginAnew() throws PosixException {
    if (belongs()) {
      throw new PosixException(
          Errno.EEXIST,
          "%s is already in cluster %s: there is nothing to bootstrap"
              .formatted(identity.getName(), identity.getClusterId()));
    }
    if (!endsWithItsProcesses()) {
      throw new PosixException(
          Errno.EOPNOTSUPP,
          ("profile %s stores its state on disk: run 'sandstore"
                  + " recover DIR...' to inspect the disks")
              .formatted(profile.name()));
    }
    anew = true;
    log.warn("an operator abandoned the unresponsive nodes and any data they hold");
  }

  /** What a cluster knew is nowhere when all its processes are gone, and the views say whose. */
  private boolean endsWithItsProcesses() {
    return profile.needsViews() && !profile.survivesRestart();
  }

  /** Forgets the cluster: the log that belonged to this identity is lost. */
  public void startOver() throws IOException {
    changing.lock();
    try {
      String former = belongs() ? identity.getClusterId() : identity.getFormerCluster();
      identity = IdentityFile.renew(disk, identity, former, identity.getRelease(), host.random());
    } finally {
      changing.unlock();
    }
  }

  private void become(String clusterId, Configuration founders) throws IOException {
    changing.lock();
    try {
      save(identity.toBuilder().setClusterId(clusterId).setFounders(founders).build());
      log.info("{} belongs to cluster {}", identity.getName(), clusterId);
    } finally {
      changing.unlock();
    }
  }

  /** Allows this node's next start to convert its data to a profile. */
  void allowConversion(String target) throws IOException {
    changing.lock();
    try {
      save(identity.toBuilder().setTargetProfile(target).build());
      log.info("{} is prepared to restart with profile {}", identity.getName(), target);
    } finally {
      changing.unlock();
    }
  }

  /** Takes over the founding and target profiles of a cluster that has changed its profile. */
  private void learnProfiles(ProbeReply settled) throws IOException {
    String target = settled.getTargetProfile();
    changing.lock();
    try {
      if (!target.isEmpty() && identity.getTargetProfile().isEmpty()) {
        save(
            identity.toBuilder()
                .setProfile(settled.getProfile())
                .setTargetProfile(target)
                .setConverted(target.equals(profile.id()))
                .build());
      }
    } finally {
      changing.unlock();
    }
  }

  /** The log is on the disk: a start that does not find it has lost it. */
  public void logBegun() throws IOException {
    changing.lock();
    try {
      if (!identity.getLogBegun()) {
        save(identity.toBuilder().setLogBegun(true).build());
      }
    } catch (NoRoomException e) {
      log.info(
          "cannot record that the log was initialized; the next start will retry: {}",
          e.getMessage());
    } finally {
      changing.unlock();
    }
  }

  private void save(Identity next) throws IOException {
    try {
      IdentityFile.save(disk, next);
    } catch (SyncFailedException e) {
      // A second fsync could succeed without making the file durable.
      host.halt().halt(String.valueOf(e.getMessage()), e);
      throw e;
    }
    identity = next;
  }

  private static String belonged(String cluster) {
    return "its disk belonged to cluster " + cluster + " and lost its log";
  }

  // --- Asking others ---

  /** Returns once no responding node runs a release from below the floor. */
  public void awaitUpgradedPeers() throws InterruptedException {
    LogLimit waitLog = new LogLimit(SAY_EVERY, clock::nanos);
    while (true) {
      olderNodes = describeOlder(probeAll());
      if (olderNodes.isEmpty()) {
        return;
      }
      waitLog.say(_ -> log.warn("waiting: {}", waiting()));
      clock.sleep(PAUSE);
    }
  }

  private Optional<String> describeOlder(List<ProbeReply> replies) {
    String older =
        replies.stream()
            .filter(reply -> reply.getKnownLevel() < floor.number())
            .map(reply -> "%s (up to level %d)".formatted(reply.getName(), reply.getKnownLevel()))
            .collect(Collectors.joining(", "));
    return older.isEmpty()
        ? Optional.empty()
        : Optional.of(
            ("this release runs only with nodes that know feature level %d, but an older release"
                    + " runs on %s: stop all older nodes, then start them with this release")
                .formatted(floor.number(), older));
  }

  /** Returns once this node belongs to a cluster. */
  public void await() throws IOException, InterruptedException {
    long sayAt = clock.nanos();
    while (!belongs()) {
      List<ProbeReply> replies = probeAll();
      Set<String> listed = discovery.addresses().keySet();
      boolean founder = listed.contains(identity.getName());
      int others = discovery.expected() - (founder ? 1 : 0);
      boolean removed = replies.stream().anyMatch(ProbeReply::getRemoved);
      ProbeReply settled =
          replies.stream().filter(r -> !r.getClusterId().isEmpty()).findFirst().orElse(null);
      // An older node outside a running cluster is never admitted, so it does no harm.
      Optional<String> older =
          describeOlder(
              replies.stream()
                  .filter(r -> settled == null || !r.getClusterId().isEmpty())
                  .toList());
      replies.removeIf(reply -> !listed.contains(reply.getName()));
      // With etcd, more nodes than the founders may have registered.
      boolean all = profile.isResizable() ? replies.size() >= others : replies.size() == others;
      String answers =
          "%d of %d other nodes responded%s".formatted(replies.size(), others, refused);
      waiting = answers;
      if (removed) {
        startOver();
      } else if (older.isPresent()) {
        waiting = older.get();
      } else if (settled != null) {
        join(settled);
      } else if (!founder) {
        waiting = answers + "; this node only joins a cluster, and none of them has one";
      } else if (anew || (all && mayFound(replies) && isFirst())) {
        found(replies.subList(0, anew ? replies.size() : others));
      } else if (!all && endsWithItsProcesses()) {
        waiting = answers + lastWord;
      }
      if (belongs()) {
        return;
      }
      if (clock.nanos() >= sayAt) {
        lastWord = all || !endsWithItsProcesses() ? "" : whoMayKnowMore();
        log.info("waiting: {}{}", waiting, waiting.endsWith(lastWord) ? "" : lastWord);
        sayAt = clock.nanos() + SAY_EVERY.toNanos();
      }
      clock.sleep(PAUSE);
    }
  }

  /** False, with the reason told, if a node's disk belonged to a cluster. */
  private boolean mayFound(List<ProbeReply> replies) {
    List<ProbeReply> all = new ArrayList<>(replies);
    all.add(probe());
    Optional<ProbeReply> lost =
        all.stream().filter(reply -> !reply.getFormerCluster().isEmpty()).findFirst();
    lost.ifPresent(
        reply ->
            waiting =
                "not bootstrapping, which would create a different cluster: on %s, %s."
                        .formatted(reply.getName(), belonged(reply.getFormerCluster()))
                    + " Run 'sandstore recover' to inspect the disks");
    return lost.isEmpty();
  }

  /** For an operator, while those that may have what a former cluster knew do not answer. */
  private String whoMayKnowMore() {
    try {
      return founded("")
          .before(views)
          .map(
              cluster ->
                  "; the rest may hold data of cluster %s. If they and their data are lost,"
                          .formatted(cluster)
                      + " run 'sandstore recover --anew'")
          .orElse("");
    } catch (IOException e) {
      return "; " + e.getMessage();
    }
  }

  private boolean isFirst() {
    return new TreeSet<>(discovery.addresses().keySet()).first().equals(identity().getName());
  }

  private List<ProbeReply> probeAll() throws InterruptedException {
    List<ProbeReply> replies = new ArrayList<>();
    refused = "";
    Probe probe =
        Probe.newBuilder()
            .setName(identity().getName())
            .setMemberId(identity().getMemberId())
            .build();
    for (String name : peers.addresses().keySet()) {
      if (name.equals(identity().getName())) {
        continue;
      }
      try (var answer =
          peers.get(name).call(Header.newBuilder().setProbe(probe), clock.deadline(PROBE_LIMIT))) {
        ProbeReply reply = answer.header().getProbeReply();
        if (reply.getName().equals(name)) {
          replies.add(reply);
        } else {
          wrongNames.say(
              more ->
                  log.warn(
                      "the node at the address of {} reports the name {}{}",
                      name,
                      reply.getName(),
                      more));
        }
      } catch (IOException e) {
        if (e instanceof PosixException refusal) {
          refused = "; " + refusal.getMessage();
        }
        log.debug("{} is unresponsive: {}", name, e.toString());
      }
    }
    return replies;
  }

  private void found(List<ProbeReply> replies) throws IOException, InterruptedException {
    List<Member> members = new ArrayList<>();
    members.add(member(identity().getName(), identity().getMemberId()));
    replies.forEach(r -> members.add(member(r.getName(), r.getMemberId())));
    int level =
        replies.stream().mapToInt(ProbeReply::getKnownLevel).reduce(known.number(), Math::min);
    Configuration founders =
        Configurations.founders(members).toBuilder().setLevel(Math.max(0, level)).build();
    if (profile.isResizable()) {
      founders = VoterRules.bootstrap(described(founders, replies));
    }
    String clusterId;
    try {
      clusterId = claim(attempt, founders);
    } catch (IOException e) {
      waiting = "cannot bootstrap the cluster: " + e.getMessage();
      return;
    }
    log.info("bootstrapping cluster {} with {} nodes", clusterId, members.size());
    become(clusterId, founders);
    Adopt adopt = Adopt.newBuilder().setClusterId(clusterId).setFounders(founders).build();
    for (ProbeReply reply : replies) {
      try {
        peers.call(
            reply.getName(), Header.newBuilder().setAdopt(adopt), clock.deadline(PROBE_LIMIT));
      } catch (IOException e) {
        // It finds the cluster by itself when it probes us.
        log.info("cannot notify {} of the new cluster: {}", reply.getName(), e.getMessage());
      }
    }
  }

  private Configuration described(Configuration founders, List<ProbeReply> replies) {
    Configuration.Builder next = founders.toBuilder();
    for (int i = 0; i < founders.getMembersCount(); i++) {
      next.setMembers(
          i,
          JoinRules.described(
              founders.getMembers(i), i == 0 ? description : replies.get(i - 1).getDescription()));
    }
    return next.build();
  }

  /** The id to found a cluster under; without anything to agree by, any will do. */
  private String claim(String clusterId, Configuration founders)
      throws IOException, InterruptedException {
    if (views.lacks().isPresent()) {
      return clusterId;
    }
    ClusterRecord founded = founded(clusterId);
    if (!endsWithItsProcesses()) {
      return founded.claim(views);
    }
    Optional<String> before = founded.before(views).filter(id -> !id.equals(clusterId));
    Succession begun = profile.begin(views, clusterId, founders, this::ended);
    if (begun.generation() == 0) {
      throw new PosixException(
          Errno.MISMATCH,
          ("%s may still hold data of the previous cluster. If they and"
                  + " their data are lost, run 'sandstore recover --anew'")
              .formatted(String.join(", ", begun.left())));
    }
    founded.follow(views);
    if (before.isPresent()) {
      log.warn(
          "starting generation {} as empty cluster {}: all processes of cluster"
              + " {} exited and its data is lost; its clients get ESTALE",
          begun.generation(),
          clusterId,
          before.get());
    }
    return clusterId;
  }

  private ClusterRecord founded(String clusterId) {
    String founder = Long.toHexString(identity.getMemberId());
    return new ClusterRecord(clusterId, founder, identity.getProfile(), discovery.expected());
  }

  /** Who says now that it knows of no cluster is another process than any that did. */
  private Predicate<String> ended() throws InterruptedException {
    if (anew) {
      return name -> true;
    }
    Set<String> blank = new TreeSet<>(Set.of(identity.getName()));
    probeAll().stream()
        .filter(reply -> reply.getClusterId().isEmpty())
        .forEach(reply -> blank.add(reply.getName()));
    return blank::contains;
  }

  private static Member member(String name, long id) {
    return Member.newBuilder().setName(name).setId(id).build();
  }

  private void join(ProbeReply settled) throws IOException, InterruptedException {
    Identity self = identity();
    String former = self.getFormerCluster();
    if (!former.isEmpty() && !former.equals(settled.getClusterId())) {
      waiting =
          "%s, and %s belongs to %s: empty its data directory to let it join"
              .formatted(belonged(former), settled.getName(), settled.getClusterId());
      return;
    }
    try {
      level(settled.getFounders());
    } catch (PosixException e) {
      waiting = String.valueOf(e.getMessage());
      return;
    }
    if (Configurations.byId(settled.getFounders(), self.getMemberId()).isEmpty()) {
      Join join = joinRequest().build();
      try {
        peers.call(
            settled.getName(), Header.newBuilder().setJoin(join), clock.deadline(JOIN_LIMIT));
      } catch (IOException e) {
        waiting = "not admitted yet: " + e.getMessage();
        notTakenIn.say(more -> log.info("{}{}", waiting, more));
        return;
      }
    }
    learnProfiles(settled);
    become(settled.getClusterId(), settled.getFounders());
  }
}
