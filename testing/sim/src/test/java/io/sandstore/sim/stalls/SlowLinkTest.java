package io.sandstore.sim.stalls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Slow is not silent: blocks of the size that is shipped, over links that take seconds for them.
 * Judged in virtual time, by what the link needs for the bytes alone.
 */
class SlowLinkTest {

  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);
  private static final int FILES = 12;

  private final SimCluster cluster = new SimCluster(1);
  private final ClientConfig config = ClientConfig.of(cluster.seeds());
  private final SandstoreClient client = cluster.anotherClient(config);
  private final byte[] content = new byte[config.blockBytes()];

  SlowLinkTest() {
    new Random(1).nextBytes(content);
    cluster.awaitWhole();
  }

  private interface Work {
    void on(String path) throws IOException;
  }

  private void write(String path) throws IOException {
    try (SandFile file = client.open(path, CREATE, 0644)) {
      file.write(ByteBuffer.wrap(content));
    }
  }

  private void read(String path) throws IOException {
    assertThat(Arrays.mismatch(client.readAll(path), content)).isEqualTo(-1);
  }

  /** How long it takes for all files at once. */
  private Duration ofAll(Work work) {
    AtomicInteger next = new AtomicInteger();
    return timeOf(() -> cluster.atOnce(FILES, () -> work.on("/" + next.getAndIncrement())));
  }

  private Duration timeOf(SimCluster.Step step) {
    long begin = cluster.world.nowNanos();
    cluster.inClient(step);
    return Duration.ofNanos(cluster.world.nowNanos() - begin);
  }

  /** Half as much again as all files take at this rate. */
  private Duration allowed(long bytesPerSecond) {
    return Duration.ofMillis(1500L * FILES * content.length / bytesPerSecond);
  }

  @ParameterizedTest
  @ValueSource(longs = {5_000_000, 1_000_000, 500_000})
  @Tag("long")
  @Tag("scenarios")
  void aClientWritesAtAboutTheRateOfItsLink(long rate) {
    cluster.network.throttle("client", rate);

    assertThat(ofAll(this::write)).isLessThan(allowed(rate));
  }

  @ParameterizedTest
  @ValueSource(longs = {5_000_000, 1_000_000, 500_000})
  @Tag("long")
  @Tag("scenarios")
  void aClientReadsAtAboutTheRateOfItsLink(long rate) {
    ofAll(this::write);
    cluster.network.throttle("client", rate);

    assertThat(ofAll(this::read)).isLessThan(allowed(rate));
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void whereMostHoldersAreSlowTheyAreWaitedFor() {
    cluster.network.throttle("n-1", 2_000_000);
    cluster.network.throttle("n-2", 2_000_000);

    ofAll(this::write);

    ofAll(this::read);
  }

  @ParameterizedTest
  @ValueSource(longs = {5_000_000, 1_000_000})
  @Tag("long")
  @Tag("scenarios")
  void aNewDiskIsFilledAtAboutTheRateOfItsLink(long rate) {
    ofAll(this::write);
    cluster.kill("n-2");
    cluster.disks.get("n-2").wipe();
    cluster.network.throttle("n-2", rate);

    cluster.restart("n-2", false);

    SimDisk disk = cluster.disks.get("n-2");
    cluster.world.run(allowed(rate).toNanos(), () -> disk.files("blocks/") == FILES);
    assertThat(disk.files("blocks/")).isEqualTo(FILES);
  }

  /** Patience is for a cluster that takes something. */
  @Test
  void blocksThatWaitForTheirTurnFailTogetherWhenNothingIsStored() {
    Work refused =
        path -> {
          SandFile file = client.open(path, CREATE, 0644);
          cluster.sleep(Duration.ofSeconds(1)); // all are open
          SimCluster.NAMES.forEach(name -> cluster.network.cut("client", name));
          file.write(ByteBuffer.wrap(content));
          assertThatThrownBy(file::close).isInstanceOf(PosixException.class);
        };

    assertThat(ofAll(refused)).isLessThan(config.timeout().plusSeconds(5));
  }

  @Test
  void aClientWithoutAClusterEndsWithinOneTimeLimitHoweverManyFilesItHas() {
    leaveOpen(200);
    SimCluster.NAMES.forEach(cluster::kill);

    Duration took =
        timeOf(() -> assertThatThrownBy(client::close).isInstanceOf(PosixException.class));

    assertThat(took).isLessThan(config.timeout().plusSeconds(5));
  }

  private void leaveOpen(int files) {
    cluster.inClient(
        () -> {
          for (int i = 0; i < files; i++) {
            client.open("/" + i, CREATE, 0644).write(ByteBuffer.allocate(1));
          }
        });
  }

  @Test
  void aBlockThatCannotBeHadHoldsUpNoReaderOfAnother() {
    cluster.inClient(() -> write("/0"));
    cluster.awaitWhole();
    cluster.disks.get("n-0").lose("blocks/");
    cluster.disks.get("n-1").lose("blocks/");
    cluster.kill("n-2");
    cluster.inClient(() -> write("/1"));
    AtomicInteger readers = new AtomicInteger();

    ofAll(
        path -> {
          if (readers.incrementAndGet() < FILES) {
            assertThatThrownBy(() -> read("/0")).isInstanceOf(PosixException.class);
            return;
          }
          cluster.sleep(Duration.ofSeconds(1)); // the others are at it
          Deadline soon = cluster.deadline(Duration.ofSeconds(1));
          try (SandFile file = client.open("/1", Set.of(OpenFlag.O_RDONLY), 0)) {
            file.read(ByteBuffer.allocate(100));
          }
          assertThat(soon.passed()).isFalse();
        });
  }
}
