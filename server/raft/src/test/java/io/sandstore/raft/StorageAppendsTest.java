package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Member 4 is a storage member, which receives entries in batches. */
class StorageAppendsTest {
  private static final String STORED = "4 stores";

  private final ScriptedCluster cluster = new ScriptedCluster();

  @BeforeEach
  void start() {
    run("member 1", "member 2", "member 3", "member 4", "start", "campaign 1", "run");
    run("demote 1 4", "run", "pass 100");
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
    assertThat(run("follower-reads 1", "propose 1 a", "run")).contains(STORED);
  }
}
