package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Creates substrates on a node that is a container, as minikube's is. Needs root and Linux. */
class ContainerNodeTest {

  private static final long IMAGE_BYTES = 32 << 20;

  /** Has no loop devices, and a directory for programs that no other container sees. */
  private static final String CONTAINER =
      """
      mount -t tmpfs none /dev
      mknod /dev/null c 1 3
      mknod /dev/urandom c 1 9
      mount -t tmpfs none /usr/local/bin
      echo ready
      read -r _
      """;

  private final List<Process> containers = new ArrayList<>();

  @TempDir Path directory;
  private Shell node;
  private Shell pod;

  @BeforeEach
  void start() throws IOException {
    assumeTrue(Files.isWritable(Path.of("/dev/loop-control")), "needs root and loop devices");
    node = container();
    pod = container();
  }

  @AfterEach
  void stop() {
    containers.forEach(Process::destroy);
  }

  private Shell container() throws IOException {
    Process process = new ProcessBuilder("unshare", "--mount", "sh", "-ec", CONTAINER).start();
    containers.add(process);
    assertThat(process.inputReader().readLine()).isEqualTo("ready");
    return Shell.HERE.through("nsenter", "--mount", "--target", Long.toString(process.pid()), "--");
  }

  private static void addProgram(Shell container, String name, String text) throws IOException {
    String create = "printf '#!/bin/sh\\n%s\\n' \"$2\" >\"$1\"; chmod +x \"$1\"";
    container.script(create, "/usr/local/bin/" + name, text);
  }

  private static Substrate substrate(String mkfs) {
    return Substrate.parse("test", List.of("type = ext4", "mkfs = " + mkfs, "package = testprogs"));
  }

  private void assertMounts(Substrate substrate) throws IOException {
    Mkfs mkfs = new Mkfs(node, Optional.of(pod));
    assertThat(mkfs.provide(substrate)).isEmpty();
    try (Disk disk = new Disk(node, directory.resolve("sandstore-experiment-test"), substrate)) {
      disk.make(mkfs, Optional.empty(), IMAGE_BYTES);
      assertThat(disk.mounted()).startsWith("ext4 ");
    }
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void missingLoopDeviceFilesAreCreated() throws IOException {
    assertMounts(substrate("mkfs.ext4 -q"));
  }

  @Test
  void programThatTheNodeLacksRunsInThePod() throws IOException {
    addProgram(pod, "mkfs.test", "exec mkfs.ext4 \"$@\"");
    assertMounts(substrate("mkfs.test -q"));
  }

  @Test
  void failedInstallationGivesItsErrorAndACommandForTheNode() throws IOException {
    addProgram(pod, "apt-get", "echo 'E: no network' >&2; exit 100");
    String problem = new Mkfs(node, Optional.of(pod)).provide(substrate("mkfs.test"));
    assertThat(problem).contains("mkfs.test is missing", "E: no network", "apt install testprogs");
  }
}
