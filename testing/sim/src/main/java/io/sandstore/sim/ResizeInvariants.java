package io.sandstore.sim;

import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The invariants of membership changes, by name:
 *
 * <ul>
 *   <li><b>RemovedOnRequest</b>: a name leaves the configuration only after an admin asked for it.
 *   <li><b>NoReturn</b>: an identity that has left never becomes a member again.
 *   <li><b>RemovedEmpty</b>: no block is recorded on a member when it is removed.
 *   <li><b>KeepsVoters</b>: a demotion leaves at least three voters.
 *   <li><b>Resized</b>: after the faults end, every drain and removal finishes, no member is out,
 *       and the right number of voters is spread over as many zones as possible.
 * </ul>
 */
final class ResizeInvariants {

  private final Simulation simulation;
  private final Set<String> requested = new HashSet<>();
  private final Set<Long> gone = new HashSet<>();
  private Configuration members = Configuration.getDefaultInstance();
  private long slotsInUse;
  private long applied = -1;

  ResizeInvariants(Simulation simulation) {
    this.simulation = simulation;
  }

  void mayRemove(List<String> names) {
    requested.addAll(names);
  }

  boolean wasRemoved(long id) {
    return members.getRemovedList().stream().anyMatch(member -> member.getId() == id);
  }

  boolean wasRemoved(String name) {
    return members.getRemovedList().stream().anyMatch(member -> member.getName().equals(name));
  }

  void check(List<Invariants.Replica> replicas) {
    for (Invariants.Replica replica : replicas) {
      if (replica.applied() > applied) {
        Configuration before = members;
        boolean consecutive = replica.applied() == applied + 1;
        applied = replica.applied();
        members = replica.namespace().configuration();
        if (!before.equals(members)) {
          checkChange(before, consecutive);
        }
        slotsInUse = replica.namespace().census().slotsInUse();
      }
    }
  }

  private void checkChange(Configuration before, boolean consecutive) {
    for (Member old : before.getMembersList()) {
      Optional<Member> now = Configurations.byName(members, old.getName());
      if (now.isEmpty()) {
        simulation.fault(
            simulation.healing() ? "removed after the faults" : "removed during faults");
        require(requested.contains(old.getName()), "RemovedOnRequest", old);
        require(!consecutive || isEmpty(old), "RemovedEmpty", old);
      }
      if (now.isEmpty() || now.get().getId() != old.getId()) {
        gone.add(old.getId());
      } else if (now.get().getLearner() && !old.getLearner()) {
        simulation.fault("demoted");
        require(!consecutive || voters().size() >= 3, "KeepsVoters", old);
      } else if (now.get().getOut() && !old.getOut()) {
        simulation.fault("marked out");
      }
    }
    members
        .getMembersList()
        .forEach(member -> require(!gone.contains(member.getId()), "NoReturn", member));
  }

  private void require(boolean holds, String invariant, Member member) {
    if (!holds) {
      throw simulation.violation(
          "%s: %s at entry %d: %s".formatted(invariant, member.getName(), applied, this));
    }
  }

  /** Returns true once <b>Resized</b> holds. */
  boolean isResized() {
    List<Member> all = members.getMembersList();
    List<Member> active = all.stream().filter(Configurations::isActive).toList();
    return all.size() == simulation.members().size()
        && all.stream().noneMatch(member -> member.getOut() || member.getLeaving())
        && all.stream()
            .filter(Member::getDraining)
            .allMatch(member -> member.getStorage() && isEmpty(member))
        && voters().size() == Math.min(members.getVoters(), active.size() < 5 ? 3 : 5)
        && zones(voters()) == Math.min(voters().size(), zones(active));
  }

  private boolean isEmpty(Member member) {
    return (slotsInUse & Configurations.slots(List.of(member))) == 0;
  }

  private List<Member> voters() {
    return members.getMembersList().stream().filter(member -> !member.getLearner()).toList();
  }

  private static long zones(List<Member> some) {
    return some.stream().map(Member::getZone).distinct().count();
  }

  @Override
  public String toString() {
    return members.getMembersList().stream()
        .map(
            member ->
                "%s (%s) in %s: %s, %s"
                    .formatted(
                        member.getName(),
                        isEmpty(member) ? "empty" : "has blocks",
                        member.getZone(),
                        Configurations.role(member),
                        Configurations.state(member)))
        .collect(Collectors.joining("; "));
  }
}
