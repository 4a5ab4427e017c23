package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.mount.internal.rpc.RpcListener;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SystemMountsTest {

  private static final String EXPORT = "/sandstore-0a1b";

  @Test
  void tableOfMacOsYieldsOnlyMountsOfClusters() {
    String table =
        """
        /dev/disk3s5 on /System/Volumes/Data (apfs, local, journaled)
        </tmp/other>:/other on /Users/ann/other (nfs)
        </Users/ann b/s>:/sandstore-0a1b/my-data-2- on /Users/ann/my data (2) (nfs, nodev, nosuid, mounted by ann)
        127.0.0.1:/sandstore-2c3d on /Users/ann/tcp (nfs)
        """;
    assertThat(SystemMounts.MACOS.parse(table))
        .containsExactly(
            new SystemMounts.Entry(EXPORT, Path.of("/Users/ann/my data (2)")),
            new SystemMounts.Entry("/sandstore-2c3d", Path.of("/Users/ann/tcp")));
  }

  @Test
  void tableOfLinuxYieldsOnlyNfsMountsOfClusters() {
    String table =
        """
        127.0.0.1:9071 /mnt/fuse fuse.sandstore rw 0 0
        127.0.0.1:/sandstore-0a1b /mnt/my\\040data nfs rw,vers=3 0 0
        """;
    assertThat(SystemMounts.LINUX.parse(table))
        .containsExactly(new SystemMounts.Entry(EXPORT, Path.of("/mnt/my data")));
  }

  @Test
  void macOsMountsHardWithLocalLocksOverAUnixSocket() {
    MountSecret secret = MountSecret.random();
    UnixDomainSocketAddress socket = UnixDomainSocketAddress.of("/s");
    List<String> command = SystemMounts.MACOS.mountCommand(secret, socket, Path.of("/d"), true);
    assertThat(command)
        .startsWith("/sbin/mount_nfs")
        .endsWith("</s>:" + secret.exportPath() + "/d", "/d");
    assertThat(command.get(2).split(","))
        .contains("proto=ticotsord", "port=/s", "mountport=/s", "rsize=262144", "wsize=262144")
        .contains("hard", "locallocks", "nfc", "nosuid", "ro", "nordirplus")
        .noneMatch(option -> option.startsWith("deadtimeout"))
        .doesNotContain("tcp", "nolocks", "soft", "");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void busyMountIsFlushedAndThenUnmountedByForce(boolean flushFails) throws IOException {
    List<String> commands = new ArrayList<>();
    SystemMounts.LINUX.flushAndUnmount(
        Path.of("/d"),
        command -> {
          commands.add(String.join(" ", command));
          if (command.getFirst().equals("sync") ? flushFails : !command.contains("-f")) {
            throw new IOException("failed");
          }
        });
    assertThat(commands).containsExactly("umount -i -c /d", "sync -f /d", "umount -i -c -f -l /d");
  }

  @Test
  void idleMountIsUnmountedWithoutForce() throws IOException {
    List<List<String>> commands = new ArrayList<>();
    SystemMounts.LINUX.flushAndUnmount(Path.of("/d"), commands::add);
    assertThat(commands).containsExactly(List.of("umount", "-i", "-c", "/d"));
  }

  @Test
  void volumeNameHasNoSeparatorsOfMountNfs() {
    List<String> command =
        SystemMounts.MACOS.mountCommand(
            MountSecret.random(), RpcListener.loopback(1), Path.of("/a/my data, v:2"), false);
    assertThat(command.get(3)).endsWith("/my-data-v-2");
  }

  @Test
  void macOsMountsAPortOverTcp() {
    MountSecret secret = MountSecret.random();
    List<String> command =
        SystemMounts.MACOS.mountCommand(secret, RpcListener.loopback(4711), Path.of("/d"), false);
    assertThat(command).endsWith("127.0.0.1:" + secret.exportPath() + "/d", "/d");
    assertThat(command.get(2).split(","))
        .contains("tcp", "port=4711", "mountport=4711", "hard", "locallocks")
        .doesNotContain("proto=ticotsord", "resvport", "ro", "");
  }
}
