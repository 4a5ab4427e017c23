package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Snapshots;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient.Handle;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The ._ files and .DS_Store of macOS, which other clients must not see. */
class NfsSidecarsTest {

  private static final byte[] DATA = {1, 2, 3};

  @Test
  void sidecarsAreInvisibleToOtherClientsAndSurviveARestart() throws Exception {
    onMacOs(
        nfs -> {
          nfs.client.create(nfs.root, "a", 0644);
          for (String name : List.of("._a", ".DS_Store", "._.DS_Store", "._.")) {
            assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(nfs.root, name));
            Handle file = nfs.client.createExclusively(nfs.root, name, 7);
            assertThat(nfs.client.createExclusively(nfs.root, name, 7)).isEqualTo(file);
            assertStatus(SimulatedNfs.EXIST, () -> nfs.client.createExclusively(nfs.root, name, 8));
            nfs.client.store(file, 1, DATA);
            nfs.restart();
            nfs.client.truncate(file, 3);
            assertThat(read(nfs, name)).containsExactly(0, 1, 2);
          }
          assertThat(names(nfs)).containsExactly("a");
          nfs.client.remove(nfs.root, "._a");
          assertThat(nfs.admin.xattrs("/a").list()).isEmpty();
        });
  }

  @Test
  void attributesFollowARenameOverAFileWithAnOrdinarySidecar() throws Exception {
    onMacOs(
        nfs -> {
          nfs.client.create(nfs.root, "a", 0644);
          write(nfs, "._a", DATA);
          nfs.put("/b", DATA);
          nfs.put("/._b", new byte[9]);
          nfs.client.rename(nfs.root, "a", nfs.root, "b");
          nfs.client.rename(nfs.root, "._a", nfs.root, "._b");
          assertThat(names(nfs)).containsExactly("b");
          nfs.admin.rename("/b", "/c");
          assertThat(read(nfs, "._c")).isEqualTo(DATA);
        });
  }

  @Test
  void ordinarySidecarOfAnEarlierReleaseStaysReachable() throws Exception {
    onMacOs(
        nfs -> {
          nfs.put("/a", DATA);
          nfs.put("/._a", DATA);
          nfs.client.rename(nfs.root, "a", nfs.root, "b");
          nfs.client.rename(nfs.root, "._a", nfs.root, "._b");
          assertThat(read(nfs, "._b")).isEqualTo(DATA);
          nfs.client.remove(nfs.root, "._b");
          assertThat(names(nfs)).containsExactly("b");
        });
  }

  @Test
  void sidecarWrittenBeforeItsFileOrUnderATemporaryNameIsHidden() throws Exception {
    onMacOs(
        nfs -> {
          Handle early = write(nfs, "._a", DATA);
          nfs.client.create(nfs.root, "a", 0644);
          nfs.client.store(early, 3, DATA);
          write(nfs, "..DS_Store.x1", DATA);
          nfs.client.rename(nfs.root, "..DS_Store.x1", nfs.root, ".DS_Store");
          nfs.client.rename(nfs.root, "._a", nfs.root, "._b");
          nfs.client.rename(nfs.root, "a", nfs.root, "b");
          assertThat(names(nfs)).containsExactly("b");
          assertThat(read(nfs, "._b")).containsExactly(1, 2, 3, 1, 2, 3);
          assertThat(read(nfs, ".DS_Store")).isEqualTo(DATA);
        });
  }

  @Test
  void sidecarThatOutgrowsItsAttributeBecomesAnOrdinaryFile() throws Exception {
    onMacOs(
        nfs -> {
          nfs.client.create(nfs.root, "a", 0644);
          byte[] fork = new byte[60 << 10];
          new Random(1).nextBytes(fork);
          Handle file = write(nfs, "._a", Arrays.copyOf(fork, 59 << 10));
          Handle view = write(nfs, ".DS_Store", new byte[1 << 20]);
          assertThat(names(nfs)).containsExactly("a");
          nfs.restart();
          nfs.client.store(file, 59 << 10, Arrays.copyOfRange(fork, 59 << 10, fork.length));
          nfs.client.store(view, 1 << 20, new byte[1]);
          nfs.restart();
          assertThat(nfs.client.read(file, 0, 1 << 20))
              .isEqualTo(fork)
              .isEqualTo(nfs.admin.readAll("/._a"));
          assertThat(nfs.admin.stat("/.DS_Store").size()).isEqualTo((1 << 20) + 1);
        });
  }

  @Test
  void userSetsAttributesOnlyOnOwnReadOnlyFiles() throws Exception {
    onMacOs(
        nfs -> {
          nfs.put("/foreign", DATA);
          nfs.restartAsUser(1000);
          nfs.client.create(nfs.root, "a", 0444);
          write(nfs, "._a", DATA);
          write(nfs, "._foreign", DATA);
          assertThat(names(nfs)).containsExactly("._foreign", "a", "foreign");
          assertThat(read(nfs, "._a")).isEqualTo(DATA);
        });
  }

  @Test
  void valueOfVersion1IsRead() throws Exception {
    onMacOs(
        nfs -> {
          nfs.client.create(nfs.root, "a", 0644);
          assertStatus(SimulatedNfs.NOENT, () -> read(nfs, "._a"));
          byte[] value = HexFormat.of().parseHex("01000000003b9aca00789c6364620600000d0007");
          nfs.admin.xattrs("/a").set("user.macos.appledouble", value);
          assertThat(read(nfs, "._a")).isEqualTo(DATA);
          assertThat(nfs.client.stat(nfs.client.lookup(nfs.root, "._a")).mtime()).isEqualTo(1);
        });
  }

  @Test
  void handleOfARenamedSidecarDoesNotReachItsSuccessor() throws Exception {
    onMacOs(
        nfs -> {
          Handle old = write(nfs, ".DS_Store", DATA);
          nfs.client.rename(nfs.root, ".DS_Store", nfs.root, "kept");
          write(nfs, ".DS_Store", new byte[] {9});
          nfs.client.store(old, 3, DATA);
          assertThat(read(nfs, ".DS_Store")).containsExactly(9);
          assertThat(read(nfs, "kept")).containsExactly(1, 2, 3, 1, 2, 3);
          assertThat(names(nfs)).containsExactly("kept");
        });
  }

  @Test
  void growingSidecarDoesNotReplaceTheFileOfAnotherClient() throws Exception {
    onMacOs(
        nfs -> {
          nfs.put("/a", DATA);
          Handle hidden = write(nfs, "._a", new byte[3]);
          nfs.put("/._a", DATA);
          assertStatus(SimulatedNfs.STALE, () -> nfs.client.store(hidden, 1 << 20, DATA));
          assertThat(nfs.admin.readAll("/._a")).isEqualTo(DATA);

          nfs.put("/._a", new byte[3]); // As a kill in the middle of the move leaves it.
          nfs.client.store(hidden, 1 << 20, DATA);
          assertThat(nfs.admin.stat("/._a").size()).isEqualTo((1 << 20) + 3);
        });
  }

  @Test
  void replacedSidecarDoesNotReturn() throws Exception {
    onMacOs(
        nfs -> {
          write(nfs, ".DS_Store", new byte[9]);
          write(nfs, "new", DATA);
          nfs.client.rename(nfs.root, "new", nfs.root, ".DS_Store");
          nfs.client.rename(nfs.root, ".DS_Store", nfs.root, "moved");
          assertStatus(SimulatedNfs.NOENT, () -> read(nfs, ".DS_Store"));
        });
  }

  @Test
  void sidecarOfAnUnreadableFileIsNotOverwritten() throws Exception {
    onMacOs(
        nfs -> {
          nfs.put("/a", DATA);
          write(nfs, "._a", DATA);
          byte[] value = nfs.admin.xattrs("/a").get("user.macos.appledouble");
          nfs.admin.setattr("/a", AttributeChange.NONE.withMode(0622));
          nfs.restartAsUser(1000);
          write(nfs, "._a", new byte[] {9});
          assertThat(read(nfs, "._a")).containsExactly(9);
          assertThat(nfs.admin.xattrs("/a").get("user.macos.appledouble")).isEqualTo(value);
        });
  }

  @Test
  void deniedChangeOfAnotherUsersSidecarLeavesNoCopy() throws Exception {
    onMacOs(
        nfs -> {
          nfs.put("/a", DATA);
          Handle hidden = write(nfs, "._a", DATA);
          nfs.restartAsUser(1000);
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.setMtime(hidden, 5));
          assertThat(names(nfs)).containsExactly("a");

          nfs.put("/._a", new byte[9]);
          nfs.client.remove(nfs.root, "._a");
          assertThat(read(nfs, "._a")).isEqualTo(DATA);
        });
  }

  @Test
  void snapshotKeepsItsSidecars() throws Exception {
    onMacOs(
        nfs -> {
          Handle directory = nfs.client.mkdir(nfs.root, "d");
          nfs.client.create(directory, "a", 0644);
          Handle live = nfs.client.create(directory, "._a", 0644);
          nfs.client.store(live, 0, DATA);
          new Snapshots(nfs.admin).create("/d", "s");
          nfs.client.store(live, 0, new byte[9]);
          Handle snapshots = nfs.client.lookup(directory, ".snapshots");
          assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(snapshots, ".DS_Store"));
          Handle frozen = nfs.client.lookup(nfs.client.lookup(snapshots, "s"), "._a");
          assertThat(nfs.client.read(frozen, 0, 100)).isEqualTo(DATA);
          assertStatus(SimulatedNfs.ROFS, () -> nfs.client.store(frozen, 0, DATA));
        });
  }

  private static void onMacOs(SimulatedNfs.Scenario scenario) throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartWith(SimulatedNfs.MACOS);
          scenario.run(nfs);
        });
  }

  private static Handle write(SimulatedNfs nfs, String name, byte[] data) throws IOException {
    Handle file = nfs.client.create(nfs.root, name, 0644);
    nfs.client.store(file, 0, data);
    return file;
  }

  private static byte[] read(SimulatedNfs nfs, String name) throws IOException {
    return nfs.client.read(nfs.client.lookup(nfs.root, name), 0, 100);
  }

  private static List<String> names(SimulatedNfs nfs) throws IOException {
    return nfs.admin.directory(1).readdir("", 100).entries().stream()
        .map(DirectoryPage.Entry::name)
        .toList();
  }
}
