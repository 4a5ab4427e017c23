package io.sandstore.health.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.jvm.Certificates;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class HealthTest {

  private static final long MIB = 1 << 20;

  private final ClusterStatus.Builder cluster = ClusterStatus.newBuilder();

  HealthTest() {
    for (int i = 0; i < 3; i++) {
      NodeStatus.Builder node = cluster.addNodesBuilder().setName("n-" + i).getStatusBuilder();
      node.setName("n-" + i).setPrimary("n-0").setReady(true).setProfile("raft").setReplicas(3);
      node.setHeapLimitBytes(100 * MIB);
      List.of("n-0", "n-1", "n-2").forEach(name -> node.addMembersBuilder().setName(name));
      fillDisk(i, 0);
    }
  }

  private NodeStatus.Builder node(int index) {
    return cluster.getNodesBuilder(index).getStatusBuilder();
  }

  private void onAll(Consumer<NodeStatus.Builder> change) {
    cluster.getNodesBuilderList().forEach(entry -> change.accept(entry.getStatusBuilder()));
  }

  /** Each disk has 1,000 MiB for data and a reserve of 500 MiB. */
  private void fillDisk(int index, long usedMib) {
    node(index)
        .setDiskTotalBytes(1500 * MIB)
        .setDiskFreeBytes((1500 - usedMib) * MIB)
        .setDiskAvailableBytes((1000 - usedMib) * MIB);
  }

  private Health health() {
    return Health.of(cluster.build());
  }

  private List<Code> codes() {
    return health().conditions().stream().map(Condition::code).distinct().toList();
  }

  private Condition only(Code code) {
    assertThat(health().conditions()).extracting(Condition::code).containsExactly(code);
    return health().conditions().getFirst();
  }

  @Test
  void healthyClusterHasNoCondition() {
    assertThat(health().conditions()).isEmpty();
    assertThat(health().severity()).isEqualTo(Severity.OK);
  }

  @Test
  void stuckLevelNamesTheMemberThatBlocksItAndTheRemedy() {
    onAll(node -> node.setFeatureLevel(12).setKnownLevel(12).setVotersWanted(3));
    assertThat(codes()).isEmpty();
    node(1).setKnownLevel(13);
    node(2).setKnownLevel(13);
    Condition older = only(Code.LEVEL_STUCK);
    assertThat(older.node()).isEqualTo("n-0");
    assertThat(older.summary()).contains("from 12 to 13 while n-0 runs an older release");
    assertThat(older.help()).contains("restart it with the new release");

    node(0).setKnownLevel(13);
    assertThat(codes()).isEmpty();
    node(2).setMemberId(7);
    assertThat(only(Code.LEVEL_STUCK).summary()).contains("n-2 is rejoining");
    cluster.getNodesBuilder(2).clearStatus();
    assertThat(codes()).containsExactly(Code.NODE_DOWN, Code.LEVEL_STUCK);
    assertThat(health().conditions().getLast().help()).endsWith("sandstore node remove n-2");

    node(0).setFeatureLevel(13);
    assertThat(codes()).containsExactly(Code.NODE_DOWN);
  }

  @Test
  void levelThatNoMemberBlocksIsStuckAfterThreeHours() {
    onAll(node -> node.setFeatureLevel(12).setKnownLevel(13).setUptimeMs(3 * 3_600_000L));
    assertThat(only(Code.LEVEL_STUCK).help()).isEqualTo("sandstore finalize");
    node(1).setUptimeMs(60_000);
    assertThat(codes()).isEmpty();
  }

  @Test
  void heapWarnsAt80PercentAndIsCriticalWhenWritesNoLongerFit() {
    node(1).setHeapUsedBytes(80 * MIB - 1);
    assertThat(codes()).isEmpty();
    node(1).setHeapUsedBytes(80 * MIB);
    assertThat(only(Code.HEAP_FILLING).summary()).contains("80% of the 100 MiB");
    assertThat(health().severity()).isEqualTo(Severity.WARNING);
    node(1).setHeapUsedBytes(100 * MIB - 5000);
    assertThat(only(Code.HEAP_FULL).summary()).contains("ENOSPC");
    assertThat(health().severity()).isEqualTo(Severity.CRITICAL);
  }

  @ParameterizedTest
  @CsvSource({
    "raft, sandstore profile change large moves",
    "flash, sandstore profile change large moves",
    "large, restart the nodes",
    "chain, restart the nodes"
  })
  void heapHelpNamesTheConversionWhereItExists(String profile, String help) {
    onAll(node -> node.setProfile(profile).setHeapUsedBytes(90 * MIB));
    assertThat(only(Code.HEAP_FILLING).help()).startsWith(help);
  }

  @Test
  void blockIndexIsNamedWhenItTakesMostOfTheHeap() {
    node(2).setHeapUsedBytes(85 * MIB).setIndexBytes(80 * MIB);
    assertThat(codes()).containsExactly(Code.BLOCK_INDEX_FILLING);
    node(2).setHeapUsedBytes(120 * MIB);
    assertThat(codes()).containsExactly(Code.BLOCK_INDEX_FULL);
  }

  @Test
  void diskWarnsAt80PercentAndIsCriticalWhenTooFewNodesHaveSpace() {
    fillDisk(1, 799);
    assertThat(codes()).isEmpty();
    fillDisk(1, 800);
    assertThat(only(Code.DISK_FILLING).node()).isEqualTo("n-1");
    fillDisk(1, 1000);
    assertThat(codes()).containsExactly(Code.DISK_FILLING);
    fillDisk(2, 999);
    assertThat(codes()).containsExactly(Code.DISK_FULL, Code.DISK_FILLING);
    onAll(node -> node.setReplicas(1));
    assertThat(codes()).containsExactly(Code.DISK_FILLING);
  }

  @Test
  void shortageIsCriticalOnlyOnThePrimary() {
    node(1).setDiskShortage("no inodes left");
    assertThat(codes()).isEmpty();
    node(0).setDiskShortage("no inodes left");
    assertThat(only(Code.DISK_FULL).summary()).contains("n-0", "no inodes left");
  }

  @Test
  void fullCacheIsHealthyWhileItCanEvict() {
    node(0).setEvictsForWriters(true).setGeneration(1);
    fillDisk(1, 1000);
    assertThat(codes()).isEmpty();
    node(0).setEvictsForWriters(false);
    assertThat(codes()).containsExactly(Code.DISK_FULL, Code.DISK_FILLING);
  }

  @Test
  void lostBlocksDoNotCountAsAwaitingRepair() {
    node(0).setLostBlocks(2).setUnderReplicatedBlocks(2);
    assertThat(only(Code.DATA_LOST).help()).startsWith("sandstore fsck");
    node(0).setUnderReplicatedBlocks(3).setReplicas(2);
    assertThat(health().conditions().getLast().summary()).contains("1 block with fewer than 2");
  }

  @Test
  void primaryOfAnEarlierReleaseHidesNothingThatOthersReport() {
    node(0).clearReplicas().clearHeapLimitBytes();
    assertThat(codes()).isEmpty();
    node(1).setUnrecordedLosses(1).setHeapUsedBytes(100 * MIB);
    assertThat(codes()).containsExactly(Code.DATA_LOST, Code.HEAP_FULL);
    assertThat(health().redundancy()).startsWith("3 replicas");
  }

  @Test
  void clusterOfAnEarlierReleaseHasTheConditionsThatItReports() {
    onAll(node -> node.clearReplicas().clearHeapLimitBytes().clearDiskAvailableBytes());
    assertThat(health()).isEqualTo(new Health(List.of(), ""));
    node(0).setUnderReplicatedBlocks(4).setDegraded("no space left");
    assertThat(codes()).containsExactly(Code.NODE_DEGRADED, Code.REPLICAS_MISSING);
  }

  @Test
  void unresponsiveNodesAreWarningsUntilDataOrThePrimaryIsMissing() {
    node(0).putBehind("n-2", 6000);
    assertThat(only(Code.MEMBER_LAGS).node()).isEqualTo("n-2");
    cluster.getNodesBuilder(2).clearStatus();
    assertThat(only(Code.NODE_DOWN).node()).isEqualTo("n-2");
    node(0).getMembersBuilder(2).setOut(true);
    node(1).setReady(false).addNotReady("catching up");
    assertThat(codes()).containsExactly(Code.MEMBER_OUT, Code.NODE_NOT_READY);
    assertThat(health().severity()).isEqualTo(Severity.WARNING);
    cluster.setUnavailableBlocks(1);
    assertThat(codes()).startsWith(Code.DATA_UNAVAILABLE);
    node(0).clearPrimary();
    node(1).clearPrimary();
    assertThat(codes()).startsWith(Code.NO_PRIMARY);
    cluster.clearUnavailableBlocks().getNodesBuilderList().forEach(entry -> entry.clearStatus());
    assertThat(only(Code.NO_PRIMARY).summary()).startsWith("No node responds");
  }

  @Test
  void certificateWarningsAreToldApart() {
    onAll(node -> node.setWarning(Certificates.NONE));
    assertThat(only(Code.INSECURE).summary()).startsWith("INSECURE").endsWith("full access.");
    onAll(NodeStatus.Builder::clearWarning);
    node(1).setWarning("the CA of n-1 expires at noon: replace it (sandstore certs rotate --help)");
    assertThat(only(Code.CERTIFICATE_EXPIRING).summary()).endsWith("at noon: replace it.");
  }

  @Test
  void overdueScrubIsAWarning() {
    node(1).setScrubAgeMs(Duration.ofDays(30).toMillis());
    assertThat(codes()).isEmpty();
    node(1).setScrubAgeMs(Duration.ofDays(31).toMillis());
    assertThat(only(Code.SCRUB_OVERDUE).summary()).contains("31 days");
  }

  @ParameterizedTest
  @CsvSource({
    "1, 0, not a failed disk",
    "2, 0, any one node or disk",
    "1, 1, loses its blocks",
    "3, 1, not if all do"
  })
  void redundancyStatesWhatTheSettingSurvives(int replicas, int generation, String expected) {
    onAll(node -> node.setReplicas(replicas).setGeneration(generation));
    assertThat(health().redundancy()).startsWith(replicas + " replica").contains(expected);
    assertThat(codes()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void everyCodeHasAnAlertRuleAndARowInTheManual(Code code) throws IOException {
    assertThat(Files.readString(Path.of("../../deploy/observability/alerts.yml")))
        .containsPattern("code(=\"|: )" + code.label() + "\\b");
    assertThat(Files.readString(Path.of("../../docs/operations/monitoring.md")))
        .contains("| `%s` | %s |".formatted(code.label(), code.severity().label()));
  }
}
