package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClusterMembers;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.config.MemberSettings;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.node.Identities;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.sim.AuditEvents;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.Simulation;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Probe;
import io.sandstore.wire.RetainOrphans;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Grows and shrinks clusters on simulated hosts through the admin API. */
@Tag("long")
@Tag("membership")
class MembershipTest {

  private static final int BLOCK_BYTES = 64 << 10;
  private static final int FILES = 40;
  private static final Duration OUT_AFTER = Duration.ofSeconds(30);

  private SimCluster cluster = new SimCluster(1);

  @Test
  void growsToNineAndShrinksToThreeUnderLoadWithoutAFailure() {
    run(
        () -> {
          writeFiles();
          AtomicInteger role = new AtomicInteger();
          AtomicBoolean resized = new AtomicBoolean();
          cluster.atOnce(
              2,
              () -> {
                if (role.getAndIncrement() == 0) {
                  try {
                    grow(5);
                    admin().setVoters(5);
                    grow(9);
                    await(
                        "rebalanced", () -> voters().size() == 5 && status("n-8").getBlocks() > 0);
                    admin().remove(names(3, 9));
                    await("removed", () -> admin().list().size() == 3);
                  } finally {
                    resized.set(true);
                  }
                }
                for (int i = 0; !resized.get(); i++) {
                  write(i % 10);
                  verify(i % FILES);
                  pause(1);
                }
              });
          names(3, 9).forEach(cluster::kill);
          assertThat(voters()).isEqualTo(names(0, 3));
          verifyFiles();
        });
  }

  @Test
  void newNodesNeverBootstrapACluster() {
    run(
        () -> {
          cluster.kill("n-2");
          List.of("a-0", "a-1", "a-2").forEach(cluster::add);
          pause(30);
          assertThat(cluster.inspections()).isEmpty();
          assertThat(cluster.node("a-0").status().ofThis().getNotReady(0)).contains("only joins");
          cluster.restart("n-2", false);
          pause(15);
          assertThat(admin().list()).hasSize(6);
          assertThat(voters()).isEqualTo(names(0, 3));
        });
  }

  @Test
  void absentStorageNodesDoNotHoldBackCommitsCompactionOrAdmission() {
    run(
        () -> {
          grow(7);
          cluster.restartWithHeap(
              "n-3", cluster.inspections().getFirst().namespace().bytes() + 20_000);
          pause(5);
          names(3, 7).forEach(cluster::kill);
          pause(10);
          for (int i = 0; i < 1500; i++) {
            cluster.client.mkdir("/" + "d".repeat(100) + i, 0755);
            NodeStatus log = cluster.node(primary()).status().ofThis();
            assertThat(log.getLastIndex() - log.getFirstIndex()).isLessThan(700);
          }
          writeFiles();
          verifyFiles();
        });
  }

  @Test
  void votersSpreadOverZones() {
    cluster.settings =
        name -> new MemberSettings(name.compareTo("n-4") < 0 ? "a" : name, "", 0, OUT_AFTER);
    run(
        () -> {
          grow(6);
          pause(15);
          assertThat(voters()).hasSize(3).contains("n-4", "n-5");
        });
  }

  @Test
  void restartPublishesANewZoneAndWeight() {
    run(
        () -> {
          grow(4);
          cluster.settings = _ -> new MemberSettings("b", "machine", 77, OUT_AFTER);
          cluster.restart("n-3", false);
          await("published", () -> member("n-3").getZone().equals("b"));
          assertThat(member("n-3"))
              .extracting(Member::getHost, Member::getWeight)
              .containsExactly("machine", 77L);
        });
  }

  @Test
  void drainedPrimaryHandsOverAndUndrainRefillsIt() {
    run(
        () -> {
          writeFiles();
          grow(4);
          String old = primary();
          try (AuditEvents audit = new AuditEvents("")) {
            admin().drain(List.of(old));
            assertThat(audit.all()).contains("change_members drain " + old + " ok");
          }
          admin().drain(List.of(old));
          await("drained", () -> status(old).getWaitingFor().isEmpty());
          pause(5); // A drained member must stay one.
          assertThat(status(old).getBlocks()).isZero();
          assertThat(voters()).hasSize(3).doesNotContain(old).contains(primary());
          admin().undrain(List.of(old));
          await("refilled", () -> status(old).getBlocks() > 0);
          verifyFiles();
        });
  }

  @Test
  void removalResumesAfterAllNodesLosePower() {
    run(
        () -> {
          writeFiles();
          grow(4);
          admin().remove(List.of("n-1"));
          names(0, 4).forEach(name -> cluster.restart(name, true));
          pause(5);
          await("removed", () -> admin().list().size() == 3);
          admin().remove(List.of("n-1"));
          pause(5);
          assertThat(cluster.client.status().getNodesList())
              .extracting(ClusterStatus.Entry::getName)
              .containsExactly("n-0", "n-2", "n-3");
          verifyFiles();
        });
  }

  @Test
  void clusterAndClientOutliveAllFounders() {
    run(
        () -> {
          writeFiles();
          grow(6);
          admin().remove(names(0, 3));
          for (int i = 0; i < 120; i++) {
            verify(i % FILES);
            pause(1);
          }
          names(0, 3).forEach(cluster::kill);
          names(3, 6).forEach(name -> cluster.restart(name, true));
          verifyFiles();
          assertThat(admin().list()).hasSize(3);
        });
  }

  @Test
  void outdatedNodeFollowsAPrimaryThatJoinedLater() {
    run(
        () -> {
          grow(4);
          cluster.kill("n-3");
          grow(7);
          admin().drain(names(0, 3));
          await("handed over", () -> voters().equals(names(4, 7)));
          cluster.restart("n-3", false);
          pause(15);
          assertThat(cluster.node("n-3").status().ofThis().getPrimary()).isIn(names(4, 7));
        });
  }

  @Test
  void deadVoterIsReplacedByTheNamedNode() {
    run(
        () -> {
          writeFiles();
          grow(6);
          cluster.kill("n-2");
          admin().replace("n-2", "n-5");
          await("removed", () -> admin().list().size() == 5);
          admin().replace("n-2", "n-5");
          assertThat(voters()).containsExactly("n-0", "n-1", "n-5");
          verifyFiles();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void removedDiskRejoinsUnderANewIdentityAtItsNextStart(boolean running) {
    run(
        () -> {
          grow(4);
          writeFiles();
          Member old = member("n-3");
          if (!running) {
            cluster.kill("n-3");
          }
          admin().remove(List.of("n-3"));
          await("removed", () -> admin().list().size() == 3);
          pause(30);
          assertThat(admin().list()).hasSize(3);
          if (running) {
            assertThat(cluster.node("n-3").status().ofThis().getRole()).isEqualTo("REMOVED");
          }
          cluster.restart("n-3", false);
          await("rejoined", () -> admin().list().size() == 4);
          assertThat(member("n-3").getId()).isNotEqualTo(old.getId());
          assertThat(member("n-3").getSlot()).isNotEqualTo(old.getSlot());
          verifyFiles();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void removedNodeOnAFullDiskExitsAndRejoinsOnceThereIsSpace(boolean connectedAtStart) {
    run(
        () -> {
          grow(4);
          writeFiles();
          cluster.kill("n-3");
          admin().remove(List.of("n-3"));
          await("removed", () -> admin().list().size() == 3);
          pause(30);
        });
    SimDisk disk = cluster.disks.get("n-3");
    cluster.restart("n-3", false);
    if (!connectedAtStart) {
      cluster.cutAllLinks(Duration.ofSeconds(30));
    }
    disk.capacityBytes = 0;
    cluster.inClientThoughSomeHalt(() -> pause(30));
    assertThat(cluster.haltedBy("n-3"))
        .contains(connectedAtStart ? "No space left" : "was removed");

    disk.capacityBytes = Simulation.ROOMY;
    cluster.restart("n-3", false);
    run(
        () -> {
          await("rejoined", () -> admin().list().size() == 4);
          verifyFiles();
        });
  }

  @Test
  void silentVoterIsMarkedOutAndInAgainButNeverRemoved() {
    cluster.settings = _ -> new MemberSettings("", "", 0, OUT_AFTER);
    run(
        () -> {
          writeFiles();
          grow(4);
          cluster.kill("n-2");
          pause(25);
          assertThat(member("n-2").getOut()).isFalse();
          assertThat(status("n-2").getSilentMs()).isGreaterThan(20_000);
          pause(10);
          assertThat(member("n-2").getOut()).isTrue();
          pause(55);
          assertThat(status("n-3").getBlocks()).isEqualTo(FILES);
          assertThat(voters()).containsExactly("n-0", "n-1", "n-3");
          pause(60);
          long id = member("n-2").getId();
          cluster.restart("n-2", false);
          await("in", () -> !member("n-2").getOut());
          assertThat(member("n-2").getId()).isEqualTo(id);
        });
  }

  @Test
  void bareScaleDownIsReportedAndItsLastCopiesCannotBeRemoved() {
    cluster.settings = _ -> new MemberSettings("", "", 0, OUT_AFTER);
    run(
        () -> {
          grow(9);
          writeFiles();
          names(3, 9).forEach(cluster::kill);
          pause(60);
          assertThat(cluster.client.status().getNodesCount()).isEqualTo(9);
          assertThat(cluster.client.status().getUnavailableBlocks()).isPositive();
          assertRejected(Errno.EPERM, "last copies", () -> admin().remove(names(3, 9)));
          names(3, 9).forEach(name -> cluster.restart(name, false));
          pause(10);
          assertThat(cluster.client.status().getUnavailableBlocks()).isZero();
          verifyFiles();
        });
  }

  @Test
  void leavingNodesThatDieWithLastCopiesStayMembers() {
    run(
        () -> {
          grow(9);
          writeFiles();
          admin().remove(names(3, 9));
          names(3, 9).forEach(cluster::kill);
          pause(100);
          assertThat(admin().list())
              .anyMatch(member -> member.getWaitingFor().contains("blocks to move"));
          names(3, 9).forEach(name -> cluster.restart(name, false));
          await(
              "removed",
              () -> admin().list().stream().noneMatch(member -> member.getMember().getLeaving()));
          verifyFiles();
        });
  }

  @Test
  void removalWaitsForUploadsThatAreNotCommitted() {
    cluster.settings =
        name -> new MemberSettings("", "", name.compareTo("n-3") < 0 ? 1 : 10_000, OUT_AFTER);
    run(
        () -> {
          grow(6);
          try (SandFile file = create(0)) {
            file.write(ByteBuffer.wrap(content(0)));
            pause(1);
            admin().remove(names(3, 6));
            pause(20);
          }
          await("removed", () -> admin().list().size() == 3);
          names(3, 6).forEach(cluster::kill);
          verify(0);
        });
  }

  @Test
  void heldUploadDelaysARemovalUntilItsClientIsGone() {
    run(
        () -> {
          grow(4);
          admin().remove(List.of("n-3"));
          Command hold =
              Command.newBuilder()
                  .setRetainOrphans(RetainOrphans.newBuilder().setHolder(7).setLowestBlock(1))
                  .build();
          try (RpcClient link = cluster.link("n-0", "")) {
            for (int i = 0; i < 5; i++) {
              link.call(
                      Header.newBuilder().setMutate(Mutate.newBuilder().setCommand(hold)),
                      cluster.deadline(Duration.ofSeconds(5)))
                  .close();
              pause(10);
            }
          }
          assertThat(status("n-3").getWaitingFor()).contains("clients to commit");
          pause(55);
          assertThat(admin().list()).hasSize(3);
        });
  }

  @Test
  void recoveryFromOneVoterKeepsTheBlocksOfStorageNodes() {
    run(
        () -> {
          grow(5);
          writeFiles();
          pause(3);
          names(0, 5).forEach(cluster::kill);
          names(1, 3).forEach(name -> cluster.disks.get(name).wipe());
          Profile raft = Profile.named("raft");
          Random random = new Random(2);
          SimDisk survivor = cluster.disks.get("n-0");
          raft.standAlone(survivor, random, Identities.read(survivor).orElseThrow());
          for (String name : names(3, 5)) {
            Identities.rejoin(cluster.disks.get(name), raft, random);
          }
          names(0, 5).forEach(name -> cluster.restart(name, false));
          pause(30);
          assertThat(voters()).hasSize(3);
          verifyFiles();
        });
  }

  @Test
  void supersededIdentityDoesNotRedirectItsSuccessor() {
    run(
        () -> {
          grow(4);
          NodeStatus old = cluster.node("n-3").status().ofThis();
          cluster.kill("n-3");
          cluster.add("n-3");
          pause(8);
          Hello hello =
              Hello.newBuilder()
                  .setFrom("n-3")
                  .setProfile(Profile.named("raft").id())
                  .setClusterId(old.getClusterId())
                  .setMemberId(old.getMemberId())
                  .setAddress("old-machine:9070")
                  .build();
          Header.Builder probe =
              Header.newBuilder().setProbe(Probe.newBuilder().setMemberId(old.getMemberId()));
          try (RpcClient link = cluster.link("n-0", hello);
              Frame response = link.call(probe, cluster.deadline(Duration.ofSeconds(5)))) {
            assertThat(response.header().getProbeReply().getRemoved()).isTrue();
          }
          assertThat(cluster.node("n-0").status().ofAll().getNodes(3).getAddress())
              .isEqualTo("n-3:9070");
        });
  }

  @Test
  void soleFounderAdmitsNoNode() {
    cluster = new SimCluster(1, names(0, 1), _ -> "raft");
    run(
        () -> {
          cluster.add("n-1");
          pause(5);
          assertThat(admin().list()).hasSize(1);
          await(
              "rejected",
              () ->
                  cluster
                      .node("n-1")
                      .status()
                      .ofThis()
                      .getNotReady(0)
                      .contains("lists only itself"));
        });
  }

  @Test
  void unsafeRequestsAreRejectedWithoutEffect() {
    run(
        () -> {
          writeFiles();
          grow(4);
          assertRejected(Errno.EPERM, "2 would remain", () -> admin().remove(names(2, 4)));
          assertRejected(Errno.ENOENT, "not a member", () -> admin().drain(List.of("n-3", "n-9")));
          assertRejected(Errno.EPERM, "add nodes", () -> admin().setVoters(5));
          assertRejected(
              Errno.EINVAL,
              "storage node",
              () -> cluster.client.askToStepAside(primary() + ":9070", "n-3"));
          cluster.kill("n-2");
          assertRejected(Errno.EPERM, "quorum", () -> admin().drain(List.of("n-1")));
          assertThat(admin().list())
              .allMatch(member -> Configurations.isActive(member.getMember()));
        });
  }

  @Test
  void capacityCountsUnequalDisksAndOnlyActiveNodes() {
    run(
        () -> {
          grow(5);
          names(0, 5).forEach(name -> cluster.disks.get(name).capacityBytes = 600 << 20);
          cluster.disks.get("n-3").capacityBytes = 300 << 20;
          assertThat(cluster.client.statfs().getCapacityBytes()).isEqualTo(900 << 20);
          admin().drain(List.of("n-4"));
          pause(2);
          assertThat(cluster.client.statfs().getCapacityBytes()).isEqualTo(700 << 20);
        });
  }

  @Test
  void fullPrimaryHandsOverSoThatWritesContinue() {
    run(
        () -> {
          grow(5);
          String full = primary();
          cluster.disks.get(full).capacityBytes = cluster.disks.get(full).used() + (512 << 10);
          pause(15);
          writeFiles();
          assertThat(primary()).isNotEqualTo(full);
        });
  }

  @Test
  void chainRejectsChangesAndNewNodes() {
    cluster = new SimCluster(1, SimCluster.NAMES, _ -> "chain");
    cluster.inClientThoughSomeHalt(
        () -> {
          write(0);
          cluster.add("n-3");
          assertRejected(Errno.EOPNOTSUPP, "fixed membership", () -> admin().drain(List.of("n-1")));
          assertThat(cluster.haltedBy("n-3")).contains("fixed membership");
        });
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private void run(SimCluster.Step step) {
    cluster.inClient(step);
  }

  private void pause(int seconds) {
    cluster.sleep(Duration.ofSeconds(seconds));
  }

  private void await(String what, Condition condition) throws IOException {
    Deadline deadline = cluster.deadline(Duration.ofSeconds(150));
    while (!condition.holds()) {
      if (deadline.passed()) {
        throw new AssertionError("not " + what + ": " + admin().list());
      }
      pause(1);
    }
  }

  private static void assertRejected(Errno errno, String text, SimCluster.Step request) {
    assertThatThrownBy(request::run)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).as(e.getMessage()).isEqualTo(errno))
        .hasMessageContaining(text);
  }

  private static List<String> names(int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> "n-" + i).toList();
  }

  private void grow(int nodes) throws IOException {
    names(cluster.disks.size(), nodes).forEach(cluster::add);
    pause(8);
    assertThat(admin().list()).hasSize(nodes);
  }

  private ClusterMembers admin() {
    return cluster.client.members();
  }

  private MemberStatus status(String name) throws IOException {
    return admin().list().stream()
        .filter(member -> member.getMember().getName().equals(name))
        .findAny()
        .orElseThrow();
  }

  private Member member(String name) throws IOException {
    return status(name).getMember();
  }

  private List<String> voters() throws IOException {
    return admin().list().stream()
        .map(MemberStatus::getMember)
        .filter(member -> !member.getLearner())
        .map(Member::getName)
        .sorted()
        .toList();
  }

  private String primary() throws IOException {
    return cluster.node("n-0").status().ofThis().getPrimary();
  }

  private static byte[] content(int file) {
    byte[] bytes = new byte[BLOCK_BYTES];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  private SandFile create(int file) throws IOException {
    return cluster.client.open("/f" + file, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644);
  }

  private void write(int number) throws IOException {
    try (SandFile file = create(number)) {
      file.write(ByteBuffer.wrap(content(number)));
    }
  }

  private void verify(int number) throws IOException {
    ByteBuffer found = ByteBuffer.allocate(BLOCK_BYTES);
    try (SandFile file = cluster.client.open("/f" + number, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      file.read(found);
    }
    assertThat(Arrays.equals(found.array(), content(number))).as("file %d", number).isTrue();
  }

  private void writeFiles() throws IOException {
    for (int i = 0; i < FILES; i++) {
      write(i);
    }
  }

  private void verifyFiles() throws IOException {
    for (int i = 0; i < FILES; i++) {
      verify(i);
    }
  }
}
