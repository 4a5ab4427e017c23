package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.ACCES;
import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** NFS has no locks, so the server keeps a SQLite database to one writing machine. */
class NfsDatabasesTest {

  private static final byte[] OLD = "SQLite format 3\0old".getBytes(US_ASCII);
  private static final byte[] THEIRS = "SQLite format 3\0two".getBytes(US_ASCII);
  private static final byte[] PAGE = {1, 2, 3};
  private static final Duration IDLE = Duration.ofSeconds(15);

  private static Handle open(SimulatedNfs nfs) throws IOException {
    nfs.put("/db", OLD);
    Handle database = nfs.client.lookup(nfs.root, "db");
    assertThat(nfs.client.read(database, 0, 100)).isEqualTo(OLD);
    return database;
  }

  /** Takes the lock with which SQLite starts to write, as on a FUSE mount. */
  private static boolean reserve(SandFile database) throws IOException {
    return database.tryLock((1L << 30) + 1, 1, false);
  }

  private static SandFile openElsewhere(SimulatedNfs nfs) throws IOException {
    return nfs.admin.open("/db", EnumSet.of(OpenFlag.O_RDWR), 0);
  }

  private static boolean isFree(SimulatedNfs nfs) throws IOException {
    try (SandFile database = openElsewhere(nfs)) {
      return reserve(database);
    }
  }

  @Test
  void databaseThatAnotherMachineHasLockedIsReadOnlyWithItsJournals() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle database = open(nfs);
          nfs.put("/db-wal", OLD);
          try (SandFile theirs = openElsewhere(nfs)) {
            assertThat(reserve(theirs)).isTrue();
            Handle log = nfs.client.lookup(nfs.root, "db-wal");
            assertStatus(ACCES, () -> nfs.client.write(database, 16, PAGE, true));
            assertStatus(ACCES, () -> nfs.client.truncate(database, 0));
            assertStatus(ACCES, () -> nfs.client.write(log, 16, PAGE, true));
            assertStatus(ACCES, () -> nfs.client.remove(nfs.root, "db-wal"));
            assertStatus(ACCES, () -> nfs.client.create(nfs.root, "db-journal", 0644));
            assertThat(nfs.client.read(database, 0, 100)).isEqualTo(OLD);
          }
          nfs.client.write(database, 16, PAGE, true);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writerKeepsOthersOutUntilItIsIdleWithoutAJournal(boolean writesBack) throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          if (writesBack) {
            nfs.restartWithJournal();
          }
          Handle database = open(nfs);
          assertThat(isFree(nfs)).isTrue();
          nfs.client.write(nfs.client.create(nfs.root, "db-journal", 0644), 0, PAGE, true);
          nfs.sleep(IDLE);
          assertThat(isFree(nfs)).isFalse();
          nfs.restart();
          nfs.client.write(database, 16, PAGE, true);
          nfs.sleep(IDLE);
          assertThat(isFree(nfs)).isFalse();
          nfs.client.remove(nfs.root, "db-journal");
          for (int i = 0; i < 3; i++) {
            nfs.sleep(IDLE);
            assertThat(isFree(nfs)).isTrue();
            nfs.client.setMtime(database, i);
            nfs.client.write(database, 16 + i, PAGE, true);
          }
        });
  }

  @Test
  void transactionThatReadAnOlderVersionCannotWrite() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle database = open(nfs);
          nfs.sleep(Duration.ofSeconds(1));
          nfs.put("/db", THEIRS);
          assertThat(nfs.client.read(database, 0, 100)).isEqualTo(THEIRS);
          assertStatus(ACCES, () -> nfs.client.write(database, 16, PAGE, true));
          assertThat(isFree(nfs)).isTrue();
        });
  }

  @Test
  void writerThatLostItsLockWhileAsleepCannotContinue() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          open(nfs);
          Handle log = nfs.client.create(nfs.root, "db-wal", 0644);
          nfs.client.write(log, 0, PAGE, true);
          nfs.disconnect();
          nfs.sleep(Duration.ofSeconds(80));
          assertThat(isFree(nfs)).isTrue();
          nfs.put("/db-wal", THEIRS);
          nfs.cluster.heal();
          for (int i = 0; i < 2; i++) {
            assertThatThrownBy(() -> nfs.client.write(log, 0, PAGE, true))
                .isInstanceOf(NfsClient.StatusException.class);
            nfs.sleep(IDLE);
          }
          assertThat(nfs.admin.readAll("/db-wal")).isEqualTo(THEIRS);
        });
  }
}
