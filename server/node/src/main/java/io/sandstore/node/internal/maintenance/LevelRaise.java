package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaiseLevel;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the cluster's feature level, on the one member that coordinates: once every member has
 * known a higher one for the grace of the {@link Build}. A member that is away says nothing, so
 * that the level stays; one that says less begins the grace anew, as does another coordinator.
 */
public final class LevelRaise {

  private static final Logger log = LoggerFactory.getLogger(LevelRaise.class);
  private static final Duration ASK_LIMIT = Duration.ofSeconds(1);
  private static final Duration LIMIT = Duration.ofSeconds(10);

  /** In place of the level of a member that has lost its data. Lower than every level. */
  private static final int REJOINING = -1;

  private final Clock clock;
  private final Cluster cluster;
  private final Catalog catalog;
  private final Supplier<FeatureLevel> current;
  private final Build build;
  private final UpgradeOutlook outlook;

  /** What all were first heard to know, and when; 0: no more than the cluster's level. */
  private int agreed;

  private long agreedAtNanos;

  /**
   * What the members support.
   *
   * @param common the highest level that all responding members support
   * @param newest the highest level that any of them supports
   * @param absent names of the members that did not respond
   * @param obstacles one clause for each member that is absent or supports less than the newest
   */
  private record Survey(int common, int newest, List<String> absent, List<String> obstacles) {
    String describe() {
      return String.join(" and ", obstacles);
    }
  }

  public LevelRaise(
      Clock clock,
      Cluster cluster,
      Catalog catalog,
      Supplier<FeatureLevel> current,
      Build build,
      UpgradeOutlook outlook) {
    this.clock = clock;
    this.cluster = cluster;
    this.catalog = catalog;
    this.current = current;
    this.build = build;
    this.outlook = outlook;
  }

  /** Another member may coordinate: what was heard is old when this one does again. */
  void forget() {
    agreed = 0;
    outlook.forget();
  }

  /** Returns when the level will rise or why it cannot, or "" if this node does not know. */
  public String forecast() {
    return current.get().includes(build.known()) ? "" : outlook.forecast().orElse("");
  }

  /** Asks all members, and raises the level if it is time. Called again and again. */
  void step() throws IOException, InterruptedException {
    FeatureLevel level = current.get();
    if (level.includes(build.known())) {
      return;
    }
    List<Member> members = catalog.configuration().getMembersList();
    Survey survey = survey(members);
    if (!survey.absent().isEmpty()) {
      outlook.blockedBy(survey.describe());
      return;
    }
    if (survey.common() <= level.number()) {
      agreed = 0;
      outlook.blockedBy(survey.describe());
      return;
    }
    if (survey.common() != agreed) {
      agreed = survey.common();
      agreedAtNanos = clock.nanos();
      log.info(
          "all members support feature level {}; the cluster is at {} and will raise it"
              + " in {} s, after which rollback to the previous release is no longer possible",
          agreed,
          level.number(),
          build.grace().toSeconds());
    }
    outlook.risesAt(agreed, agreedAtNanos + build.grace().toNanos());
    if (clock.nanos() - agreedAtNanos >= build.grace().toNanos()) {
      Outcome outcome = raise(members, agreed, clock.deadline(LIMIT));
      // EAGAIN: the members have changed, and the next step asks the new ones.
      if (outcome.hasFault() && outcome.getFault().getErrno() != Errno.EAGAIN) {
        throw PosixException.of(outcome.getFault());
      }
    }
  }

  /**
   * Raises the level to the newest without the grace period. Works on any member. Thread-safe.
   *
   * @return the cluster's level afterwards
   * @throws PosixException EAGAIN if a member does not respond, EOPNOTSUPP if one runs an older
   *     release
   */
  public int raiseNow(Deadline deadline) throws IOException, InterruptedException {
    List<Member> members = catalog.configuration().getMembersList();
    Survey survey = survey(members);
    int level = current.get().number();
    if (level >= survey.newest()) {
      return level;
    }
    if (!survey.obstacles().isEmpty()) {
      throw new PosixException(
          survey.absent().isEmpty() && survey.common() != REJOINING
              ? Errno.EOPNOTSUPP
              : Errno.EAGAIN,
          "cannot raise the feature level from %d to %d while %s"
              .formatted(level, survey.newest(), survey.describe()));
    }
    Outcome outcome = Responses.check(raise(members, survey.newest(), deadline));
    return Math.toIntExact(outcome.getValue());
  }

  private Survey survey(List<Member> members) throws InterruptedException {
    Map<String, Integer> levels = new TreeMap<>(Map.of(cluster.self(), build.known().number()));
    List<String> absent = new ArrayList<>();
    for (Member member : members) {
      if (!member.getName().equals(cluster.self())) {
        knownBy(member)
            .ifPresentOrElse(
                level -> levels.put(member.getName(), level), () -> absent.add(member.getName()));
      }
    }
    int common = Collections.min(levels.values());
    int newest = Collections.max(levels.values());
    List<String> obstacles = new ArrayList<>();
    absent.forEach(name -> obstacles.add(name + " does not respond"));
    levels.forEach(
        (name, level) -> {
          if (level == REJOINING) {
            obstacles.add(name + " is still rejoining the cluster");
          } else if (level < newest) {
            obstacles.add("%s runs an older release (up to level %d)".formatted(name, level));
          }
        });
    return new Survey(common, newest, absent, obstacles);
  }

  /** Returns the highest level that a member supports, or empty if it does not respond. */
  private OptionalInt knownBy(Member member) throws InterruptedException {
    Header.Builder ask = Header.newBuilder().setStatusRequest(StatusRequest.getDefaultInstance());
    try (Frame answer = cluster.peer(member.getName()).call(ask, clock.deadline(ASK_LIMIT))) {
      NodeStatus status = answer.header().getNodeStatus();
      // Under another identity it is not this member yet, and asks to be let in.
      boolean same = status.getMemberId() == member.getId();
      return OptionalInt.of(same ? status.getKnownLevel() : REJOINING);
    } catch (IOException e) {
      log.debug("cannot query the feature level of {}: {}", member.getName(), e.toString());
      return OptionalInt.empty();
    }
  }

  private Outcome raise(List<Member> members, int to, Deadline deadline)
      throws IOException, InterruptedException {
    RaiseLevel.Builder raise = RaiseLevel.newBuilder().setLevel(to);
    members.forEach(member -> raise.addMembers(member.getId()));
    Outcome outcome = cluster.mutate(Command.newBuilder().setRaiseLevel(raise).build(), deadline);
    if (!outcome.hasFault()) {
      log.info("the cluster is now at feature level {}: older releases can no longer join", to);
    }
    return outcome;
  }
}
