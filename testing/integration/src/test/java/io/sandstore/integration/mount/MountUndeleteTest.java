package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.integration.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Undeletes directories whose removed inodes the kernel still holds. */
@Timeout(value = 200, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountUndeleteTest {
  private static final String SYNC = "os.fsync(os.open(B, os.O_RDONLY))";

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void pathWorksAgainWhileAProcessIsInTheRemovedDirectory(boolean writeBack) throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    assumeTrue(PythonProcess.isAvailable(), "python3 with sqlite3 is not installed");
    try (MountedCluster mounted = new MountedCluster(directory)) {
      Path mount = writeBack ? mounted.mount("m", "--writeback") : mounted.mount("m");
      Path inner = Files.createDirectories(mount.resolve("t/d/inner"));
      Files.writeString(inner.resolve("old"), "old");
      Object inode = Files.getAttribute(inner, "unix:ino");
      try (PythonProcess inside = new PythonProcess(inner, mount)) {
        inside.run(SYNC);
        run(mounted, "snapshot", "schedule", "/t", "--every", "1h", "--keep", "1d");
        for (int round = 0; round < 2; round++) {
          inside.run("os.chdir(A)", "subprocess.check_call(['rm', '-r', B + '/t/d'])", SYNC);
          run(mounted, "undelete", "/t/d");

          assertThat(Files.getAttribute(inner, "unix:ino")).isEqualTo(inode);
          assertThat(Files.readString(inner.resolve("old"))).isEqualTo("old");
          Files.writeString(inner.resolve("new"), "new");
          inside.run("assert sorted(os.listdir(A)) == ['new', 'old']", SYNC);
        }
      }
    }
  }

  private static void run(MountedCluster mounted, String... words) throws Exception {
    TestCluster.Run run = mounted.nodes.run(words);
    assertThat(run.code()).as(run.err()).isZero();
  }
}
