package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.MountedCluster.unmount;
import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.serve.MountJournals;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Mounts of one directory of a cluster. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountRootTest {

  @TempDir static Path directory;
  private static MountedCluster mounted;
  private static Path whole;

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    mounted = new MountedCluster(directory);
    whole = mounted.mount("whole");
  }

  @AfterEach
  void removeOtherMounts() throws Exception {
    mounted.removeAllBut(List.of(whole));
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    if (mounted != null) {
      mounted.close();
    }
  }

  /** Creates a file that contains its path. */
  private static Path create(String path) throws IOException {
    Files.createDirectories(whole.resolve(path).getParent());
    return Files.writeString(whole.resolve(path), path);
  }

  private static void run(String... command) {
    TestCluster.Run run = mounted.nodes.run(command);
    assertThat(run.code()).as(run.err()).isZero();
  }

  private static void replaceServer(Path mount) throws Exception {
    ProcessHandle server = mounted.server(mount);
    server.destroyForcibly();
    server.onExit().join();
  }

  @Test
  void mountShowsOnlyItsDirectoryAndFollowsItThroughAMoveAndAKill() throws Exception {
    String name = "a, \"b\" 'c' \\ $d";
    create("shown/" + name + "/sub/file");
    Path mount = mounted.mount("shown", "--root", "/shown/" + name + "/");
    assertThat(mount.toFile().list()).containsExactly("sub");
    assertThat(Files.isSameFile(mount.resolve("sub/../.."), directory)).isTrue();
    assertThat(Files.readString(Path.of("/proc/self/mounts"))).contains(":/shown/a,");

    Files.move(whole.resolve("shown/" + name), whole.resolve("moved"));
    create("shown/" + name + "/impostor");
    replaceServer(mount);
    Files.writeString(mount.resolve("new"), "new");
    assertThat(mount.toFile().list()).containsExactly("new", "sub");
    assertThat(whole.resolve("moved/new")).hasContent("new");
    unmount(mount);
  }

  @Test
  void mountHasTheQuotaAndSnapshotsOfItsDirectoryAndOutlivesARestoreAndAPromotion()
      throws Exception {
    create("project/file");
    run("quota", "set", "/project", "--max-bytes", "8MiB");
    run("snapshot", "create", "/project", "monday");
    Path mount = mounted.mount("project", "--root", "/project");
    assertThat(Files.getFileStore(mount).getTotalSpace()).isEqualTo(8 << 20);
    Files.delete(mount.resolve("file"));
    assertThat(mount.resolve(".snapshots/monday/file")).hasContent("project/file");

    run("snapshot", "restore", "/project", "monday");
    assertThat(mount.resolve("file")).hasContent("project/file");
    run("clone", "/project", "/draft");
    create("draft/added");
    run("promote", "/draft");
    assertThat(mount.resolve("added")).hasContent("draft/added");
  }

  @Test
  void removedDirectoryIsNotReplacedByItsNamesakeButReturnsWithARestore() throws Exception {
    create("above/removed/file");
    run("snapshot", "create", "/above", "before");
    Path mount = mounted.mount("removed", "--root", "/above/removed");
    assertThat(mount.resolve("file")).exists();

    run("rm", "-r", "/above/removed");
    create("above/removed/impostor");
    assertThat(mount.resolve("impostor")).doesNotExist();
    assertThatThrownBy(() -> Files.createFile(mount.resolve("new")))
        .isInstanceOf(NoSuchFileException.class);
    replaceServer(mount);
    assertThat(Files.exists(mount.resolve("impostor"))).isFalse();

    run("rm", "-r", "/above/removed");
    run("snapshot", "restore", "/above", "before");
    assertThat(mount.resolve("file")).hasContent("above/removed/file");
    run("rm", "-r", "/above/removed");
    unmount(mount);
  }

  @Test
  void unusablePathIsRejectedBeforeAnythingIsMounted() throws Exception {
    create("plain");
    Path point = Files.createDirectory(directory.resolve("unused"));
    Map<String, String> errors =
        Map.of(
            "/missing", "cannot mount /missing: no such directory in the cluster",
            "/plain", "cannot mount /plain: it is not a directory",
            "", "path is empty",
            "sand://localhost/a", "not a URL");
    errors.forEach(
        (root, error) -> {
          TestCluster.Run run =
              mounted.nodes.run(
                  "mount", point.toString(), "--root", root, "--log", mounted.log("unused") + "");
          assertThat(run.code()).isNotZero();
          assertThat(run.err()).contains(error);
        });
    assertThat(Files.readString(Path.of("/proc/self/mounts"))).doesNotContain(point.toString());
  }

  @Test
  void pendingChangesHaveTheirPathsInTheClusterAndAreCommittedByTheNextMount() throws Exception {
    create("home/ann/file");
    Path mount = mounted.mount("journal", "--root", "/home/ann", "--writeback");
    Files.writeString(mount.resolve("synced"), "synced");
    try (FileChannel root = FileChannel.open(mount)) {
      root.force(true);
    }
    assertThat(mounted.nodes.run("cat", "/home/ann/synced").out()).isEqualTo("synced");

    // A kill that follows a write at once nearly always leaves it in the journal.
    List<String> written = new ArrayList<>();
    List<String> pending = List.of();
    while (pending.isEmpty()) {
      for (int i = 0; i < 20; i++) {
        written.add("file-" + written.size());
        Files.writeString(mount.resolve(written.getLast()), "text");
      }
      mounted.killAll(mount);
      unmount(mount, "--force");
      pending =
          MountJournals.describeAll().stream().filter(line -> line.contains("/file-")).toList();
      mounted.mount("journal", "--root", "/home/ann", "--writeback");
    }
    assertThat(pending).allMatch(line -> line.startsWith("  /home/ann/file-"));
    assertThat(written)
        .allSatisfy(name -> assertThat(whole.resolve("home/ann/" + name)).hasContent("text"));
    unmount(mount);
  }

  @Test
  void mountShowsNothingOfTheClusterThatReplacesAnInMemoryOne() throws Exception {
    Path chain = Files.createDirectory(directory.resolve("chain"));
    TestCluster nodes =
        new TestCluster(chain.resolve("cluster"), Map.of("SANDSTORE_PROFILE", "chain"));
    try (MountedCluster memory = new MountedCluster(chain, nodes)) {
      assertThat(nodes.run("mkdir", "/mine").code()).isZero();
      Path mount = memory.mount("mount", "--root", "/mine");
      long inode = (Long) Files.getAttribute(mount, "unix:ino");
      for (String node : nodes.nodes.names()) {
        nodes.nodes.kill(node);
      }
      nodes.nodes.startAll();
      nodes.awaitAll();
      try (SandstoreClient client = nodes.client()) {
        client.mkdirs("/theirs/secret");
        assertThat(client.stat("/theirs").inode()).isEqualTo(inode);
      }

      String secret = mount.resolve("secret").toString();
      assertThat(call("access", secret, 0)).isEqualTo(-FileHandle.ESTALE);
      memory.server(mount).destroyForcibly();
      assertThat(call("access", secret, 0)).isEqualTo(-FileHandle.ESTALE);
      unmount(mount);
    }
  }
}
