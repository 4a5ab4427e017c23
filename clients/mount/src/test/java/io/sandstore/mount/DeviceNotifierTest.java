package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.DataInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A FIFO stands in for the device: a long notification blocks until the test reads it. */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DeviceNotifierTest {

  private static final String LONGER_THAN_A_FIFO = "x".repeat(2 << 20);

  @Test
  void dropsOfEntriesAreSkippedOnlyBeyondTheBound(@TempDir Path directory) throws Exception {
    Path fifo = directory.resolve("device");
    assertThat(new ProcessBuilder("mkfifo", fifo.toString()).start().waitFor()).isZero();
    FuseKernel kernel = FuseKernel.linux();
    int fd = kernel.open(fifo.toString(), FuseKernel.O_RDWR | FuseKernel.O_CLOEXEC);
    try (DataInputStream device = new DataInputStream(Files.newInputStream(fifo))) {
      DeviceNotifier notifier = new DeviceNotifier(kernel, fd);
      CompletableFuture<Void> blocking = notifier.dropEntry(1, LONGER_THAN_A_FIFO);
      device.readByte(); // the FIFO is full from here on
      List<CompletableFuture<Void>> pending =
          Stream.generate(() -> notifier.dropEntry(1, "x"))
              .limit(DeviceNotifier.ENTRY_DROPS_MAX - 1)
              .toList();
      assertThat(pending).noneMatch(CompletableFuture::isDone);
      assertThat(notifier.dropEntry(1, "skipped")).isDone();

      device.readFully(new byte[bytes(LONGER_THAN_A_FIFO) - 1 + pending.size() * bytes("x")]);
      blocking.get();
      pending.forEach(CompletableFuture::join);
      notifier.dropEntry(1, "y").get();
      assertThat(device.readNBytes(bytes("y"))).endsWith('y', 0);
    } finally {
      kernel.close(fd);
    }
  }

  private static int bytes(String name) {
    return Fuse.OUT_HEADER_BYTES + 16 + name.length() + 1;
  }
}
