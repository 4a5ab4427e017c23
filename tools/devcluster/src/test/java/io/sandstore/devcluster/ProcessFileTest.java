package io.sandstore.devcluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.sandstore.host.internal.Platform;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessFileTest {

  @TempDir Path directory;

  /** Starts a shell with these arguments, as the child of a process that never reaps it. */
  private static Process parentOf(String arguments) throws IOException {
    String child = "sh -c 'echo $$; while :; do sleep 1; done' " + arguments;
    return new ProcessBuilder("sh", "-c", child + " & exec sleep 300").start();
  }

  private static ProcessHandle child(Process parent) throws IOException {
    return ProcessHandle.of(Long.parseLong(parent.inputReader().readLine())).orElseThrow();
  }

  @Test
  void killedProcessIsNotRunningAlthoughNobodyReapsIt() throws Exception {
    Process parent = parentOf("");
    ProcessHandle child = child(parent);
    try {
      ProcessFile file = new ProcessFile(directory.resolve("pid"));
      file.write(child);
      assertThat(file.process()).contains(child);
      child.destroyForcibly();
      assertThat(file.process()).isEmpty();
    } finally {
      child.destroyForcibly();
      parent.destroyForcibly();
    }
  }

  @Test
  void nodeOfRelease010IsStoppedButNoOtherProcess() throws Exception {
    assertOnlyTheNodeIsStopped();
  }

  private void assertOnlyTheNodeIsStopped() throws Exception {
    Process parent = parentOf("io.sandstore.cli.Main node");
    ProcessHandle node = child(parent);
    try {
      Path pid = directory.resolve("pid");
      ProcessFile file = new ProcessFile(pid);
      Files.writeString(pid, Long.toString(ProcessHandle.current().pid()));
      assertThat(file.process()).as("another program").isEmpty();
      Files.writeString(pid, Long.toString(node.pid()));
      Files.setLastModifiedTime(pid, FileTime.from(Instant.EPOCH));
      assertThat(file.process()).as("a reused process ID").isEmpty();
      Files.writeString(pid, Long.toString(node.pid()));
      file.end(Duration.ofSeconds(30));
      assertThat(ProcessState.of(node)).isEqualTo(ProcessState.EXITED);
    } finally {
      node.destroyForcibly();
      parent.destroyForcibly();
    }
  }

  @Test
  void processIsRecognizedAndStoppedWithoutProc() throws Exception {
    assumeThat(Path.of("/bin/ps")).isExecutable();
    System.setProperty(Platform.PORTABLE, "true");
    try {
      assertOnlyTheNodeIsStopped();
    } finally {
      System.clearProperty(Platform.PORTABLE);
    }
  }

  @Test
  void processWithRemainingThreadsOrPendingKillIsExiting() {
    assertThat(ProcessState.ofStatus("\nState:\tZ (zombie)\nThreads:\t12\n"))
        .isEqualTo(ProcessState.EXITING);
    assertThat(ProcessState.ofStatus("\nState:\tR\nShdPnd:\t0000000000000100\n"))
        .isEqualTo(ProcessState.EXITING);
    assertThat(ProcessState.ofStatus("\nState:\tT\nShdPnd:\t0000000000004000\n"))
        .isEqualTo(ProcessState.RUNNING);
    assertThat(Stream.of("Ss", "?E", "Z+").map(ProcessState::ofPs))
        .containsExactly(ProcessState.RUNNING, ProcessState.EXITING, ProcessState.EXITED);
  }
}
