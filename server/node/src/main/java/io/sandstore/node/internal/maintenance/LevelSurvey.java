package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.host.Frame;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.replication.Cluster;
import io.sandstore.wire.Command;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.RaiseLevel;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The feature levels that the members support.
 *
 * @param known the highest level of each member that responded, or {@link #REJOINING}, by name
 * @param absent names of the members that did not respond
 * @param applied the highest level that another member has reached
 */
record LevelSurvey(
    List<Member> members, Map<String, Integer> known, List<String> absent, int applied) {

  /** In place of the level of a member that has lost its data. Lower than every level. */
  static final int REJOINING = -1;

  private static final Logger log = LoggerFactory.getLogger(LevelSurvey.class);
  private static final Duration ASK_LIMIT = Duration.ofSeconds(1);

  /** Queries the other members in turn. */
  static LevelSurvey take(Clock clock, Cluster cluster, List<Member> members, FeatureLevel own)
      throws InterruptedException {
    Map<String, Integer> known = new TreeMap<>(Map.of(cluster.self(), own.number()));
    List<String> absent = new ArrayList<>();
    int applied = 0;
    for (Member member : members) {
      String name = member.getName();
      if (name.equals(cluster.self())) {
        continue;
      }
      Header.Builder ask = Header.newBuilder().setStatusRequest(StatusRequest.getDefaultInstance());
      try (Frame answer = cluster.peer(name).call(ask, clock.deadline(ASK_LIMIT))) {
        NodeStatus status = answer.header().getNodeStatus();
        // Under another identity it is not this member yet, and asks to be let in.
        known.put(
            name, status.getMemberId() == member.getId() ? status.getKnownLevel() : REJOINING);
        applied = Math.max(applied, status.getFeatureLevel());
      } catch (IOException e) {
        log.debug("cannot query the feature level of {}: {}", name, e.toString());
        absent.add(name);
      }
    }
    return new LevelSurvey(members, known, absent, applied);
  }

  /** Returns the highest level that all responding members support. */
  int common() {
    return Collections.min(known.values());
  }

  /** Returns the highest level that any responding member supports. */
  int newest() {
    return Collections.max(known.values());
  }

  /** Returns true if a member responded from a release that does not support a level. */
  boolean anyOlderThan(int level) {
    return known.values().stream().anyMatch(each -> each != REJOINING && each < level);
  }

  boolean majoritySupports(int level) {
    List<Member> voters =
        members.stream().filter(member -> !member.getLearner() && !member.getStorage()).toList();
    long supporters =
        voters.stream().filter(voter -> known.getOrDefault(voter.getName(), 0) >= level).count();
    return 2 * supporters > voters.size();
  }

  /** Describes each member that is absent or does not support a level; empty if there is none. */
  String obstacles(int level) {
    List<String> clauses = new ArrayList<>();
    absent.forEach(name -> clauses.add(name + " does not respond"));
    known.forEach(
        (name, highest) -> {
          if (highest == REJOINING) {
            clauses.add(name + " is still rejoining the cluster");
          } else if (highest < level) {
            clauses.add("%s runs an older release (up to level %d)".formatted(name, highest));
          }
        });
    return String.join(" and ", clauses);
  }

  /** Returns the command that raises the level, unless the members have changed in between. */
  Command raiseTo(int level) {
    RaiseLevel.Builder raise = RaiseLevel.newBuilder().setLevel(level);
    members.forEach(member -> raise.addMembers(member.getId()));
    return Command.newBuilder().setRaiseLevel(raise).build();
  }
}
