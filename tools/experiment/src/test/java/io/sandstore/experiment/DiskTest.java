package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.bench.internal.load.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskTest {

  @TempDir Path directory;

  @Test
  void aNodeMustHaveWrittenToTheSubstrateItself() throws Exception {
    Disk disk = new Disk(Shell.HERE, directory, Substrate.parse("plain", List.of()));
    Path own = Files.createDirectories(disk.directory().resolve("node"));
    Path volume = Files.createSymbolicLink(directory.resolve("volume"), own);
    assertThatThrownBy(() -> disk.requireHolds("node", volume))
        .hasMessageContaining("not on the substrate");
    Files.createFile(own.resolve("log"));
    disk.requireHolds("node", volume);
    assertThatThrownBy(() -> disk.requireHolds("node", directory))
        .hasMessageContaining("not on the substrate");
  }

  @Test
  void deviceWhoseNameNowBelongsToAnotherIsNotErased() throws Exception {
    Path listed = Files.writeString(directory.resolve("listed"), "first 1000");
    Path erased = directory.resolve("erased");
    String commands = "case $1 in lsblk) cat \"$0/listed\" ;; wipefs) touch \"$0/erased\" ;; esac";
    Shell shell = Shell.HERE.through("sh", "-c", commands, directory.toString());
    Device device = Device.find(shell, "/dev/sdb1");

    Files.writeString(listed, "second 1000");
    assertThatThrownBy(() -> device.erase(shell)).hasMessageContaining("now another device");
    assertThat(erased).doesNotExist();

    Files.writeString(listed, "first   1000");
    device.erase(shell);
    assertThat(erased).exists();
  }

  @Test
  void nothingButASubstrateIsRemoved() throws Exception {
    Shell remove = Shell.HERE.through("../../substrates/disk.sh", "remove");
    Path home = Files.createDirectory(directory.resolve("sandstore-experiment-default"));
    Path neighbour = Files.createDirectory(directory.resolve("pvc-1"));
    assertThatThrownBy(() -> remove.run(directory.toString()))
        .hasMessageContaining("not a substrate directory");
    remove.run(home.toString());
    assertThat(home).doesNotExist();
    assertThat(neighbour).exists();
  }
}
