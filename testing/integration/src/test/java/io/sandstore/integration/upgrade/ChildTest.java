package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChildTest {

  @TempDir Path directory;

  @Test
  void closeKillsARunningProcess() throws Exception {
    Child child = Child.start(new ProcessBuilder("sleep", "600"), directory.resolve("log"));

    child.close();

    assertThat(child.process().isAlive()).isFalse();
  }

  @Test
  void closeDoesNotWaitForTheNextOwnerOfThePid() {
    Child child = new Child(new ExitedWithReusedPid(), directory.resolve("log"));

    assertTimeoutPreemptively(Duration.ofSeconds(10), child::close);
  }

  /** The JDK's onExit() waits on the pid, so it does not complete while another process has it. */
  private static final class ExitedWithReusedPid extends Process {
    @Override
    public CompletableFuture<Process> onExit() {
      return new CompletableFuture<>();
    }

    @Override
    public int exitValue() {
      return 0;
    }

    @Override
    public int waitFor() {
      return 0;
    }

    @Override
    public void destroy() {}

    @Override
    public OutputStream getOutputStream() {
      return OutputStream.nullOutputStream();
    }

    @Override
    public InputStream getInputStream() {
      return InputStream.nullInputStream();
    }

    @Override
    public InputStream getErrorStream() {
      return InputStream.nullInputStream();
    }
  }
}
