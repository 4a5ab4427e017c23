package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.MountedCluster.unmount;
import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** File handles of a mount, as open_by_handle_at and the NFS server of Linux use them. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountHandlesTest {

  private static final int O_PATH = 010000000;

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
  void handlesOutliveTheCachesAMoveAKillAndTheMount() throws Exception {
    create("kept/a/b/old");
    Path mount = mounted.mount("kept");
    Path made = Files.createDirectory(mount.resolve("kept/a/b/made"));
    FileHandle ofMade = FileHandle.of(made);
    FileHandle ofNew = FileHandle.of(Files.writeString(made.resolve("new"), "new"));
    FileHandle ofOld = FileHandle.of(mount.resolve("kept/a/b/old"));
    FileHandle ofRoot = FileHandle.of(mount);

    FileHandle.dropCaches(mount);
    assertThat(ofNew.read(mount)).isEqualTo("new");
    assertThat(ofMade.path(mount)).isEqualTo(made);

    Files.move(whole.resolve("kept/a/b"), whole.resolve("kept/c"));
    Files.move(whole.resolve("kept/c/old"), whole.resolve("kept/a/moved"));
    assertThat(ofOld.read(mount)).isEqualTo("kept/a/b/old");
    FileHandle.dropCaches(mount);
    assertThat(ofOld.read(mount)).isEqualTo("kept/a/b/old");
    assertThat(ofMade.path(mount)).isEqualTo(mount.resolve("kept/c/made"));

    replaceServer(mount);
    FileHandle.dropCaches(mount);
    assertThat(ofNew.read(mount)).isEqualTo("new");
    assertThat(ofMade.path(mount)).isEqualTo(mount.resolve("kept/c/made"));

    unmount(mount);
    Path again = mounted.mount("again", "--writeback");
    assertThat(ofOld.read(again)).isEqualTo("kept/a/b/old");
    assertThat(ofMade.<String>use(again, fd -> Files.readString(fd.resolve("../made/new"))))
        .isEqualTo("new");
    assertThat(ofRoot.path(again)).isEqualTo(again);

    FileHandle ofPending = FileHandle.of(Files.createDirectories(again.resolve("kept/p/q")));
    FileHandle.dropCaches(again);
    assertThat(ofPending.path(again)).isEqualTo(again.resolve("kept/p/q"));
  }

  @Test
  void handleIsStaleOnceItsFileHasNeitherANameNorADescriptor() throws Exception {
    Path file = create("gone/file");
    FileHandle handle = FileHandle.of(file);
    FileHandle ofDirectory = FileHandle.of(file.getParent());
    Path link = Files.createLink(whole.resolve("gone-link"), file);
    Files.delete(file);
    Files.delete(file.getParent());
    FileHandle.dropCaches(whole);
    assertThat(ofDirectory.isStale(whole)).isTrue();
    assertThat(handle.read(whole)).isEqualTo("gone/file");

    try (FileChannel _ = FileChannel.open(link)) {
      Files.delete(link);
      FileHandle.dropCaches(whole);
      assertThat(handle.read(whole)).isEqualTo("gone/file");
    }
    FileHandle.dropCaches(whole);
    TestCluster.await(Duration.ofSeconds(10), () -> handle.isStale(whole));
  }

  @Test
  void unlinkedFileOpensThroughAPathDescriptor() throws Exception {
    Path file = create("held");
    int fd = (int) call("open", file.toString(), O_PATH, 0);
    try {
      Files.delete(file);
      Thread.sleep(300); // No lookup has just led to it.
      assertThat(Files.readString(Path.of("/proc/self/fd/" + fd))).isEqualTo("held");
    } finally {
      call("close", fd);
    }
  }

  @Test
  void handleOfAFileThatAnotherClientDeletedIsStale() throws Exception {
    FileHandle single = FileHandle.of(create("deleted"));
    FileHandle inTree = FileHandle.of(create("tree/a/file"));
    run("rm", "/deleted");
    run("rm", "-r", "/tree");

    // Far sooner than the cluster frees it. Right after a lookup, an open may race with a removal.
    TestCluster.await(Duration.ofSeconds(10), () -> single.isStale(whole));
    FileHandle.dropCaches(whole);
    assertThat(single.isStale(whole)).isTrue();
    assertThat(inTree.isStale(whole)).isTrue();
  }

  @Test
  void handlesInASnapshotOpenAlthoughNoListingShowsIt() throws Exception {
    create("saved/a/file");
    run("snapshot", "create", "/saved", "monday");
    Path saved = whole.resolve("saved/.snapshots/monday/a");
    FileHandle ofDirectory = FileHandle.of(saved);
    FileHandle ofFile = FileHandle.of(saved.resolve("file"));
    Files.delete(whole.resolve("saved/a/file"));

    FileHandle.dropCaches(whole);
    assertThat(ofFile.read(whole)).isEqualTo("saved/a/file");
    assertThat(ofDirectory.path(whole)).isEqualTo(saved);
    assertThat(whole.resolve("saved").toFile().list()).containsExactly("a");
  }

  @Test
  void noHandleLeadsOutOfTheMountedDirectory() throws Exception {
    create("inside/a/file");
    create("inside/a/linked");
    create("inside/b/file");
    Path secret = create("outside/secret");
    Files.createLink(whole.resolve("outside/link"), whole.resolve("inside/a/linked"));
    Path mount = mounted.mount("inside", "--root", "/inside");
    FileHandle file = FileHandle.of(mount.resolve("a/file"));

    assertThat(FileHandle.of(secret).isStale(mount)).isTrue();
    assertThat(FileHandle.of(secret.getParent()).isStale(mount)).isTrue();
    long ofClusterRoot = (Long) Files.getAttribute(mount, "unix:ino");
    for (long node : List.of(ofClusterRoot, 1L << 40, 1L << 53, -1L)) {
      assertThat(file.withNode(node).isStale(mount)).as("node %d", node).isTrue();
    }
    assertThat(FileHandle.of(whole.resolve("outside/link")).read(mount))
        .isEqualTo("inside/a/linked");
    FileHandle kept = FileHandle.of(mount.resolve("a"));
    FileHandle.dropCaches(mount);
    assertThat(kept.path(mount)).isEqualTo(mount.resolve("a"));

    List<FileHandle> moved =
        Stream.of("a/file", "b", "b/file").map(mount::resolve).map(FileHandle::of).toList();
    Files.move(whole.resolve("inside/a/file"), whole.resolve("outside/file"));
    Files.move(whole.resolve("inside/b"), whole.resolve("outside/b"));
    assertThat(moved).allMatch(handle -> handle.isStale(mount));
    FileHandle.dropCaches(mount);
    assertThat(moved).allMatch(handle -> handle.isStale(mount));
  }

  @Test
  void handleOfAnotherClusterIsStale() throws Exception {
    Path other = Files.createDirectory(directory.resolve("other"));
    try (MountedCluster second = new MountedCluster(other)) {
      Path mount = second.mount("mount");
      FileHandle foreign = FileHandle.of(Files.writeString(mount.resolve("file"), "foreign"));
      Path own = create("own");
      long node = (Long) Files.getAttribute(own, "unix:ino");

      assertThat(FileHandle.of(own).withNode(node).read(whole)).isEqualTo("own");
      assertThat(foreign.withNode(node).isStale(whole)).isTrue();
      FileHandle.dropCaches(whole);
      assertThat(foreign.withNode(node).isStale(whole)).isTrue();
    }
  }

  @Test
  void handleOpensOnlyWhatTheFilesModeAllows() throws Exception {
    Path file = create("modes/closed/inner/file");
    Files.setAttribute(file, "unix:mode", 0644);
    Files.setAttribute(whole.resolve("modes/closed"), "unix:mode", 0700);
    Path mount = mounted.mount("modes", "--allow-other");
    // The capability to open by handle also overrides the permission to read, but not to write.
    String script =
        """
        import ctypes, os, sys
        libc = ctypes.CDLL(None, use_errno=True)
        root = os.open(sys.argv[1], os.O_RDONLY)
        for name, flags in ("file", os.O_RDONLY), ("file", os.O_WRONLY), (".", os.O_RDONLY):
            fd = libc.open_by_handle_at(root, bytes.fromhex(sys.argv[2 + (name == ".")]), flags)
            print(0 if fd >= 0 else ctypes.get_errno())
        """;
    Path inner = mount.resolve("modes/closed/inner");
    String ofFile = FileHandle.of(inner.resolve("file")).hex();
    String ofDirectory = FileHandle.of(inner).hex();
    FileHandle.dropCaches(mount);
    Files.setAttribute(directory, "unix:mode", 0755);

    Process user =
        new ProcessBuilder(
                "setpriv",
                "--reuid=1234",
                "--regid=1234",
                "--clear-groups",
                "--inh-caps=+dac_read_search",
                "--ambient-caps=+dac_read_search",
                "/usr/bin/python3",
                "-c",
                script,
                mount.toString(),
                ofFile,
                ofDirectory)
            .redirectErrorStream(true)
            .start();
    assertThat(user.inputReader().readAllLines()).containsExactly("0", "13", "0");
  }
}
