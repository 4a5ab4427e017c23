package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.block.BlockStore;
import io.sandstore.block.FileBlockStore;
import io.sandstore.block.HolderMask;
import io.sandstore.block.Repair;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.node.Inspection;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimNetwork;
import io.sandstore.sim.SimProcess;
import io.sandstore.sim.World;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every disk comes to hold what it should, whatever happened to it. */
class RepairTest {

  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);
  private static final Predicate<String> BLOCK = path -> path.startsWith("blocks/");

  private final byte[] content = new byte[150_000];
  private final SimCluster cluster = new SimCluster(1);

  RepairTest() {
    new Random(1).nextBytes(content);
    cluster.inClient(() -> write("/f"));
    cluster.awaitWhole();
  }

  private void write(String path) throws IOException {
    write(cluster, path);
  }

  private void write(SimCluster into, String path) throws IOException {
    try (SandFile file = into.client.open(path, CREATE, 0644)) {
      file.write(ByteBuffer.wrap(content));
    }
  }

  private byte[] read(String path) throws IOException {
    return read(cluster, path);
  }

  private byte[] read(SimCluster from, String path) throws IOException {
    ByteBuffer read = ByteBuffer.allocate(content.length);
    try (SandFile file = from.client.open(path, Set.of(OpenFlag.O_RDONLY), 0)) {
      while (read.hasRemaining() && file.read(read) > 0) {
        // Until all is there.
      }
    }
    return read.array();
  }

  /** Blocks on a disk. */
  private long holds(String name) {
    return cluster.disks.get(name).files("blocks/");
  }

  private void await(String what, BooleanSupplier condition) {
    assertThat(cluster.world.run(Duration.ofMinutes(5).toNanos(), condition)).as(what).isTrue();
  }

  private Inspection inspect(String name) {
    return cluster.node(name).inspect().orElseThrow();
  }

  /** Nobody reads it: scrubbing finds it. */
  @Test
  void aDamagedBlockIsReplacedByAnotherHoldersCopy() {
    assertThat(cluster.disks.get("n-1").flipBit(BLOCK)).isNotNull();
    assertThat(cluster.whole()).as("one disk is not as it should be").isFalse();
    cluster.awaitWhole();
    assertThat(inspect("n-1").blocks().health().corruptFound()).isEqualTo(1);
    assertThat(inspect("n-1").blocks().health().corruptRepaired()).isEqualTo(1);
    cluster.inClient(() -> assertThat(read("/f")).isEqualTo(content));
  }

  /** Scrubbing comes to it after days, where there are many. */
  @Test
  void aBlockThatAReaderMissesAtItsHolderIsReplacedAtOnce() throws Exception {
    CalmCluster calm = new CalmCluster(Map.of("SANDSTORE_SCRUB_MS", "60000"));
    calm.run(
        host -> {
          calm.awaitAll(host);
          SandstoreClient client =
              new SandstoreClient(host, ClientConfig.of("sandstore-1:9070").withSeedsOnly());
          try (SandFile file = client.open("/f", CREATE, 0644)) {
            file.write(ByteBuffer.wrap(content));
          }
          host.clock().sleep(Duration.ofSeconds(1));
          assertThat(calm.disk("sandstore-1").lose("blocks/")).isTrue();

          assertThat(client.readAll("/f")).isEqualTo(content);

          host.clock().sleep(Duration.ofSeconds(1));
          assertThat(calm.disk("sandstore-1").files("blocks/")).isOne();
        });
  }

  @Test
  void aMomentWithoutMemoryEndsNoRepair() {
    SimDisk disk = cluster.disks.get("n-1");
    assertThat(disk.flipBit(BLOCK)).isNotNull();
    AtomicInteger lacking = new AtomicInteger(1);
    disk.observer =
        (change, path) -> {
          if (BLOCK.test(path) && lacking.getAndDecrement() > 0) {
            throw new OutOfMemoryError("Cannot reserve direct buffer memory (simulated)");
          }
        };
    cluster.awaitWhole();
  }

  /** Its disk says so each time; others read it meanwhile. */
  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash"})
  void aBlockThatCannotBeReadIsReplaced(String profile) {
    SimCluster damaged = new SimCluster(1, SimCluster.NAMES, name -> profile);
    damaged.inClient(() -> write(damaged, "/f"));
    damaged.awaitWhole();
    for (String name : List.of("n-0", "n-1")) {
      long repaired = 0;
      for (int i = 0; i < 50 && repaired == 0; i++) { // one that is in a block's bytes
        assertThat(damaged.disks.get(name).loseSector(BLOCK)).isNotNull();
        damaged.inClient(() -> assertThat(read(damaged, "/f")).isEqualTo(content));
        damaged.awaitWhole();
        repaired = damaged.node(name).inspect().orElseThrow().blocks().health().corruptRepaired();
      }
      assertThat(repaired).isEqualTo(1);
    }
  }

  /** Who only tries to replace that one does nothing else for its disk any more. */
  @Test
  void aBlockThatNobodyHasWholeKeepsNoOtherFromBeingReplaced() {
    long lost = inspect("n-0").namespace().blocksAfter(0, 1).getFirst();
    Predicate<String> isLost = path -> path.endsWith("%016x".formatted(lost));
    List<String> holders =
        SimCluster.NAMES.stream()
            .filter(name -> cluster.disks.get(name).flipBit(isLost) != null)
            .toList();
    String one = holders.getFirst();
    await(
        "they found it",
        () -> holders.stream().allMatch(n -> inspect(n).blocks().health().corruptFound() > 0));
    cluster.inClient(() -> write("/g"));
    await("there is another", () -> holds(one) > 1);
    assertThat(cluster.disks.get(one).flipBit(BLOCK.and(isLost.negate()))).isNotNull();
    await("that one is whole", () -> inspect(one).blocks().health().corruptRepaired() == 1);
  }

  /** Each request makes the other holder notice its own loss and send requests in turn. */
  @ParameterizedTest
  @ValueSource(strings = {"corrupt", "missing at start", "corrupt with a node down"})
  void aBlockThatNoNodeCanSupplyIsRequestedRarely(String fault) {
    await(
        "all have all",
        () -> cluster.disks.values().stream().allMatch(d -> d.files("blocks/") == 3));
    await("all are counted", () -> inspect("n-0").underReplicated() == 0);
    long lost = inspect("n-0").namespace().blocksAfter(0, 1).getFirst();
    for (String name : SimCluster.NAMES) {
      SimDisk disk = cluster.disks.get(name);
      if (fault.startsWith("missing")) {
        assertThat(disk.lose("blocks/")).isTrue();
        cluster.restart(name, false);
      } else if (fault.endsWith("down") && name.equals("n-2")) {
        cluster.kill(name);
      } else {
        assertThat(disk.flipBit(path -> path.endsWith("%016x".formatted(lost)))).isNotNull();
      }
    }
    AtomicInteger requests = new AtomicInteger();
    cluster.network.observer = sent -> requests.addAndGet(sent.header().hasReadBlock() ? 1 : 0);
    cluster.world.run(Duration.ofSeconds(20).toNanos(), () -> requests.get() > 1000);
    requests.set(0);
    cluster.world.run(Duration.ofSeconds(12).toNanos(), () -> requests.get() > 1000);
    // A block that is recorded as lost is not requested at all.
    assertThat(requests.get()).isBetween(fault.endsWith("down") ? 1 : 0, 30);

    if (fault.endsWith("down")) {
      cluster.restart("n-2", false);
      await("it is repaired", () -> inspect("n-0").blocks().health().corruptRepaired() == 1);
    }
  }

  @Test
  void oldBlocksAreScrubbedAgainWhileNewOnesArriveFasterThanTheScrubberReads() throws IOException {
    World world = new World(1);
    Host host = new SimProcess(world, "n-0", new SimNetwork(world)).host;
    SimDisk disk = new SimDisk(new Random(1));
    BlockStore store = new FileBlockStore(host, disk, 0);
    ByteBuffer data = ByteBuffer.wrap(content);
    store.put(1, data, ChunkSums.of(data, Telemetry.NONE));
    Repair repair =
        new Repair(host, new Alone(), 7, new Growing(world), store, Repair.Pace.standard(), false);
    repair.start();
    world.run(Duration.ofSeconds(5).toNanos(), () -> false);
    assertThat(disk.flipBit(BLOCK)).isNotNull();
    assertThat(world.run(Duration.ofMinutes(5).toNanos(), () -> repair.corruptFound() > 0))
        .isTrue();
    repair.close();
  }

  /** Gains 1,000 blocks a second. Only the first block is on this node. */
  private record Growing(World world) implements Catalog {
    @Override
    public Configuration configuration() {
      return new TwoBlocks().configuration();
    }

    @Override
    public OptionalLong where(long block) {
      return new TwoBlocks().where(block);
    }

    @Override
    public int blockLength(long block) {
      return 150_000;
    }

    @Override
    public long lastBlock() {
      return 1000 + Duration.ofNanos(world.nowNanos()).toMillis();
    }

    @Override
    public List<Long> blocksAfter(long block, int atMost) {
      return LongStream.rangeClosed(block + 1, lastBlock()).limit(atMost).boxed().toList();
    }

    @Override
    public List<Long> underReplicatedAfter(long block, int atMost) {
      return List.of();
    }

    @Override
    public long blockFloor() {
      return 1;
    }
  }

  /** Without a primary, say, nobody can be told what was copied. */
  @Test
  void whatCannotBeAnnouncedKeepsNothingFromBeingReadForDamage() throws IOException {
    World world = new World(1);
    Host host = new SimProcess(world, "n-0", new SimNetwork(world)).host;
    SimDisk disk = new SimDisk(new Random(1));
    BlockStore store = new FileBlockStore(host, disk, 0);
    for (long block : List.of(1L, 2L)) {
      ByteBuffer data = ByteBuffer.wrap(content);
      store.put(block, data, ChunkSums.of(data, Telemetry.NONE));
    }
    assertThat(disk.flipBit(path -> path.endsWith("%016x".formatted(1)))).isNotNull();
    Repair repair =
        new Repair(host, new Alone(), 7, new TwoBlocks(), store, Repair.Pace.standard(), false);
    repair.start();
    boolean found = world.run(Duration.ofMinutes(1).toNanos(), () -> repair.corruptFound() > 0);
    assertThat(found).isTrue();
    repair.close();
  }

  /** Nobody answers. */
  private static final class Alone implements Cluster {
    @Override
    public String self() {
      return "n-0";
    }

    @Override
    public RpcClient peer(String name) throws IOException {
      throw new LostException("alone");
    }

    @Override
    public Outcome mutate(Command command, Deadline deadline) throws IOException {
      throw new LostException("alone");
    }

    @Override
    public Answer ask(Query query, Deadline deadline) throws IOException {
      throw new LostException("alone");
    }
  }

  /** The first one is here, the second one should be. */
  private record TwoBlocks() implements Catalog {
    @Override
    public Configuration configuration() {
      return Configurations.founders(List.of(Member.newBuilder().setId(7).setName("n-0").build()));
    }

    @Override
    public OptionalLong where(long block) {
      return OptionalLong.of(block == 1 ? new HolderMask().everywhere(configuration()) : 0);
    }

    @Override
    public int blockLength(long block) {
      return 150_000;
    }

    @Override
    public List<Long> blocksAfter(long block, int atMost) {
      return LongStream.of(1, 2).filter(id -> id > block).limit(atMost).boxed().toList();
    }

    @Override
    public List<Long> underReplicatedAfter(long block, int atMost) {
      return block < 2 ? List.of(2L) : List.of();
    }

    @Override
    public long blockFloor() {
      return 1;
    }
  }

  /** A reader retries, with pauses, until the loss is recorded. */
  @Test
  void aBlockThatNobodyHasIsNotAskedForWithoutAPause() {
    SimCluster.NAMES.forEach(cluster::kill);
    SimCluster.NAMES.forEach(name -> assertThat(cluster.disks.get(name).lose("blocks/")).isTrue());
    SimCluster.NAMES.forEach(name -> cluster.restart(name, false));
    cluster.inClient(() -> cluster.client.stat("/f")); // they are up again
    AtomicInteger asked = new AtomicInteger();
    cluster.network.observer =
        sent -> {
          if (sent.from().name.equals("client")) {
            asked.incrementAndGet();
          }
        };
    cluster.inClient(() -> assertThatThrownBy(() -> read("/f")).isInstanceOf(PosixException.class));
    assertThat(asked.get()).isBetween(10, 1500);
  }

  @Test
  void whatWasWrittenWhileAHolderWasAwayComesToItLater() {
    long before = holds("n-2");
    cluster.kill("n-2");
    cluster.inClient(() -> write("/g"));
    cluster.restart("n-2", true);
    await("it has them", () -> holds("n-2") == 2 * before);
    cluster.awaitWhole();
  }

  /** Asked for every second of so many blocks, it would cost a minute. */
  @Test
  void aSilentHolderCostsWhoFetchesOneSlowAnswerAndNotOneABlock() {
    String primary = cluster.primary();
    List<String> others = SimCluster.NAMES.stream().filter(n -> !n.equals(primary)).toList();
    String away = others.getFirst();
    cluster.kill(away);
    cluster.inClient(
        () -> {
          for (int i = 0; i < 200; i++) {
            write("/" + i);
          }
        });
    cluster.network.cut(others.getLast(), away);

    cluster.restart(away, false);

    cluster.world.run(Duration.ofSeconds(8).toNanos(), () -> false);
    assertThat(holds(away)).isEqualTo(holds(primary));
  }

  @Test
  void aDamagedSnapshotOfThePrimaryIsCountedAndANewDiskGetsAnother() {
    String primary = cluster.primary();
    String wiped = primary.equals("n-0") ? "n-1" : "n-0";
    cluster.inClient(
        () -> {
          for (int i = 0; i < 200; i++) {
            cluster.client.symlink("x".repeat(4000), "/" + i);
          }
          cluster.sleep(Duration.ofSeconds(30)); // each has had its turn
        });
    cluster.kill(wiped);
    cluster.disks.get(wiped).wipe();
    assertThat(cluster.disks.get(primary).flipBit(path -> path.startsWith("raft/snapshot-")))
        .isNotNull();

    cluster.restart(wiped, false);

    cluster.awaitWhole();
    cluster.inClient(
        () -> assertThat(cluster.node(primary).status().ofThis().getSnapshotsDamaged()).isOne());
  }

  @Test
  void aWipedDiskIsFilledAgain() {
    cluster.kill("n-0");
    cluster.disks.get("n-0").wipe();
    long before = holds("n-1");
    cluster.restart("n-0", false);
    await("it has what the others have", () -> holds("n-0") == before);
    cluster.awaitWhole();
    cluster.inClient(() -> assertThat(read("/f")).isEqualTo(content));
  }

  /** Whoever replaces disks one after the other waits for that. */
  @Test
  void aNodeWithANewDiskIsNotReadyBeforeItHasItsBlocks() {
    cluster.kill("n-0");
    cluster.disks.get("n-0").wipe();
    long before = holds("n-1");
    cluster.restart("n-0", false);
    await(
        "all are ready",
        () -> {
          List<Inspection> all = cluster.inspections();
          return all.size() == 3 && all.stream().allMatch(Inspection::ready);
        });
    assertThat(holds("n-0")).isGreaterThanOrEqualTo(before);
  }

  /** One that came too late to be counted, say; with three members all are holders. */
  @Test
  void aCopyTooManyLeavesTheDisk() {
    List<String> names = List.of("n-0", "n-1", "n-2", "n-3", "n-4");
    SimCluster five = new SimCluster(1, names, name -> "raft");
    five.inClient(
        () -> {
          try (SandFile file = five.client.open("/f", CREATE, 0644)) {
            file.write(ByteBuffer.wrap(content));
          }
        });
    five.awaitWhole();
    Inspection primary = five.node(five.primary()).inspect().orElseThrow();
    long block = primary.namespace().blocksAfter(0, 1).getFirst();
    Inspection spare =
        five.inspections().stream().filter(i -> !i.blocks().has(block)).findFirst().orElseThrow();
    five.inClient(
        () -> {
          spare.blocks().sink().stage(block, content);
          spare.blocks().sink().writeStaged();
        });
    assertThat(spare.blocks().has(block)).isTrue();
    boolean gone =
        five.world.run(Duration.ofMinutes(5).toNanos(), () -> !spare.blocks().has(block));
    assertThat(gone).as("it is gone").isTrue();
    five.awaitWhole();
  }

  @Test
  void whatNothingRefersToLeavesEveryDisk() {
    cluster.inClient(() -> cluster.client.unlink("/f"));
    await("they are gone", () -> SimCluster.NAMES.stream().allMatch(name -> holds(name) == 0));
    cluster.awaitWhole();
  }
}
