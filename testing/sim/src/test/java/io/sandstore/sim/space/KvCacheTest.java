package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Profile {@code kvcache} with one to three replicas: capacity, eviction order and lost nodes. */
class KvCacheTest {

  private static final int NODE_MIB = 32;
  private static final int VALUE_BYTES = 512 << 10;

  @TempDir Path directory;

  private CalmCluster cluster(int replicas) throws IOException {
    String shipped = Files.readString(Path.of("../../profiles/kvcache.conf"));
    Path profile =
        Files.writeString(
            directory.resolve("mine.conf"),
            shipped.replace("replicas = 1", "replicas = " + replicas));
    return new CalmCluster(
        Map.of(
            "SANDSTORE_PROFILE",
            profile.toString(),
            "SANDSTORE_MEMORY_MB",
            Integer.toString(NODE_MIB)));
  }

  private static SandstoreClient connect(CalmCluster cluster, Host host) throws Exception {
    cluster.awaitAll(host);
    SandstoreClient client = new SandstoreClient(host, ClientConfig.of(CalmCluster.seeds()));
    client.mkdir("/kv", 0755);
    client.xattrs("/kv").set(CacheFiles.MARK, new byte[0]);
    host.clock().sleep(Duration.ofSeconds(6)); // Nodes start to track reads.
    return client;
  }

  private static ByteBuffer value(String path) {
    byte[] value = new byte[VALUE_BYTES];
    Arrays.fill(value, (byte) path.hashCode());
    return ByteBuffer.wrap(value).putInt(0, path.hashCode());
  }

  private static void put(SandstoreClient client, String path) throws IOException {
    try (SandFile file =
        client.open(path + ".tmp", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(value(path));
    }
    client.rename(path + ".tmp", path);
  }

  /** Returns false if the read fails with the expected error. */
  private static boolean get(SandstoreClient client, String path, Errno miss) throws IOException {
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      ByteBuffer read = ByteBuffer.allocate(VALUE_BYTES);
      file.read(read);
      assertThat(read.flip()).isEqualTo(value(path));
      return true;
    } catch (PosixException e) {
      assertThat(e.errno()).as(e.getMessage()).isEqualTo(miss);
      return false;
    }
  }

  private static int readable(SandstoreClient client, String prefix, int count, Errno miss)
      throws IOException {
    int found = 0;
    for (int i = 0; i < count; i++) {
      found += get(client, prefix + i, miss) ? 1 : 0;
    }
    return found;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  @Tag("long")
  @Tag("scenarios")
  void hitRateIsCloseToExactLruOfTheAvailableSpace(int replicas) throws Exception {
    CalmCluster cluster = cluster(replicas);
    cluster.run(
        host -> {
          try (SandstoreClient client = connect(cluster, host)) {
            long perNode = cluster.inspections().getFirst().blocks().capacity().availableBytes();
            int capacity = (int) (perNode / VALUE_BYTES * 3 / replicas);
            LinkedHashSet<String> lru = new LinkedHashSet<>();
            Random random = new Random(replicas);
            int requests = 1000;
            int hits = 0;
            int lruHits = 0;
            for (int i = 0; i < requests; i++) {
              String path = "/kv/" + (int) (Math.pow(random.nextDouble(), 3) * 4 * capacity);
              lruHits += lru.contains(path) ? 1 : 0;
              lru.addLast(path);
              if (lru.size() > capacity) {
                lru.removeFirst();
              }
              if (get(client, path, Errno.ENOENT)) {
                hits++;
              } else {
                put(client, path);
              }
            }

            assertThat(requests - lruHits).as("misses").isGreaterThan(2 * capacity);
            assertThat(hits).isGreaterThanOrEqualTo(lruHits - requests / 100);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void lostValuesBecomeMissesAndUnmarkedFilesFailAtOnce(boolean primary) throws Exception {
    CalmCluster cluster = cluster(1);
    cluster.run(
        host -> {
          try (SandstoreClient client = connect(cluster, host)) {
            for (int i = 0; i < 30; i++) {
              put(client, "/kv/" + i);
              put(client, "/plain" + i);
            }
            String head = cluster.primary(host);
            String victim =
                cluster.names().stream()
                    .filter(name -> name.equals(head) == primary)
                    .findFirst()
                    .orElseThrow();
            cluster.kill(victim);
            host.clock().sleep(Duration.ofSeconds(8));

            Deadline soon = host.clock().deadline(Duration.ofSeconds(10));
            assertThat(readable(client, "/kv/", 30, Errno.ENOENT)).isBetween(15, 25);
            assertThat(readable(client, "/plain", 30, Errno.EIO)).isBetween(15, 25);
            assertThat(soon.passed()).isFalse();

            cluster.start(victim);
            host.clock().sleep(Duration.ofSeconds(10));
            assertThat(cluster.inspections())
                .hasSize(3)
                .allMatch(node -> node.blocks().health().complete());
            for (int i = 0; i < 30; i++) {
              put(client, "/kv/" + i);
            }
            assertThat(readable(client, "/kv/", 30, Errno.ENOENT)).isEqualTo(30);
            assertThat(cluster.inspect(victim).blocks().health().blocks()).isBetween(7L, 13L);
          }
        });
  }

  @Test
  void twoReplicasOfAFullCacheSurviveARollingRestart() throws Exception {
    CalmCluster cluster = cluster(2);
    cluster.run(
        host -> {
          try (SandstoreClient client = connect(cluster, host)) {
            for (int i = 0; i < 120; i++) {
              put(client, "/kv/" + i);
            }
            int resident = readable(client, "/kv/", 120, Errno.ENOENT);
            assertThat(resident).isBetween(80, 90);
            for (String name : cluster.names()) {
              cluster.kill(name);
              host.clock().sleep(Duration.ofSeconds(8));
              assertThat(cluster.inspections()).allMatch(node -> node.blocks().health().complete());
              cluster.start(name);
              host.clock().sleep(Duration.ofSeconds(15));
              assertThat(readable(client, "/kv/", 120, Errno.ENOENT)).as(name).isEqualTo(resident);
            }
          }
        });
  }

  @Test
  void twoReplicasSurviveARollingRestartUnderWrites() throws Exception {
    CalmCluster cluster = cluster(2);
    cluster.run(
        host -> {
          try (SandstoreClient client = connect(cluster, host)) {
            int written = 0;
            for (; written < 50; written++) {
              put(client, "/kv/" + written);
              put(client, "/plain" + written);
            }
            for (String name : cluster.names()) {
              cluster.kill(name);
              cluster.start(name);
              do {
                put(client, "/kv/" + written++);
                assertThat(written).as("writes until %s is ready", name).isLessThan(1000);
              } while (cluster.inspections().stream()
                      .filter(node -> node.blocks().health().complete())
                      .count()
                  < 3);
              host.clock().sleep(Duration.ofSeconds(1));
            }
            assertThat(readable(client, "/plain", 50, Errno.EIO)).isEqualTo(50);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"kvcache", "training"})
  void anEarlierCustomProfileKeepsItsName(String name) throws IOException {
    Path file =
        Files.writeString(directory.resolve(name + ".conf"), "log = raft\nblocks = files\n");
    Profile deployed = NodeConfig.profile(NodeConfig.environment(Profile.named(file.toString())));
    assertThat(deployed.name()).isEqualTo(name);
    assertThat(deployed.parts()).isEqualTo(Profile.named("raft").parts());
  }

  @Test
  void replicasAreValidatedAndPartOfTheFormat() {
    assertThatThrownBy(() -> cluster(4)).hasMessageContaining("replicas must be 1 or 2 or 3");
    assertThat(Profile.of("mine", "log:chain,blocks:memory,replicas:3"))
        .isEqualTo(Profile.of("mine", "log:chain,blocks:memory"));
    Profile one = Profile.of("mine", Profile.named("kvcache").line());
    assertThat(one.mayLose(3)).isZero();
    assertThat(one.form()).isNotEqualTo(Profile.named("chain").form());
  }
}
