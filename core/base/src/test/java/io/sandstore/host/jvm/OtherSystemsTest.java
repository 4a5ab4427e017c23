package io.sandstore.host.jvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.Platform;
import io.sandstore.host.internal.SystemError;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.Pipe;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a disk in a process with another language, and with the code that macOS uses. */
class OtherSystemsTest {

  @TempDir Path directory;

  private Process start(Class<?> main, String language) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "--enable-native-access=ALL-UNNAMED",
            "-D" + Platform.PORTABLE + "=true",
            "-cp",
            System.getProperty("java.class.path"),
            main.getName(),
            directory.toString());
    builder.environment().putAll(Map.of("LC_ALL", "C.UTF-8", "LANGUAGE", language));
    return builder.redirectErrorStream(true).start();
  }

  @Test
  void fullDiskAndBrokenPipeAreRecognizedInRussian() throws Exception {
    assumeThat(Path.of("/dev/full")).exists();
    Files.createSymbolicLink(directory.resolve("full"), Path.of("/dev/full"));
    Process process = start(FailingWrites.class, "ru");
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    assumeThat(output).as("the C library has translations").doesNotContain("No space left");
  }

  static final class FailingWrites {
    static void main(String[] args) throws IOException {
      try (DiskFile file = new FileDisk(Path.of(args[0])).open("full", false)) {
        assertThatThrownBy(() -> file.write(ByteBuffer.allocate(1), 0))
            .isInstanceOfSatisfying(NoRoomException.class, System.out::println);
      }
      Pipe pipe = Pipe.open();
      pipe.source().close();
      assertThatThrownBy(() -> pipe.sink().write(ByteBuffer.allocate(1)))
          .matches(
              e ->
                  e instanceof IOException io
                      && SystemError.EPIPE.caused(io)
                      && !SystemError.isShortage(io));
    }
  }

  @Test
  void fileNameIsNotTakenForAnError() {
    assertThat(SystemError.isShortage(new FileSystemException("No space left on device")))
        .isFalse();
  }

  @Test
  void portableDiskWorksAndKeepsTheDirectoryLocked() throws Exception {
    Process process = start(PortableDisk.class, "en");
    try (FileChannel lock = PrivateFiles.open(directory.resolve("lock"))) {
      assertThat(process.inputReader().lines().takeWhile(line -> !line.equals("end")))
          .contains("synced");
      assertThat(lock.tryLock()).isNull();
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  static final class PortableDisk {
    static void main(String[] args) throws IOException {
      Path root = Path.of(args[0]);
      try (FileChannel lock = PrivateFiles.open(root.resolve("lock"));
          var _ = lock.lock()) {
        Disk disk = new FileDisk(root);
        assertThat(Native.hasSyncfs()).isFalse();
        assertThat(disk.freeFiles()).isEqualTo(Long.MAX_VALUE);
        assertThat(disk.id()).isEqualTo(new FileDisk(root.resolve("other")).id());
        disk.allocate("log/segment", 1_500_000);
        assertThat(root.resolve("log/segment")).hasBinaryContent(new byte[1_500_000]);
        disk.forceAll();
        System.out.println("synced\nend");
        System.in.readAllBytes();
      }
    }
  }
}
