package io.sandstore.node;

import io.sandstore.host.Host;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.Route;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The membership thread of a node. Publishes the node's description, logs changes of the members,
 * notices the node's own removal, and runs the {@link MemberReconciler}.
 */
final class MembershipLoop extends PeriodicJob {

  private static final Logger log = LoggerFactory.getLogger(MembershipLoop.class);

  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final Node node;
  private final Host host;
  private final Node.Parts parts;
  private final MemberReconciler reconciler;
  private Configuration logged = Configuration.getDefaultInstance();
  private volatile boolean removed;
  private boolean hadPrimary;

  MembershipLoop(Node node, Host host, Node.Parts parts, BlockHolds holds) {
    super("membership", host.clock(), INTERVAL);
    this.node = node;
    this.host = host;
    this.parts = parts;
    UploadFence uploads = new UploadFence(host.clock(), parts.router(), holds);
    this.reconciler =
        new MemberReconciler(
            host.clock(), parts, node.status(), uploads, node.discovery().settings().outAfter());
  }

  void start() {
    parts
        .log()
        .memberControl()
        .orElseThrow()
        .whenRemoved(
            () -> {
              removed = node.isResizable();
              return removed;
            });
    host.threads().start("membership", this::run);
  }

  MemberReconciler reconciler() {
    return reconciler;
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    if (!node.isResizable()) {
      return;
    }
    Identity self = node.founding().identity();
    boolean hasPrimary = !(parts.log().commands() instanceof Route.Nobody);
    hadPrimary |= hasPrimary;
    if (removed || (!hasPrimary && new RemovalProbe(host, node.peers()).anyConfirms(self))) {
      retire();
      return;
    }
    logChanges();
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
    log.warn(Node.REMOVED);
    node.retire();
    if (!hadPrimary) {
      host.halt().halt(Node.REMOVED, new CorruptLogException(Node.REMOVED));
    }
  }

  private void publishDescription(Identity self) throws IOException, InterruptedException {
    Member description = node.founding().description();
    Optional<Member> recorded = Configurations.byId(node.members(), self.getMemberId());
    if (recorded.isPresent()
        && !JoinRules.described(recorded.get(), description).build().equals(recorded.get())) {
      new AdminRequests(node)
          .join(
              node.founding().joinRequest().setUpdate(true).build(),
              host.clock().deadline(TIMEOUT));
    }
  }

  private void logChanges() {
    Configuration before = logged;
    logged = parts.namespace().configuration();
    if (before.getMembersCount() == 0 || before.equals(logged) || !parts.log().coordinates()) {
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
