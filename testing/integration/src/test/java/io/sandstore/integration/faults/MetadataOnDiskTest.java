package io.sandstore.integration.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Faults against real nodes of the profile {@code large}, which take a snapshot every few hundred
 * files.
 */
@Tag("long")
@Tag("metadata")
class MetadataOnDiskTest {
  private static final Map<String, String> LARGE =
      Map.of("SANDSTORE_PROFILE", "large", "SANDSTORE_SCRUB_PERIOD_S", "20");
  private static final int FILES = 500;

  @TempDir Path directory;
  private int directories;

  private void fill(SandstoreClient client, int count) throws IOException {
    for (int end = directories + count; directories < end; directories++) {
      client.mkdir("/d" + directories, 0755);
      BatchWriter batch = new BatchWriter(client);
      for (int i = 0; i < FILES; i++) {
        batch.add(NewFile.of("/d" + directories + "/" + i, TestCluster.content(i, 10)));
      }
      batch.commit();
    }
  }

  private void verify(SandstoreClient client, int from) throws IOException {
    for (int i = from; i < directories; i++) {
      assertThat(client.readdir("/d" + i)).hasSize(FILES);
      assertThat(TestCluster.read(client, "/d" + i + "/" + i))
          .isEqualTo(TestCluster.content(i, 10));
    }
  }

  private static void killAll(TestCluster cluster) throws IOException {
    for (String node : cluster.nodes.names()) {
      cluster.nodes.kill(node);
    }
  }

  private static boolean logged(TestCluster cluster, String node, String text) throws IOException {
    return Files.readString(cluster.nodes.log(node)).contains(text);
  }

  private static void makePrimary(TestCluster cluster, SandstoreClient client, String node)
      throws Exception {
    TestCluster.await(
        () -> {
          try {
            client.askToStepAside(cluster.nodes.address(cluster.awaitAll()), node);
          } catch (IOException e) {
            return false;
          }
          return cluster.awaitAll().equals(node);
        });
  }

  @Test
  void killingAllNodesDuringSnapshotsLosesNothing() throws Exception {
    try (TestCluster cluster = new TestCluster(directory, LARGE);
        SandstoreClient client = cluster.client();
        TestCluster.Writer writer = cluster.new Writer("/w")) {
      for (int round = 0; round < 3; round++) {
        writer.awaitMore(10);
        fill(client, 7);
        killAll(cluster);
        cluster.nodes.startAll();
        cluster.awaitAll();
      }
      writer.verify();
      verify(client, 0);
    }
  }

  @Test
  void aNodeWithCorruptTablesFetchesASnapshot() throws Exception {
    try (TestCluster cluster = new TestCluster(directory, LARGE);
        SandstoreClient client = cluster.client()) {
      for (int i = 0; i < 2200; i++) {
        client.mkdir("/e" + i, 0755); // More entries than the log keeps.
      }
      fill(client, 20);
      String victim = cluster.awaitAll();
      cluster.nodes.kill(victim);
      for (Path file : TestCluster.files(cluster.nodes.data(victim).resolve("metadata"))) {
        if (file.toString().endsWith(".sst") && Files.size(file) > 1000) {
          byte[] bytes = Files.readAllBytes(file);
          Arrays.fill(bytes, 100, 120, (byte) 0x55);
          Files.write(file, bytes);
        }
      }
      TestCluster.await(
          () -> {
            if (cluster.nodes.process(victim).isEmpty()) {
              cluster.nodes.start(victim);
            }
            return logged(cluster, victim, "installing the primary's snapshot");
          });
      assertThat(cluster.nodes.data(victim).resolve("metadata.damaged")).isNotEmptyDirectory();
      makePrimary(cluster, client, victim);
      fill(client, 5);
      verify(client, 0);
    }
  }

  @Test
  void aFullDiskServesReadsAndDeletesThroughARestart() throws Exception {
    Path small = Files.createDirectory(directory.resolve("small"));
    assumeThat(run("mount", "-t", "tmpfs", "-o", "size=400m", "tmpfs", small.toString()))
        .as("a tmpfs may be mounted here")
        .isZero();
    try (TestCluster cluster = new TestCluster(small, LARGE);
        SandstoreClient client = cluster.client()) {
      fill(client, 10);
      for (String node : cluster.nodes.names()) { // Logs must not depend on the full disk.
        cluster.nodes.kill(node);
        Files.delete(cluster.nodes.log(node));
        Files.createSymbolicLink(
            cluster.nodes.log(node), Files.createFile(directory.resolve(node)));
      }
      cluster.nodes.startAll();
      String primary = cluster.awaitAll();
      Path filler = small.resolve("filler");
      for (int d = 0; d < 4; d++) {
        assertThat(
                run("dd", "if=/dev/zero", "of=" + filler, "bs=64k", "oflag=append", "conv=notrunc"))
            .isNotZero();
        for (int i = 0; i < FILES; i++) {
          client.unlink("/d" + d + "/" + i);
        }
      }
      TestCluster.await(() -> logged(cluster, primary, "is postponed"));
      assertThatThrownBy(() -> fill(client, 1))
          .isInstanceOfSatisfying(
              PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
      verify(client, 4);
      cluster.nodes.kill(primary);
      cluster.nodes.start(primary);
      makePrimary(cluster, client, primary);
      verify(client, 4);

      Files.delete(filler);
      for (String node : cluster.nodes.names()) {
        Files.writeString(cluster.nodes.log(node), "");
      }
      for (String node : cluster.nodes.names()) {
        TestCluster.await(() -> logged(cluster, node, "is durable"));
      }
      killAll(cluster);
      cluster.nodes.startAll();
      cluster.awaitAll();
      fill(client, 2);
      verify(client, 4);
      assertThat(client.readdir("/d3")).isEmpty();
    } finally {
      run("umount", "-l", small.toString());
    }
  }

  private static int run(String... command) throws Exception {
    return new ProcessBuilder(command).start().waitFor();
  }
}
