package io.sandstore.chain;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The members as the log has them, and the head's proposals to change them. Only the chain's thread
 * uses it.
 */
final class Membership {

  private static final Logger log = LoggerFactory.getLogger(Membership.class);

  private final ChainCore core;
  private final StateMachine machine;
  private Configuration members = Configuration.getDefaultInstance();

  /** The epoch whose members the head has put in the log. */
  private long configuredEpoch;

  Membership(ChainCore core, StateMachine machine, Configuration founders) {
    this.core = core;
    this.machine = machine;
    apply(founders);
  }

  Configuration applied() {
    return members;
  }

  /** Returns the name of a member, or an empty string if there is none with this ID. */
  String name(long id) {
    return Configurations.byId(members, id).map(Member::getName).orElse("");
  }

  /** Applies the members of a committed entry or of a copied state. */
  void apply(Configuration next) {
    members = next;
    machine.configure(members);
    core.admit(
        members.getMembersList().stream()
            .filter(Member::getLearner)
            .collect(Collectors.toMap(Member::getId, Member::getName)));
  }

  /** Proposes the members of a new view as its first entry, if they have changed. */
  void configure() {
    if (core.leads() && configuredEpoch != core.view().epoch()) {
      configuredEpoch = core.view().epoch();
      Configuration before = latestMembers();
      Configuration now = inView(core.view(), before);
      if (!now.equals(before)) {
        core.propose(Entry.Kind.CONFIGURATION, now.toByteString());
      }
    }
  }

  private Configuration latestMembers() {
    Configuration latest = members;
    for (Entry entry : core.pending()) {
      if (entry.kind() == Entry.Kind.CONFIGURATION) {
        try {
          latest = Configuration.parseFrom(entry.data());
        } catch (InvalidProtocolBufferException e) {
          throw new IllegalStateException("malformed members in entry " + entry, e);
        }
      }
    }
    return latest;
  }

  /** Succeeds once the member is in the applied configuration. Until then the caller retries. */
  void join(String joins, long id, CompletableFuture<Boolean> joined) {
    Configuration latest = latestMembers();
    Optional<ChainView.Link> former =
        core.view().chain().stream().filter(link -> link.name().equals(joins)).findFirst();
    if (!core.leads()) {
      joined.completeExceptionally(Rejections.notPrimary());
    } else if (Configurations.byId(members, id).isPresent()) {
      joined.complete(true);
    } else if (Configurations.byId(latest, id).isPresent()) {
      joined.completeExceptionally(Rejections.busy("adding " + joins));
    } else if (former.isPresent()) {
      joined.completeExceptionally(
          Rejections.busy(
              joins + " is in the chain under another identity: retry after that one times out"));
    } else if (latest.getMembersCount() >= ChainView.MEMBERS_MAX) {
      joined.completeExceptionally(
          new PosixException(
              Errno.EINVAL, "a chain has at most " + ChainView.MEMBERS_MAX + " members"));
    } else {
      log.info("{} joins as a new member", joins);
      core.propose(Entry.Kind.CONFIGURATION, withJoiner(latest, id, joins).toByteString());
      joined.completeExceptionally(Rejections.busy("adding " + joins));
    }
  }

  /** What the head of a view makes of the members of the one before. */
  private static Configuration inView(ChainView view, Configuration before) {
    Configuration members = before;
    for (Member member : before.getMembersList()) {
      if (!member.getLearner() && !view.has(member.getId())) {
        members = Configurations.without(members, member.getId());
      }
    }
    for (ChainView.Link link : view.chain()) {
      if (Configurations.byId(members, link.id()).isEmpty()) {
        members = Configurations.withLearner(members, link.id(), link.name());
      }
      if (Configurations.byId(members, link.id()).filter(Member::getLearner).isPresent()) {
        members = Configurations.promoted(members, link.id());
      }
    }
    return members;
  }

  /** With one that may join in the place of those of its name that never did. */
  private static Configuration withJoiner(Configuration before, long id, String name) {
    Configuration members = before;
    for (Member member : before.getMembersList()) {
      if (member.getName().equals(name)) {
        members = Configurations.without(members, member.getId());
      }
    }
    return Configurations.withLearner(members, id, name);
  }
}
