package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Member 1 leads, 2 completes its quorum, 3 is a spare voter, and 4 is a storage member. */
class AppendScheduleTest {
  private static final String STORED = "4 stores";

  private final ScriptedCluster cluster = new ScriptedCluster();

  @BeforeEach
  void start() {
    run("member 1", "member 2", "member 3", "member 4", "start", "campaign 1", "run");
    run("demote 1 4", "run", "pass 100", "batching 1");
  }

  private String run(String... lines) {
    return Stream.of(lines).map(cluster::command).collect(Collectors.joining());
  }

  @Test
  void entriesAreAppliedWithinOneHeartbeat() {
    assertThat(run("propose 1 a", "propose 1 b", "run"))
        .contains("1 applies")
        .doesNotContain(STORED);
    assertThat(run("pass 100")).containsOnlyOnce(STORED).contains("4 applies 3/1(a) 4/1(b)");
  }

  @Test
  void sixteenEntriesFillABatch() {
    for (int i = 1; i < 16; i++) {
      assertThat(run("propose 1 a", "run")).doesNotContain(STORED);
    }
    assertThat(run("propose 1 a", "run")).containsOnlyOnce(STORED);
  }

  @Test
  void aQuarterMebibyteFillsABatch() {
    assertThat(run("propose 1 " + "a".repeat((256 << 10) - 1), "run")).doesNotContain(STORED);
    assertThat(run("propose 1 a", "run")).containsOnlyOnce(STORED);
  }

  @Test
  void aMembershipChangeIsSentAtOnce() {
    assertThat(run("propose 1 a", "learner 1 5", "run")).containsOnlyOnce(STORED);
  }

  @Test
  void followerReadsTurnBatchingOff() {
    assertThat(run("follower-reads 1", "propose 1 a", "run")).contains(STORED, "3 stores");
  }

  @Test
  void aSpareVoterSyncsOncePerBatch() {
    for (int i = 1; i < 16; i++) {
      assertThat(run("propose 1 a", "run", "elapse 5", "run"))
          .contains("2 stores", "1 applies")
          .doesNotContain("3 stores");
    }
    assertThat(run("propose 1 a", "run")).containsOnlyOnce("3 stores");
  }

  @Test
  void aStalledQuorumDelaysOneCommitByFiveMilliseconds() {
    assertThat(run("stall 2", "propose 1 a", "run", "elapse 4", "run")).doesNotContain("1 applies");
    assertThat(run("elapse 1", "run")).contains("3 stores", "1 applies").doesNotContain(STORED);
    assertThat(run("propose 1 b", "run")).contains("3 stores", "1 applies");
    run("finish 2", "run");
    assertThat(run("propose 1 c", "run")).contains("3 stores").doesNotContain("2 stores");
  }

  @Test
  void newCommandsDoNotPostponeTheHedge() {
    run("crash 2", "propose 1 a", "run", "elapse 3", "propose 1 b", "run");
    assertThat(run("elapse 2", "run")).contains("1 applies 3/1(a) 4/1(b)");
  }

  @Test
  void theFirstVoterToAcknowledgeABatchJoinsTheQuorum() {
    run("cut 1 2", "propose 1 " + "a".repeat(256 << 10), "run", "heal", "run");
    assertThat(run("propose 1 b", "run")).contains("3 stores").doesNotContain("2 stores");
  }

  @Test
  void aTransferToASpareVoterWaitsForNoBatch() {
    assertThat(run("propose 1 a", "run", "transfer 1 3", "run")).contains("3 is leader");
  }

  @Test
  void fiveVotersNeedTwoFollowersAtOnce() {
    ScriptedCluster five = new ScriptedCluster();
    Stream.of(1, 2, 3, 4, 5).forEach(id -> five.command("member " + id));
    Stream.of("start", "campaign 1", "run", "batching 1", "propose 1 a").forEach(five::command);
    assertThat(five.command("run"))
        .contains("2 stores", "3 stores", "1 applies")
        .doesNotContain("4 stores", "5 stores");
  }
}
