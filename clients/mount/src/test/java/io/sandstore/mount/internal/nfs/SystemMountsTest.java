package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class SystemMountsTest {

  private static final String SOURCE = "127.0.0.1:/sandstore-0a1b";

  @Test
  void tableOfMacOsYieldsOnlyMountsOfClusters() {
    String table =
        """
        /dev/disk3s5 on /System/Volumes/Data (apfs, local, journaled)
        127.0.0.1:/other on /Users/ann/other (nfs)
        127.0.0.1:/sandstore-0a1b on /Users/ann/my data (2) (nfs, nodev, nosuid, mounted by ann)
        """;
    assertThat(SystemMounts.MACOS.parse(table))
        .containsExactly(new SystemMounts.Entry(SOURCE, Path.of("/Users/ann/my data (2)")));
  }

  @Test
  void tableOfLinuxYieldsOnlyNfsMountsOfClusters() {
    String table =
        """
        127.0.0.1:9071 /mnt/fuse fuse.sandstore rw 0 0
        127.0.0.1:/sandstore-0a1b /mnt/my\\040data nfs rw,vers=3 0 0
        """;
    assertThat(SystemMounts.LINUX.parse(table))
        .containsExactly(new SystemMounts.Entry(SOURCE, Path.of("/mnt/my data")));
  }

  @Test
  void macOsMountsHardWithLocalLocksAndWithoutAPortmapper() {
    MountSecret secret = MountSecret.random();
    List<String> command = SystemMounts.MACOS.mountCommand(secret, 4711, Path.of("/d"), true);
    assertThat(command).startsWith("/sbin/mount_nfs").endsWith(SystemMounts.source(secret), "/d");
    assertThat(command.get(2).split(","))
        .contains("port=4711", "mountport=4711", "hard", "locallocks", "nfc", "nosuid", "ro")
        .doesNotContain("nolocks", "soft", "");
  }
}
