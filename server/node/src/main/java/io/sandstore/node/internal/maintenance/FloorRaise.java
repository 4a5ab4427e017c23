package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.Build;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Member;
import io.sandstore.wire.Query;
import io.sandstore.wire.StatFs;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds back a node whose state is below the {@linkplain Build#floor floor}, and raises the cluster
 * to the floor if the log does not get there by itself (decision 126). Runs on every such node,
 * because the primary may run the previous release. Thread-safe.
 */
public final class FloorRaise extends PeriodicJob {

  private static final Logger log = LoggerFactory.getLogger(FloorRaise.class);
  private static final Duration EVERY = Duration.ofMillis(50);
  private static final Duration RETRY = Duration.ofMillis(500);
  private static final Duration LIMIT = Duration.ofSeconds(2);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);
  private static final String CATCHING_UP = "catching up with the log";
  private static final Query ANY_QUERY =
      Query.newBuilder().setStatFs(StatFs.getDefaultInstance()).build();

  private final Host host;
  private final Cluster cluster;
  private final CommandLog commands;
  private final Namespace namespace;
  private final Build build;
  private final boolean durable;
  private final Runnable startJobs;
  private final LogLimit waitLog;
  private volatile boolean reached;
  private volatile String obstacle = CATCHING_UP;

  // Used by the job's thread only.
  private Deadline retry;
  private long snapshotIndex;

  /**
   * @param durable true if the log outlasts a restart, and so needs a snapshot at the floor
   * @param startJobs starts the node's background jobs; called once, before the node serves
   */
  public FloorRaise(
      Host host,
      Cluster cluster,
      CommandLog commands,
      Namespace namespace,
      Build build,
      boolean durable,
      Runnable startJobs) {
    super("reaching the feature level floor", host.clock(), EVERY);
    this.host = host;
    this.cluster = cluster;
    this.commands = commands;
    this.namespace = namespace;
    this.build = build;
    this.durable = durable;
    this.startJobs = startJobs;
    this.waitLog = new LogLimit(LOG_INTERVAL, clock::nanos);
    this.retry = clock.deadline(Duration.ZERO);
    this.reached = isAtFloor();
  }

  /** Call it once, after the log has started. */
  public void start() {
    if (reached) {
      startJobs.run();
    } else {
      host.threads().start("floor", this::run);
    }
  }

  /** Returns why this node does not serve, or empty if it does. */
  public Optional<String> whyNotServing() {
    return reached
        ? Optional.empty()
        : Optional.of(
            "this node is at feature level %d and serves from level %d: %s"
                .formatted(namespace.level().number(), build.floor().number(), obstacle));
  }

  private boolean isAtFloor() {
    return namespace.level().includes(build.floor());
  }

  @Override
  protected void step() throws InterruptedException {
    if (!reached && isAtFloor()) {
      startJobs.run();
      reached = true;
      log.info("this node has reached feature level {} and serves", namespace.level().number());
    } else if (retry.passed()) {
      if (reached) {
        takeSnapshot();
      } else {
        obstacle = tryRaise();
        if (!isAtFloor()) {
          waitLog.say(_ -> whyNotServing().ifPresent(why -> log.info("waiting: {}", why)));
        }
      }
      retry = clock.deadline(RETRY);
    }
  }

  /** Ends the job once a restart no longer replays entries from below the floor. */
  private void takeSnapshot() {
    snapshotIndex = snapshotIndex == 0 ? commands.standing().appliedIndex() : snapshotIndex;
    if (!durable || commands.requireSnapshot(snapshotIndex)) {
      close();
    }
  }

  /** Proposes the floor if the cluster is below it, and returns what this node waits for next. */
  private String tryRaise() throws InterruptedException {
    if (commands.commands() instanceof Route.Nobody) {
      return "the level rises once a majority of the voters runs this release";
    }
    boolean barrier = passesReadBarrier();
    List<Member> members = namespace.configuration().getMembersList();
    int floor = build.floor().number();
    if (isAtFloor() || members.isEmpty()) {
      return CATCHING_UP;
    }
    LevelSurvey survey = LevelSurvey.take(clock, cluster, members, build.known());
    if (survey.applied() >= floor) {
      return CATCHING_UP;
    }
    // Older members acknowledge the entry and then exit, so they must not form its majority.
    if (survey.anyOlderThan(floor) || !survey.majoritySupports(floor)) {
      return "the level cannot rise while %s; start this release on all nodes"
          .formatted(survey.obstacles(floor));
    }
    if (!barrier) {
      return CATCHING_UP;
    }
    try {
      Responses.check(cluster.mutate(survey.raiseTo(floor), clock.deadline(LIMIT)));
      log.info("raised the cluster to feature level {}: older releases can no longer join", floor);
      return CATCHING_UP;
    } catch (IOException e) {
      return "raising the level failed and will be retried: " + Failures.describe(e);
    }
  }

  /**
   * Returns true once this node or the primary has applied all committed entries, which may have
   * raised the level. A primary that is itself below the floor rejects the query, and proposes.
   */
  private boolean passesReadBarrier() throws InterruptedException {
    try {
      cluster.ask(ANY_QUERY, clock.deadline(LIMIT));
      return true;
    } catch (IOException e) {
      logFailure(e);
      return false;
    }
  }
}
