package io.sandstore.mount.internal.handover;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.mount.MountPoint;
import io.sandstore.mount.ShortTempDir;
import io.sandstore.mount.internal.posix.Libc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
@Timeout(60)
class MountHolderTest {
  private static final int OTHER_USER = 65534;
  private static final String READ_RESPONSE =
      """
      $socket = IO::Socket::UNIX->new(Peer => shift) or print("not connected") and exit;
      print sysread($socket, $response, 1), " bytes";
      """;

  @TempDir(factory = ShortTempDir.class)
  Path directory;

  @BeforeEach
  void requireRoot() {
    assumeTrue(Libc.call("geteuid") == 0, "only root can act as another user");
  }

  @Test
  void anotherUserGetsNoResponseEvenIfTheDirectoryIsOpened() throws Exception {
    Path shared = directory.resolve("handover");
    Files.setAttribute(directory, "unix:mode", 0755);
    MountHolder.listen(shared, MountPoint.of(directory.resolve("mount")));
    Path socket;
    try (Stream<Path> entries = Files.list(shared)) {
      socket = entries.findFirst().orElseThrow();
    }
    Files.setAttribute(socket, "unix:mode", 0777);
    assertThat(readAs(OTHER_USER, socket)).isEqualTo("not connected");

    Files.setAttribute(shared, "unix:mode", 0777);
    assertThat(readAs(OTHER_USER, socket)).isEqualTo("0 bytes");
    assertThat(readAs(0, socket)).isEqualTo("1 bytes");
  }

  @Test
  void directoryOfAnotherUserIsRejected() throws IOException {
    Files.setAttribute(directory, "unix:uid", OTHER_USER);
    assertThatThrownBy(() -> MountHolder.listen(directory, MountPoint.of(directory.resolve("m"))))
        .hasMessageContaining("belongs to another user");
  }

  private static String readAs(int uid, Path socket) throws IOException {
    List<String> command =
        List.of(
            "setpriv",
            "--reuid=" + uid,
            "perl",
            "-MIO::Socket::UNIX",
            "-e",
            READ_RESPONSE,
            socket.toString());
    Process process = new ProcessBuilder(command).start();
    return new String(process.getInputStream().readAllBytes(), UTF_8);
  }
}
