package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.host.DiskFile;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.Build;
import io.sandstore.node.Inspection;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimSortedStore;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Converts simulated clusters to the profile large, with a {@link SimSortedStore} each. */
@Tag("slow")
class ProfileChangeTest {

  private static final int FILES = 6;

  private final Map<String, String> profiles = new HashMap<>();
  private String first = "raft";
  private String target = "large";
  private SimCluster cluster = cluster(SimCluster.NAMES);
  private int directories;

  private SimCluster cluster(List<String> names) {
    profiles.clear();
    SimCluster started = new SimCluster(1, names, name -> profiles.getOrDefault(name, first));
    started.adapt = SimSortedStore::in;
    return started;
  }

  /** Every other one is small enough to travel in the log. */
  private static byte[] content(int number) {
    byte[] bytes = new byte[number % 2 == 0 ? 100 : 9000];
    new Random(number).nextBytes(bytes);
    Arrays.fill(bytes, 0, bytes.length / 2, (byte) 0); // For a codec.
    return bytes;
  }

  private void write(String path, int number) throws IOException {
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
    try (SandFile file = cluster.client.open(path, flags, 0644)) {
      file.write(ByteBuffer.wrap(content(number)));
    }
  }

  private void fill() throws IOException {
    SandstoreClient client = cluster.client;
    client.mkdir("/d", 0755);
    for (int i = 0; i < FILES; i++) {
      write("/d/" + i, i);
    }
    client.xattrs("/d").set("user.note", content(0));
    new Quotas(client).setForDirectory("/d", 1 << 20, FILES);
    new Snapshots(client).create("/d", "s");
    new Workspaces(client).clone("/d", "/clone");
    new AccountBook(client).addGroup("staff", 50);
    write("/d/1", 99); // The snapshot now has saved rows.
  }

  private void verify() throws IOException {
    SandstoreClient client = cluster.anotherClient();
    for (int i = 0; i < FILES; i++) {
      assertThat(client.readAll("/d/" + i)).isEqualTo(content(i == 1 ? 99 : i));
      assertThat(client.readAll("/d/.snapshots/s/" + i)).isEqualTo(content(i));
      assertThat(client.readAll("/clone/" + i)).isEqualTo(content(i));
    }
    assertThat(client.xattrs("/d").get("user.note")).isEqualTo(content(0));
    assertThat(new Workspaces(client).source("/clone")).isEqualTo("/d");
    assertThat(new AccountBook(client).find(Account.KindCase.GROUP, "staff")).isPresent();
    assertThatThrownBy(() -> client.mkdir("/d/beyond", 0755))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EDQUOT));
  }

  private NodeStatus status(String name) {
    try {
      return cluster.node(name).status().ofThis();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Namespace namespace(String name) {
    return cluster.node(name).inspect().orElseThrow().namespace();
  }

  private void await(String what, BooleanSupplier condition) {
    int polls = 0;
    do {
      assertThat(polls++).as(what).isLessThan(600);
      cluster.sleep(Duration.ofMillis(100));
    } while (!condition.getAsBoolean());
  }

  private void prepare() throws IOException {
    Profile profile = Profile.named(target);
    cluster.client.members().changeProfile(profile.name(), profile.line(), false);
    for (String name : cluster.disks.keySet()) {
      await(
          name + " is prepared", () -> !status(name).getConversion().getTargetProfile().isEmpty());
    }
  }

  private void convert(String name) {
    profiles.put(name, target);
    cluster.restart(name, false);
    await(name + " is ready", () -> status(name).getReady());
  }

  private boolean isPrimary(String name) {
    return cluster.node(name).inspect().map(Inspection::serves).orElse(false);
  }

  private void makePrimary(String name) throws IOException {
    await(
        "a primary",
        () -> !status(name).getPrimary().isEmpty() && isPrimary(status(name).getPrimary()));
    if (!isPrimary(name)) {
      cluster.client.askToStepAside(status(name).getPrimary() + ":9070", name);
    }
    await(name + " is the primary", () -> isPrimary(name));
  }

  /** Restarts a node after the others have dropped the entries that it lacks. */
  private void leaveBehind(String name) throws IOException {
    long last = status(name).getLastIndex();
    cluster.kill(name);
    for (String other : SimCluster.NAMES) {
      while (!other.equals(name) && status(other).getFirstIndex() <= last + 10) {
        cluster.client.mkdir("/" + directories++, 0755);
      }
    }
    cluster.restart(name, false);
  }

  private void assertConverted() {
    cluster.inClient(
        () -> {
          for (String name : cluster.disks.keySet()) {
            await(
                name,
                () -> status(name).getReady() && status(name).getConversion().getBlockFiles() == 0);
            assertThat(namespace(name).isOnDisk()).isTrue();
            assertThat(cluster.disks.get(name).list("blocks"))
                .allMatch(f -> f.endsWith(".segment"));
          }
          verify();
        });
    assertReplicasAgree();
  }

  private void assertReplicasAgree() {
    cluster.awaitWhole();
    assertThat(cluster.inspections().stream().map(node -> node.namespace().digest()).distinct())
        .hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"raft, large", "flash, large", "raft-r2, large-r2"})
  void conversionUnderLoadFailsNoRequestAndKeepsEverything(String from, String to) {
    first = from;
    target = to;
    AtomicInteger roles = new AtomicInteger();
    AtomicInteger written = new AtomicInteger();
    AtomicBoolean done = new AtomicBoolean();
    cluster.inClient(this::fill);
    cluster.inClient(
        () ->
            cluster.atOnce(
                2,
                () -> {
                  if (roles.getAndIncrement() == 0) {
                    prepare();
                    SimCluster.NAMES.forEach(this::convert);
                    done.set(true);
                  }
                  while (!done.get()) {
                    write("/load-" + written.get(), written.get());
                    written.incrementAndGet();
                    cluster.sleep(Duration.ofMillis(20));
                  }
                }));
    assertConverted();
    SimCluster.NAMES.forEach(name -> cluster.restart(name, true));
    assertConverted();
    assertThat(written.get()).isGreaterThan(10);
    cluster.inClient(
        () -> {
          for (int i = 0; i < written.get(); i++) {
            assertThat(cluster.client.readAll("/load-" + i)).isEqualTo(content(i));
          }
        });
  }

  /** With a single node, no replica can hide a loss. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void crashAtAnyWriteOfTheConversionLosesNothing(boolean powerLoss) {
    Set<String> crashedIn = new TreeSet<>();
    AtomicBoolean crashed = new AtomicBoolean(true);
    for (int changes = 0; crashed.getAndSet(false); changes++) {
      cluster = cluster(List.of("n-0"));
      cluster.inClient(
          () -> {
            fill();
            prepare();
            write("/after", 2); // Only in the log, which the new engine replays.
          });
      AtomicInteger left = new AtomicInteger(changes);
      SimDisk disk = cluster.disks.get("n-0");
      disk.observer =
          (_, path) -> {
            if (left.getAndDecrement() == 0) {
              crashedIn.add(path.replaceAll("[/.].*", ""));
              crashed.set(true);
              cluster.killFromWithin("n-0");
            }
          };
      profiles.put("n-0", target);
      cluster.restart("n-0", false);
      BooleanSupplier moved =
          () -> disk.list("blocks").stream().allMatch(f -> f.endsWith(".segment"));
      assertThat(
              cluster.world.run(
                  Duration.ofMinutes(1).toNanos(), () -> crashed.get() || moved.getAsBoolean()))
          .isTrue();
      left.set(-1);
      cluster.restart("n-0", powerLoss);
      assertConverted();
      cluster.inClient(() -> assertThat(cluster.client.readAll("/after")).isEqualTo(content(2)));
    }
    assertThat(crashedIn).contains("identity", "metadata", "raft", "blocks");
  }

  @Test
  void fsckFindsThatNodesOfBothEnginesAgree() {
    cluster.inClient(
        () -> {
          fill();
          prepare();
          convert("n-2");
          write("/d/2", 2);
          cluster.sleep(Duration.ofSeconds(5));
          Diagnostics.Options all = new Diagnostics.Options("/", true, true, FILES);
          assertThat(new Diagnostics(cluster.client).check(all, (_, _, _) -> {}).findings())
              .isEmpty();
        });
  }

  @Test
  void convertedNodeInstallsTheSnapshotOfAHeapPrimary() {
    cluster.inClient(
        () -> {
          fill();
          prepare();
          convert("n-2");
          makePrimary("n-0");
          leaveBehind("n-2");
        });
    assertReplicasAgree();
    cluster.restart("n-2", true);
    assertReplicasAgree();
    assertThat(namespace("n-2").isOnDisk()).isTrue();
  }

  @Test
  void convertedPrimaryHandsOverIfAHeapNodeNeedsASnapshot() {
    cluster.inClient(
        () -> {
          fill();
          prepare();
          convert("n-2");
          makePrimary("n-2");
          leaveBehind("n-1");
        });
    assertReplicasAgree();
    assertThat(cluster.primary()).isEqualTo("n-0");
    assertThat(namespace("n-1").isOnDisk()).isFalse();
  }

  @Test
  void lastHeapNodeRejectsASnapshotKeepsItsLogAndConverts() {
    cluster.inClient(
        () -> {
          fill();
          prepare();
          convert("n-2");
          convert("n-1");
          makePrimary("n-2");
          cluster.sleep(Duration.ofSeconds(1));
          long last = status("n-0").getLastIndex();
          leaveBehind("n-0");
          await("stranded", () -> status("n-0").getConversion().getStranded());
          cluster.sleep(Duration.ofSeconds(30));
          assertThat(status("n-0").getLastIndex()).isEqualTo(last);
          assertThat(status("n-0").getNotReadyList()).anyMatch(why -> why.contains("restart it"));
          write("/meanwhile", 1);
          convert("n-0");
        });
    assertConverted();
  }

  @Test
  void convertedPrimaryKeepsHeapMembersWithinTheirHeapUntilTheyConvert() {
    long limit = 400_000;
    byte[] value = new byte[8000];
    AtomicInteger names = new AtomicInteger();
    SimCluster.Step grow =
        () -> {
          String path = "/grown-" + names.incrementAndGet();
          cluster.client.mkdir(path, 0755);
          cluster.client.xattrs(path).set("user.value", value);
        };
    SimCluster.Step growUntilFull =
        () ->
            assertThatThrownBy(
                    () -> {
                      while (names.get() < 200) {
                        grow.run();
                      }
                    })
                .hasMessageContaining("not enough memory on n-0: finish the change");
    cluster.inClient(
        () -> {
          fill();
          prepare();
          cluster.restartWithHeap("n-0", limit);
          await("n-0 is ready", () -> status("n-0").getReady());
          convert("n-2");
          makePrimary("n-2");
          cluster.atOnce(4, growUntilFull);
          cluster.sleep(Duration.ofSeconds(1));
          assertThat(namespace("n-0").bytes()).isBetween(limit * 3 / 4, limit);
          cluster.client.rmdir("/grown-1");
          convert("n-1");
          convert("n-0");
          cluster.sleep(Duration.ofSeconds(1));
          for (int i = 0; i < 20; i++) {
            grow.run();
          }
        });
    assertConverted();
  }

  @Test
  void nodesJoinAnUpgradedClusterFromASnapshot() {
    cluster.build = new Build(FeatureLevel.RELEASE_0_5, Duration.ofSeconds(1));
    cluster.inClient(
        () -> {
          write("/old", 1);
          cluster.build = new Build(FeatureLevel.newest(), Duration.ofSeconds(1));
          SimCluster.NAMES.forEach(name -> cluster.restart(name, false));
          await(
              "the level rises",
              () -> status("n-0").getFeatureLevel() == FeatureLevel.newest().number());
          fill();
          prepare();
          profiles.put("n-3", target);
          cluster.add("n-3"); // Under a heap primary whose log began below the floor.
          await("n-3 is ready", () -> status("n-3").getReady());
          SimCluster.NAMES.forEach(this::convert);
          cluster.kill("n-1");
          cluster.disks.get("n-1").wipe();
          convert("n-1");
          assertThat(cluster.client.readAll("/old")).isEqualTo(content(1));
        });
    assertConverted();
  }

  @Test
  void corruptBlockFileIsRepairedIntoASegment() {
    cluster.inClient(
        () -> {
          fill();
          prepare();
          convert("n-0");
          // Just before its restart, or the scrubber could repair the files first.
          SimDisk disk = cluster.disks.get("n-1");
          for (String shard : disk.list("blocks")) {
            for (String name : disk.list("blocks/" + shard)) {
              try (DiskFile file = disk.open("blocks/" + shard + "/" + name, false)) {
                file.write(ByteBuffer.wrap(content(0), 0, 8), file.size() - 8);
              }
            }
          }
          convert("n-1");
          convert("n-2");
        });
    assertConverted();
    assertThat(status("n-1").getCorruptRepaired()).isGreaterThanOrEqualTo(FILES);
  }

  @Test
  void conversionKeepsEncodedBlocks(@TempDir Path directory) throws IOException {
    String both = "log = raft\ncodec = zstd\nblocks = ";
    conversionUnderLoadFailsNoRequestAndKeepsEverything(
        Files.writeString(directory.resolve("a.conf"), both + "files").toString(),
        Files.writeString(directory.resolve("b.conf"), both + "segments\nmetadata = rocksdb")
            .toString());
  }
}
