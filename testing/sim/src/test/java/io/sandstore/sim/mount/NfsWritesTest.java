package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.Quotas;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import io.sandstore.testkit.RpcMessage;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The durability of NFS writes, for a client that never sends acknowledged bytes again. */
class NfsWritesTest {

  private static final byte[] DATA = {1, 2, 3};

  @Test
  void acknowledgedWriteSurvivesAKill() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          long verifier = nfs.client.write(file, 2, DATA, false);
          nfs.restart();
          assertThat(nfs.admin.readAll("/f")).containsExactly(0, 0, 1, 2, 3);
          assertThat(nfs.client.commit(file)).isEqualTo(verifier);
        });
  }

  @Test
  void concurrentWritesShareCommits() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          int size = 8192;
          byte[] data = new byte[128 * size];
          new Random(1).nextBytes(data);
          long before = nfs.commits();
          List<CompletableFuture<ByteBuffer>> replies = new ArrayList<>();
          for (int i = 0; i < 128; i++) {
            int at = (i ^ 1) * size;
            replies.add(
                nfs.begin(
                    nfs.client.writeCall(
                        file, at, Arrays.copyOfRange(data, at, at + size), false)));
          }
          replies.forEach(CompletableFuture::join);
          assertThat(nfs.admin.readAll("/f")).isEqualTo(data);
          assertThat(nfs.commits() - before).isLessThanOrEqualTo(4);
        });
  }

  @Test
  void delayedCommandOfAKilledServerDoesNotUndoALaterWrite() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          List<String> others = new ArrayList<>(nfs.cluster.names());
          String relay =
              others.remove(others.getFirst().equals(nfs.cluster.primary(nfs.host)) ? 1 : 0);
          nfs.cluster.cutOff(nfs.process(), others);
          nfs.client.truncate(file, 1); // Finds the only node that it can reach.
          nfs.cluster.pause(relay, Duration.ofSeconds(3));
          var _ = nfs.begin(nfs.client.writeCall(file, 0, new byte[3], false));
          nfs.sleep(Duration.ofMillis(100)); // The server has sent its command.
          nfs.restart();
          nfs.client.write(file, 0, DATA, true);
          nfs.sleep(Duration.ofSeconds(30));
          assertThat(nfs.admin.readAll("/f")).isEqualTo(DATA);
        });
  }

  @Test
  void copyIntoAFullQuotaFailsUntilTheQuotaIsRaised() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle directory = nfs.client.mkdir(nfs.root, "d");
          new Quotas(nfs.admin).setForDirectory("/d", 4096, Quotas.UNLIMITED);
          Handle file = nfs.client.create(directory, "f", 0644);
          assertStatus(SimulatedNfs.DQUOT, () -> nfs.client.store(file, 0, new byte[20_000]));
          new Quotas(nfs.admin).setForDirectory("/d", 1 << 20, Quotas.UNLIMITED);
          nfs.client.store(file, 0, new byte[20_000]);
          assertThat(nfs.admin.readAll("/d/f")).hasSize(20_000);
        });
  }

  @Test
  void copyOntoFullDisksFails() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          for (String node : nfs.cluster.names()) {
            nfs.cluster.disk(node).capacityBytes = nfs.cluster.disk(node).used() + (2 << 20);
          }
          assertStatus(SimulatedNfs.NOSPC, () -> nfs.client.store(file, 0, new byte[3 << 20]));
        });
  }

  @Test
  void readsAndWritesContinueAfterSleep() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          nfs.client.write(file, 0, DATA, false);
          assertThat(nfs.client.read(file, 0, 100)).isEqualTo(DATA);
          nfs.cluster.suspend(nfs.process(), Duration.ofSeconds(90));
          nfs.sleep(Duration.ofSeconds(90));
          nfs.client.store(file, 3, DATA);
          assertThat(nfs.client.read(file, 0, 100))
              .containsExactly(1, 2, 3, 1, 2, 3)
              .isEqualTo(nfs.admin.readAll("/f"));
        });
  }

  @Test
  void outageIsRetriedExceptForAChangeOfUnknownOutcome() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          nfs.client.write(file, 0, DATA, false);
          nfs.disconnect();
          assertStatus(SimulatedNfs.JUKEBOX, () -> nfs.client.store(file, 3, DATA));
          assertStatus(SimulatedNfs.JUKEBOX, () -> nfs.client.stat(file));
          assertStatus(SimulatedNfs.IO, () -> nfs.client.mkdir(nfs.root, "d"));
          nfs.cluster.heal();
          nfs.client.store(file, 3, DATA);
          assertThat(nfs.admin.readAll("/f")).containsExactly(1, 2, 3, 1, 2, 3);
        });
  }

  @Test
  void serverThatRestartsDuringAnOutageAsksForARetryOfChangesToo() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restart();
          nfs.disconnect();
          RpcMessage mkdir = nfs.client.call(NfsClient.MKDIR, nfs.root).string("d").mode(0755);
          assertStatus(SimulatedNfs.JUKEBOX, () -> nfs.client.send(mkdir));
          nfs.cluster.heal();
          nfs.client.send(mkdir);
          assertThat(nfs.admin.stat("/d").isDirectory()).isTrue();
        });
  }

  @Test
  void fileThatLeavesAFullTableKeepsItsWrites() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.cluster.hurryMessages();
          BatchWriter batch = new BatchWriter(nfs.admin);
          for (int i = 0; i < 1024; i++) {
            batch.add(NewFile.of("/" + i, new byte[0]));
          }
          batch.commit();
          List<Handle> others = new ArrayList<>();
          for (int i = 0; i < 1024; i++) {
            others.add(nfs.client.lookup(nfs.root, Integer.toString(i)));
          }
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          nfs.client.write(file, 0, DATA, false);
          for (Handle other : others) {
            nfs.client.read(other, 0, 1);
          }
          nfs.client.write(file, 3, DATA, false);
          assertThat(nfs.admin.readAll("/f")).containsExactly(1, 2, 3, 1, 2, 3);
        });
  }

  @Test
  void attributeChangeAndRenameFollowWrites() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          nfs.client.write(file, 5, DATA, false);
          nfs.client.setMtime(file, 1000);
          nfs.client.commit(file);
          assertThat(nfs.admin.stat("/f").mtimeMs()).isEqualTo(1_000_000);

          nfs.client.write(file, 20, DATA, false);
          nfs.client.truncate(file, 6);
          nfs.client.write(file, 9, DATA, false);
          nfs.client.rename(nfs.root, "f", nfs.root, "g");
          assertThat(nfs.admin.readAll("/g")).containsExactly(0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 2, 3);
        });
  }

  @Test
  void retransmittedWriteDoesNotUndoALaterOne() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          RpcMessage first = nfs.client.writeCall(file, 0, new byte[3], true);
          nfs.client.send(first);
          nfs.client.write(file, 0, DATA, true);
          nfs.client.send(first);
          assertThat(nfs.admin.readAll("/f")).isEqualTo(DATA);
        });
  }

  @Test
  void randomOperationsMatchAModel() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          Random random = new Random(1);
          byte[] model = new byte[0];
          for (int step = 0; step < 300; step++) {
            int offset = random.nextInt(100_000);
            switch (random.nextInt(10)) {
              case 0 -> nfs.client.commit(file);
              case 1 -> {
                nfs.client.truncate(file, offset);
                model = Arrays.copyOf(model, offset);
              }
              case 2 -> assertThat(nfs.client.stat(file).size()).isEqualTo(model.length);
              case 3 -> assertThat(nfs.client.read(file, 0, 200_000)).isEqualTo(model);
              default -> {
                byte[] data = new byte[1 + random.nextInt(20_000)];
                random.nextBytes(data);
                nfs.client.write(file, offset, data, false);
                model = Arrays.copyOf(model, Math.max(model.length, offset + data.length));
                System.arraycopy(data, 0, model, offset, data.length);
              }
            }
          }
          nfs.client.commit(file);
          assertThat(nfs.admin.readAll("/f")).isEqualTo(model);
        });
  }
}
