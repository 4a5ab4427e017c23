package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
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

  private static final Duration LIMIT = Duration.ofSeconds(10);

  private final Clock clock;
  private final Cluster cluster;
  private final Catalog catalog;
  private final Supplier<FeatureLevel> current;
  private final Build build;
  private final UpgradeOutlook outlook;

  /** What all were first heard to know, and when; 0: no more than the cluster's level. */
  private int agreed;

  private long agreedAtNanos;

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
    LevelSurvey survey = survey();
    if (!survey.absent().isEmpty()) {
      outlook.blockedBy(survey.obstacles(survey.newest()));
      return;
    }
    if (survey.common() <= level.number()) {
      agreed = 0;
      outlook.blockedBy(survey.obstacles(survey.newest()));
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
      Outcome outcome = raise(survey, agreed, clock.deadline(LIMIT));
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
    LevelSurvey survey = survey();
    int level = current.get().number();
    if (level >= survey.newest()) {
      return level;
    }
    String obstacles = survey.obstacles(survey.newest());
    if (!obstacles.isEmpty()) {
      throw new PosixException(
          survey.absent().isEmpty() && survey.common() != LevelSurvey.REJOINING
              ? Errno.EOPNOTSUPP
              : Errno.EAGAIN,
          "cannot raise the feature level from %d to %d while %s"
              .formatted(level, survey.newest(), obstacles));
    }
    Outcome outcome = Responses.check(raise(survey, survey.newest(), deadline));
    return Math.toIntExact(outcome.getValue());
  }

  private LevelSurvey survey() throws InterruptedException {
    List<Member> members = catalog.configuration().getMembersList();
    return LevelSurvey.take(clock, cluster, members, build.known());
  }

  private Outcome raise(LevelSurvey survey, int to, Deadline deadline)
      throws IOException, InterruptedException {
    Outcome outcome = cluster.mutate(survey.raiseTo(to), deadline);
    if (!outcome.hasFault()) {
      log.info("the cluster is now at feature level {}: older releases can no longer join", to);
    }
    return outcome;
  }
}
