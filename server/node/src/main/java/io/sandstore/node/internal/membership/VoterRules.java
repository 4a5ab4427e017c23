package io.sandstore.node.internal.membership;

import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Chooses the voters. A successor is promoted before its predecessor is demoted, one per
 * configuration, so a handover never lowers the number of failures that the cluster tolerates.
 * Pure.
 */
public final class VoterRules {

  static final int FEW = 3;
  static final int MANY = 5;

  private VoterRules() {}

  /** Returns the number of members that should vote. */
  public static int wanted(Configuration members) {
    return members.getVoters() > 0
        ? members.getVoters()
        : Math.max(FEW, select(members, member -> !member.getStorage()).size());
  }

  /** Returns the wanted number, or a smaller odd one while too few members stay. */
  private static int target(Configuration members) {
    int staying = select(members, member -> !member.getDraining()).size();
    if (staying >= wanted(members)) {
      return wanted(members);
    }
    return staying >= MANY ? MANY : FEW;
  }

  /** Records the number of voters, so that it outlasts changes of the members. */
  static Configuration pinned(Configuration members) {
    return members.toBuilder().setVoters(wanted(members)).build();
  }

  /** Makes the first three or five members of a new cluster its voters. */
  static Configuration bootstrap(Configuration founders) {
    int voters = founders.getMembersCount() >= MANY ? MANY : FEW;
    Configuration.Builder next = founders.toBuilder().setVoters(voters);
    next.getMembersBuilderList().stream()
        .skip(voters)
        .forEach(member -> member.setLearner(true).setStorage(true));
    return next.build();
  }

  /** Returns true if too few active members vote or are about to. */
  static boolean hasVacancy(Configuration members) {
    return select(members, member -> !member.getStorage() && Configurations.isActive(member)).size()
        < target(members);
  }

  /** Returns the next member whose role should change, with its new role. */
  static Optional<Member> next(MemberControl.Roster roster) {
    Configuration members = roster.members();
    List<Member> pending = select(members, Configurations::isCatchingUp);
    for (Member member : pending) {
      if (!Configurations.isActive(member)) {
        return Optional.of(withVote(member, false));
      }
    }
    List<Member> voters = select(members, member -> !member.getLearner());
    List<Member> active = voters.stream().filter(Configurations::isActive).toList();
    List<Member> candidates =
        select(
            members,
            member ->
                member.getStorage()
                    && Configurations.isActive(member)
                    && roster.contact(member).current());
    Optional<Member> surplus = surplus(roster, voters, active);
    if (surplus.isPresent()) {
      return surplus.map(member -> withVote(member, false));
    }
    boolean vacancy = hasVacancy(members);
    boolean steady =
        pending.isEmpty()
            && voters.size() == target(members)
            && voters.stream().allMatch(member -> roster.contact(member).current());
    return candidates.stream()
        .filter(member -> vacancy || (steady && improvesSpread(member, active)))
        .min(Comparator.comparingInt(member -> crowding(member, active)))
        .map(member -> withVote(member, true));
  }

  /** Returns the voter that is most dispensable, if there are too many. */
  private static Optional<Member> surplus(
      MemberControl.Roster roster, List<Member> voters, List<Member> active) {
    int target = target(roster.members());
    boolean successors =
        !select(roster.members(), member -> member.getLearner() && Configurations.isActive(member))
            .isEmpty();
    return voters.stream()
        .filter(member -> voters.size() > (member.getDraining() && !successors ? FEW : target))
        .filter(member -> !Configurations.isActive(member) || active.size() > target)
        .filter(member -> hasQuorumWithout(member, voters, roster))
        .min(
            Comparator.comparing(Configurations::isActive)
                .thenComparing(member -> roster.contact(member).alive())
                .thenComparingInt(member -> -crowding(member, active))
                .thenComparing(member -> member.getId() == roster.primary())
                .thenComparingInt(member -> -voters.indexOf(member)));
  }

  private static boolean hasQuorumWithout(
      Member leaving, List<Member> voters, MemberControl.Roster roster) {
    long current =
        voters.stream()
            .filter(member -> !member.equals(leaving) && roster.contact(member).current())
            .count();
    return current > (voters.size() - 1) / 2;
  }

  private static boolean improvesSpread(Member candidate, List<Member> voters) {
    return voters.stream()
        .anyMatch(
            voter ->
                crowding(candidate, voters) - closeness(candidate, voter)
                    < crowding(voter, voters));
  }

  private static int crowding(Member member, List<Member> voters) {
    return voters.stream()
        .filter(voter -> !voter.equals(member))
        .mapToInt(voter -> closeness(member, voter))
        .sum();
  }

  /** A shared zone outweighs any number of shared hosts. */
  private static int closeness(Member one, Member other) {
    return (one.getZone().equals(other.getZone()) ? Configurations.SLOTS_MAX : 0)
        + (!one.getHost().isEmpty() && one.getHost().equals(other.getHost()) ? 1 : 0);
  }

  private static Member withVote(Member member, boolean votes) {
    return member.toBuilder().setLearner(!votes).setStorage(!votes).build();
  }

  private static List<Member> select(Configuration members, Predicate<Member> wanted) {
    return members.getMembersList().stream().filter(wanted).toList();
  }
}
