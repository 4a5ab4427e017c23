package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.config.SpaceLimits;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Fills a disk, heap or quota, and checks that its space can be recovered. */
class FullClusterTest {
  private static final long MIB = 1 << 20;
  private static final Duration INTERVAL = Duration.ofSeconds(10);
  private static final int DIRECTORIES = 3;

  private enum Resource {
    DISK,
    HEAP,
    QUOTA
  }

  private final List<String> files = new ArrayList<>();
  private SimCluster cluster;
  private SandstoreClient client;
  private Resource resource;
  private int created;

  private void start(long seed, String profile, Resource scarce) {
    cluster = new SimCluster(seed, SimCluster.NAMES, _ -> profile);
    client = cluster.client;
    resource = scarce;
    files.clear();
    if (scarce == Resource.DISK) {
      // The headroom leaves about 8 MiB.
      cluster.space = SpaceLimits.of(Map.of("SANDSTORE_EVICTION", "1Gi"));
      cluster.disks.values().forEach(disk -> disk.capacityBytes = 2056 * MIB * 100 / 99);
    }
    cluster.awaitWhole();
    cluster.limitStates(scarce == Resource.HEAP ? 2 * MIB : Long.MAX_VALUE);
    cluster.inClient(
        () -> {
          for (int i = 0; i < DIRECTORIES; i++) {
            client.mkdirs("/q/" + i);
          }
          if (scarce == Resource.QUOTA) {
            new Quotas(client).setForDirectory("/q", 6 * MIB, Quotas.UNLIMITED);
          }
        });
  }

  /** Takes a unit of the scarce resource, and returns the path that holds it. */
  private String add() throws IOException {
    created++;
    String path = "/q/" + created % DIRECTORIES + "/f" + created;
    if (resource == Resource.HEAP) {
      client.symlink("t".repeat(4000), path);
    } else {
      write(path, 60_000);
    }
    return path;
  }

  private void write(String path, int bytes) throws IOException {
    try (SandFile file = client.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(bytes));
    }
  }

  /** Repeats a step, and returns the message of the first rejection for lack of space, or "". */
  private String rejection(int times, SimCluster.Step step) {
    StringBuilder message = new StringBuilder();
    cluster.inClient(
        () -> {
          try {
            for (int i = 0; i < times; i++) {
              step.run();
            }
          } catch (PosixException e) {
            assertThat(e.errno()).as("%s", e).isIn(Errno.ENOSPC, Errno.EDQUOT);
            message.append(e.getMessage());
          }
        });
    return message.toString();
  }

  private void fill() {
    assertThat(rejection(1000, () -> files.add(add()))).isNotEmpty();
    if (resource == Resource.DISK) {
      // Small files continue into the reserve, until commands are rejected too.
      assertThat(rejection(1000, () -> write("/small" + created++, 4000))).isNotEmpty();
    }
  }

  private void deleteFile() throws IOException {
    client.unlink(files.getFirst());
    files.removeFirst();
  }

  private void pass(Duration time) {
    cluster.inClient(() -> cluster.sleep(time));
  }

  @ParameterizedTest
  @CsvSource({"raft, DISK", "large, DISK", "raft, HEAP"})
  void deletedFilesFreeTheirSpaceAfterTheScheduledLifetime(String profile, Resource scarce) {
    start(1, profile, scarce);
    assertThat(rejection(60, () -> files.add(add()))).isEmpty();
    cluster.inClient(() -> new Schedules(client).set("/q", INTERVAL, INTERVAL));
    fill();
    assertThat(rejection(scarce == Resource.HEAP ? 30 : 60, this::deleteFile)).isEmpty();

    pass(Duration.ofSeconds(90));

    assertThat(rejection(10, () -> files.add(add()))).isEmpty();
    cluster.inClient(() -> assertThat(new Snapshots(client).list("/q")).isNotEmpty());
  }
}
