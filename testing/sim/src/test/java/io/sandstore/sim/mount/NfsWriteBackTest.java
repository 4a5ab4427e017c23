package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.Quotas;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient.Handle;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The NFS server with a write-back journal. */
class NfsWriteBackTest {

  private static final byte[] DATA = {1, 2, 3};

  @Test
  void smallFilesShareCommitsAndCloseCommitsTheRest() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWithJournal();
          save(nfs, "first");
          long before = nfs.commits();
          for (int i = 0; i < 100; i++) {
            save(nfs, "f" + i);
          }
          nfs.service.close();
          nfs.cluster.end(nfs.process());
          assertThat(nfs.commits() - before).isLessThanOrEqualTo(10);
          assertThat(nfs.admin.readdir("/")).hasSize(101);
          assertSaved(nfs, "/f99");
        });
  }

  @Test
  void acknowledgedChangesSurviveAKillThatLosesAllUnsyncedBytes() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          SimDisk disk = nfs.restartWithJournal();
          Handle file = saveAtTheStartOfAnOutage(nfs);
          disk.loseUnforced();
          nfs.restart();
          nfs.sleep(Duration.ofSeconds(20)); // The successor gets no call.
          assertSaved(nfs, "/f");
          assertThat(nfs.client.read(file, 0, 100)).isEqualTo(DATA);
        });
  }

  @Test
  void handleOfAPendingFileWorksImmediatelyAfterAKill() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWithJournal();
          Handle file = saveAtTheStartOfAnOutage(nfs);
          nfs.restart();
          nfs.client.store(file, 3, DATA);
          assertThat(nfs.admin.readAll("/f")).containsExactly(1, 2, 3, 1, 2, 3);
        });
  }

  @Test
  void acknowledgedChangesOutlastAnOutage() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWithJournal();
          Handle file = saveAtTheStartOfAnOutage(nfs);
          nfs.sleep(Duration.ofSeconds(90));
          assertStatus(SimulatedNfs.JUKEBOX, () -> nfs.client.store(file, 3, DATA));
          nfs.cluster.heal();
          nfs.client.store(file, 3, DATA);
          assertThat(nfs.admin.readAll("/f")).containsExactly(1, 2, 3, 1, 2, 3);
        });
  }

  @Test
  void writesContinueAfterSleep() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWithJournal();
          Handle file = save(nfs, "f");
          nfs.cluster.suspend(nfs.process(), Duration.ofSeconds(90));
          nfs.sleep(Duration.ofSeconds(90));
          nfs.client.store(file, 3, DATA);
          assertThat(nfs.admin.readAll("/f")).containsExactly(1, 2, 3, 1, 2, 3);
        });
  }

  @Test
  void copyIntoAFullQuotaFails() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWithJournal();
          Handle directory = nfs.client.mkdir(nfs.root, "d");
          new Quotas(nfs.admin).setForDirectory("/d", 4096, Quotas.UNLIMITED);
          Handle file = nfs.client.create(directory, "f", 0644);
          assertStatus(SimulatedNfs.DQUOT, () -> nfs.client.store(file, 0, new byte[20_000]));
        });
  }

  @Test
  void sidecarOfAPendingFileIsHidden() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWithJournal();
          nfs.restartWith(SimulatedNfs.MACOS);
          save(nfs, "f");
          nfs.client.store(nfs.client.create(nfs.root, "._f", 0644), 0, DATA);
          assertThat(nfs.client.read(nfs.client.lookup(nfs.root, "._f"), 0, 9)).isEqualTo(DATA);
          assertThat(nfs.admin.readdir("/")).hasSize(1);
        });
  }

  private static Handle saveAtTheStartOfAnOutage(SimulatedNfs nfs) throws IOException {
    nfs.client.list(nfs.root, 0, 4096, false);
    save(nfs, "first"); // Takes the lease.
    nfs.disconnect();
    return save(nfs, "f");
  }

  /** Saves a file as rsync does. The kernel looks each name up first. */
  private static Handle save(SimulatedNfs nfs, String name) throws IOException {
    assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(nfs.root, "temporary"));
    Handle file = nfs.client.createExclusively(nfs.root, "temporary", 7);
    nfs.client.store(file, 0, DATA);
    nfs.client.setMtime(file, 1000);
    assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(nfs.root, name));
    nfs.client.rename(nfs.root, "temporary", nfs.root, name);
    return file;
  }

  private static void assertSaved(SimulatedNfs nfs, String path) throws IOException {
    assertThat(nfs.admin.readAll(path)).isEqualTo(DATA);
    assertThat(nfs.admin.stat(path).mtimeMs()).isEqualTo(1_000_000);
  }
}
