package io.sandstore.cli.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.DiskMissingException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalDisksTest {

  @TempDir Path root;

  private Path labeledDisk() throws IOException {
    Path disk = Files.createDirectory(root.resolve("a"));
    Files.writeString(
        disk.resolve("disk-0123456789abcdef"), "sandstore disk 1\nnode n-0\ncluster 00c1\n");
    return disk;
  }

  @Test
  void missingDataDirectoryOfANodeWithDisksIsRejectedAndNotCreated() throws IOException {
    LocalDisks disks =
        new LocalDisks(root.resolve("log"), DiskSetting.parse(labeledDisk().toString()));
    assertThatThrownBy(() -> disks.requireDataDirectory("n-0", false))
        .hasMessageContaining("--new-log");
    disks.requireDataDirectory("n-0", true);
    assertThatThrownBy(() -> disks.open(root.resolve("b").toString()))
        .isInstanceOf(DiskMissingException.class);
    assertThat(root.toFile().list()).containsExactly("a");
  }

  @Test
  void directoryOnTheDataDirectorysMountBecomesADiskOnlyIfItIsMarked() throws IOException {
    LocalDisks disks = new LocalDisks(root, List.of());
    Path empty = Files.createDirectory(root.resolve("a"));
    assertThatThrownBy(() -> disks.requireMounted(empty.toString()))
        .hasMessageContaining("touch " + empty.resolve(".sandstore-disk"));
    disks.requireMounted("/dev");
    Files.createFile(empty.resolve(".sandstore-disk"));
    disks.requireMounted(empty.toString());
  }

  @Test
  void diskForBlocksIsNotTakenForADataDirectory() throws IOException {
    LocalDisks disks = new LocalDisks(labeledDisk(), List.of());
    assertThatThrownBy(() -> disks.requireDataDirectory("n-0", true))
        .hasMessageContaining("is a disk for blocks");
  }

  @Test
  void disksInAFileAreTheSameHoweverAnEditorSavedIt() throws IOException {
    String saved = (char) 0xfeff + "# Disks\r\nSANDSTORE_DISKS\t=\t“ssd=data,\thdd=/a:2\tGiB” ";
    for (Charset charset : List.of(UTF_8, UTF_16LE)) {
      Path file = Files.writeString(root.resolve("node.env"), saved, charset);
      assertThat(NodeConfigFile.settings(Map.of(), file.toString()))
          .containsEntry("SANDSTORE_DISKS", "ssd=data,hdd=/a:2048MiB");
    }
  }

  @Test
  void relativeDisksInAFileStartAtItsDirectory() throws IOException {
    Path file =
        Files.writeString(root.resolve("node.env"), "SANDSTORE_DISKS=ssd=data, hdd=a:2GiB\r\n");
    assertThat(NodeConfigFile.settings(Map.of(), file.toString()))
        .containsEntry("SANDSTORE_DISKS", "ssd=data,hdd=" + root.resolve("a") + ":2048MiB");
  }
}
