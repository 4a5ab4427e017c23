package io.sandstore.sim;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.Quotas;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import io.sandstore.testkit.RpcMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The durability of NFS writes, and the verifier that reports their loss. */
class NfsWritesTest {

  private static final byte[] DATA = {1, 2, 3};

  @Test
  void bufferedWritesAreVisibleAtOnceAndDurableAfterCommit() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          long verifier = nfs.client.write(file, 2, DATA, false);
          assertThat(nfs.client.stat(file).size()).isEqualTo(5);
          assertThat(nfs.client.read(file, 0, 100)).containsExactly(0, 0, 1, 2, 3);
          assertThat(nfs.admin.stat("/f").size()).isZero();

          assertThat(nfs.client.commit(file)).isEqualTo(verifier);
          nfs.restart();
          assertThat(nfs.admin.readAll("/f")).containsExactly(0, 0, 1, 2, 3);
        });
  }

  @Test
  void stableWriteSurvivesAKillAndUnstableWriteGetsAnotherVerifier() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          nfs.client.write(file, 0, DATA, true);
          long verifier = nfs.client.write(file, 3, DATA, false);
          nfs.restart();
          assertThat(nfs.client.commit(file)).isNotEqualTo(verifier);
          assertThat(nfs.client.read(file, 0, 100)).isEqualTo(DATA);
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
          nfs.client.write(file, 0, new byte[3], false);
          nfs.cluster.pause(relay, Duration.ofSeconds(3));
          nfs.sleep(Duration.ofMillis(1100)); // The background flush has sent its command.
          nfs.restart();
          nfs.client.write(file, 0, DATA, true);
          nfs.sleep(Duration.ofSeconds(30));
          assertThat(nfs.admin.readAll("/f")).isEqualTo(DATA);
        });
  }

  @Test
  void failedBackgroundFlushChangesTheVerifier() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          long lost = nfs.client.write(file, 0, DATA, false);
          nfs.disconnect();
          nfs.sleep(Duration.ofMinutes(1));
          nfs.cluster.heal();

          long current = nfs.client.commit(file);
          assertThat(current).isNotEqualTo(lost);
          assertThat(nfs.client.write(file, 0, DATA, false)).isEqualTo(current);
          assertThat(nfs.client.commit(file)).isEqualTo(current);
          assertThat(nfs.admin.readAll("/f")).isEqualTo(DATA);
        });
  }

  @Test
  void quotaErrorOfABackgroundFlushReachesTheNextCommit() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle directory = nfs.client.mkdir(nfs.root, "d");
          new Quotas(nfs.admin).setForDirectory("/d", 4096, Quotas.UNLIMITED);
          Handle file = nfs.client.create(directory, "f", 0644);
          long verifier = nfs.client.write(file, 0, new byte[20_000], false);
          nfs.sleep(Duration.ofSeconds(3));
          assertStatus(SimulatedNfs.DQUOT, () -> nfs.client.commit(file));
          assertThat(nfs.client.write(file, 0, DATA, true)).isNotEqualTo(verifier);
        });
  }

  @Test
  void outageIsRetriedExceptForAChangeOfUnknownOutcome() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          long verifier = nfs.client.write(file, 0, DATA, false);
          nfs.disconnect();
          assertStatus(SimulatedNfs.JUKEBOX, () -> nfs.client.commit(file));
          assertStatus(SimulatedNfs.JUKEBOX, () -> nfs.client.stat(file));
          assertStatus(SimulatedNfs.IO, () -> nfs.client.mkdir(nfs.root, "d"));
          nfs.cluster.heal();
          assertThat(nfs.client.commit(file)).isNotEqualTo(verifier);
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
  void idleFileIsFlushedWithoutACommit() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          long verifier = nfs.client.write(file, 1, DATA, false);
          nfs.sleep(Duration.ofSeconds(2));
          assertThat(nfs.admin.readAll("/f")).containsExactly(0, 1, 2, 3);
          nfs.sleep(Duration.ofSeconds(15));
          assertThat(nfs.client.commit(file)).isEqualTo(verifier);
        });
  }

  @Test
  void fullTableFlushesItsOldestFile() throws Exception {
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
          long verifier = nfs.client.write(file, 0, DATA, false);
          for (Handle other : others) {
            nfs.client.commit(other);
          }
          assertThat(nfs.admin.readAll("/f")).isEqualTo(DATA);
          assertThat(nfs.client.commit(file)).isEqualTo(verifier);
        });
  }

  @Test
  void attributeChangeAndRenameFollowBufferedWrites() throws Exception {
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
