package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.mount.ShortTempDir;
import io.sandstore.mount.internal.rpc.RpcListener;
import io.sandstore.mount.internal.rpc.RpcService;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class PrivateSocketTest {

  @TempDir(factory = ShortTempDir.class)
  Path home;

  private final MountSecret secret = MountSecret.random();
  private int uid;

  @BeforeEach
  void findUid() throws IOException {
    uid = (Integer) Files.getAttribute(home, "unix:uid");
  }

  private RpcListener listen(Path in, int user) throws IOException {
    return PrivateSocket.listen(in, user, secret, PrivateSocketTest::echo);
  }

  private static RpcService.Response echo(byte[] record, RpcService.Peer peer) {
    ByteBuffer reply = ByteBuffer.wrap(peer.admit() ? record : new byte[0]);
    return new RpcService.Deferred(() -> reply);
  }

  @Test
  void successorServesTheLargestCallOnTheSameSocket() throws IOException {
    Path socket;
    try (RpcListener first = listen(home, uid)) {
      socket = ((UnixDomainSocketAddress) first.address()).getPath();
    }
    assertThat(socket).doesNotExist();
    assertThat(Files.getPosixFilePermissions(home.resolve(PrivateSocket.DIRECTORY)))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));

    Files.createFile(socket); // A killed server leaves its socket's file.
    int bytes = NfsService.RECORD_BYTES_MAX;
    byte[] call = ByteBuffer.allocate(4 + bytes).putInt((1 << 31) | bytes).putInt(7).array();
    try (RpcListener second = listen(home, uid);
        SocketChannel kernel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      Channels.newOutputStream(kernel).write(call);
      byte[] reply = new byte[call.length];
      new DataInputStream(Channels.newInputStream(kernel)).readFully(reply);
      assertThat(reply).isEqualTo(call);
      assertThat(second.hasAdmittedPeer()).isTrue();
    }
  }

  @Test
  void directoryThatIsNotPrivateIsRejected() throws IOException {
    assertThatThrownBy(() -> listen(home, uid + 1)).hasMessageContaining("mode 700");

    Path directory = home.resolve(PrivateSocket.DIRECTORY);
    Path moved = Files.move(directory, home.resolve("moved"));
    Files.createSymbolicLink(directory, moved);
    assertThatThrownBy(() -> listen(home, uid)).hasMessageContaining("mode 700");

    Files.delete(directory);
    Files.move(moved, directory);
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx--x---"));
    assertThatThrownBy(() -> listen(home, uid)).hasMessageContaining("mode 700");
  }

  @Test
  void macOsBefore13Point3IsRejected() throws IOException {
    for (String version : List.of("11.7", "12.7.6", "13", "13.0", "13.2.1")) {
      assertThatThrownBy(() -> PrivateSocket.requireSupported(version))
          .hasMessageEndingWith("needs macOS 13.3, not " + version);
    }
    for (String version : List.of("13.3", "13.10", "14.0", "26.1")) {
      PrivateSocket.requireSupported(version);
    }
  }

  @Test
  void pathThatMacOsCannotMountIsRejected() throws IOException {
    int used = home.resolve(PrivateSocket.DIRECTORY).toString().length() + 2;
    String longest = "x".repeat(PrivateSocket.PATH_BYTES_MAX - PrivateSocket.NAME_LENGTH - used);
    listen(home.resolve(longest), uid).close();
    assertThatThrownBy(() -> listen(home.resolve(longest + "x"), uid))
        .hasMessageContaining("at most 100 bytes");
    assertThatThrownBy(() -> listen(home.resolve("a,soft"), uid)).hasMessageContaining("none of");
  }
}
