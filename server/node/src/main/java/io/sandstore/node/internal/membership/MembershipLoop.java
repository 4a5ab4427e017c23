package io.sandstore.node.internal.membership;

import io.sandstore.host.Host;
import io.sandstore.node.internal.maintenance.PeriodicJob;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.Route;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Member;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The membership thread of a node. Publishes the node's description, logs changes of the members,
 * notices the node's own removal, and runs the {@link MemberReconciler}.
 */
public final class MembershipLoop extends PeriodicJob {

  public static final String REMOVED =
      "this member was removed from the cluster; restart it to join as a new member";

  private static final Logger log = LoggerFactory.getLogger(MembershipLoop.class);

  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final Host host;
  private final Founding founding;
  private final Peers peers;
  private final CommandLog commands;
  private final Catalog catalog;
  private final MemberChanges changes;
  private final MemberReconciler reconciler;
  private final BooleanSupplier serving;
  private final Closeable retirement;
  private Configuration logged = Configuration.getDefaultInstance();
  private volatile boolean removed;
  private boolean hadPrimary;

  /** The applied index when this process first saw a target profile. */
  private long targetSeenAt;

  /**
   * Closes {@code retirement} when this member has been removed. Does nothing else until the node
   * is {@code serving}.
   */
  public MembershipLoop(
      Host host,
      Founding founding,
      Peers peers,
      CommandLog commands,
      Catalog catalog,
      MemberChanges changes,
      MemberReconciler reconciler,
      BooleanSupplier serving,
      Closeable retirement) {
    super("membership", host.clock(), INTERVAL);
    this.host = host;
    this.founding = founding;
    this.peers = peers;
    this.commands = commands;
    this.catalog = catalog;
    this.changes = changes;
    this.reconciler = reconciler;
    this.serving = serving;
    this.retirement = retirement;
  }

  public void start() {
    commands
        .memberControl()
        .orElseThrow()
        .whenRemoved(
            () -> {
              removed = true;
              return true;
            });
    host.threads().start("membership", this::run);
  }

  public MemberReconciler reconciler() {
    return reconciler;
  }

  @Override
  protected void step() throws IOException, InterruptedException {

    Identity self = founding.identity();
    boolean hasPrimary = !(commands.commands() instanceof Route.Nobody);
    hadPrimary |= hasPrimary;
    if (removed || (!hasPrimary && new RemovalProbe(host, peers).anyConfirms(self))) {
      retire();
      return;
    }
    if (!serving.getAsBoolean()) {
      return;
    }
    logChanges();
    prepareConversion(self);
    reconciler.step();
    if (hasPrimary) {
      publishDescription(self);
    }
  }

  /**
   * A supervisor restarts a process that exits, and the node would join again. So only a process
   * that was started after the removal exits.
   */
  private void retire() throws IOException {
    log.warn(REMOVED);
    retirement.close();
    if (!hadPrimary) {
      host.halt().halt(REMOVED, new CorruptLogException(REMOVED));
    }
  }

  /** The snapshot comes first, because metadata on disk cannot replay the oldest feature levels. */
  private void prepareConversion(Identity self) {
    String target = logged.getTargetProfile();
    if (target.isEmpty() || !self.getTargetProfile().isEmpty()) {
      return;
    }
    targetSeenAt = targetSeenAt == 0 ? commands.standing().appliedIndex() : targetSeenAt;
    try {
      if (commands.requireSnapshot(targetSeenAt)) {
        founding.allowConversion(target);
      }
    } catch (IOException e) {
      logFailure(e); // A full disk must not stop drains.
    }
  }

  private void publishDescription(Identity self) throws IOException, InterruptedException {
    Member description = founding.description();
    Optional<Member> recorded =
        Configurations.byId(commands.standing().members(), self.getMemberId());
    if (recorded.isPresent()
        && !JoinRules.described(recorded.get(), description).build().equals(recorded.get())) {
      changes.join(founding.joinRequest().setUpdate(true).build(), clock.deadline(TIMEOUT));
    }
  }

  private void logChanges() {
    Configuration before = logged;
    logged = catalog.configuration();
    if (before.getMembersCount() == 0 || before.equals(logged) || !commands.coordinates()) {
      return;
    }
    for (Member member : logged.getMembersList()) {
      String was =
          Configurations.byId(before, member.getId())
              .map(MembershipLoop::summary)
              .orElse("not a member");
      if (!was.equals(summary(member))) {
        log.info("{} is now {} (was {})", member.getName(), summary(member), was);
      }
    }
    before.getMembersList().stream()
        .filter(member -> Configurations.byName(logged, member.getName()).isEmpty())
        .forEach(member -> log.info("{} was removed", member.getName()));
  }

  private static String summary(Member member) {
    return Configurations.role(member) + ", " + Configurations.state(member);
  }
}
